// The tests of the shop's page in Chromium, in each set-up. `SCREENSHOTS=FOLDER` saves a picture of each state.
import { cpSync, readFileSync, rmSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { hasPostgres, postgresProgram } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { openBrowser } from '../harness/browser.ts'
import { run } from '../harness/run.ts'
import { Deployment, hasNginx, type Setup } from './deployment.ts'
import { add, expectText, openShop, PASSWORD, PATIENTLY, press, signUp, submit } from './shopper.ts'

const ANN = 'ann@example.com'
const PHONE = { width: 360, height: 560 }
const DESKTOP = { width: 1_100, height: 690 }
const NO_ANSWER = 'The shop did not answer. Please try again.'
/** What a page with a filled cart and a running server must never show. */
const FALSE_TEXT = /\$0\.00|Nothing here yet|did not answer|Create your account/

let browser: Browser

/** `app` is the folder of a built project. */
export function describeShopPage(app: string): void {
  describe('the page', () => {
    beforeAll(async () => void (browser = await openBrowser()))
    afterEach(async () => void (await Promise.all(browser.contexts().map(context => context.close()))))
    afterAll(() => browser.close())

    const canRun: Record<Setup, boolean> = { SQLite: true, PostgreSQL: hasPostgres, 'nginx with TLS': hasNginx }
    for (const setup of Object.keys(canRun) as Setup[])
      describe.runIf(canRun[setup])(`on ${setup}`, () => {
        const start = (): Promise<Deployment> => Deployment.start(app, setup)
        test('an expired session leads to signing in', async () => await expectSignInAfterExpiry(await start()))
        test('a double click works once, and all orders can be seen', async () =>
          await expectSingleEffects(await start()))
        test('each action reports an outage, in view on a phone', async () => await expectOutageReports(await start()))
        const hasProxy = setup === 'nginx with TLS'
        test.runIf(hasProxy)(
          'cookies, WebSockets, origins and addresses pass the proxy',
          async () => await expectWorkingProxy(await start()),
        )
        test.runIf(!hasProxy)(
          'users find their carts after a restore',
          async () => await expectCartsAfterRestore(await start()),
        )
      })
  })
}

async function expectSignInAfterExpiry(shop: Deployment): Promise<void> {
  const page = await signUp(browser, shop.url, ANN)
  await add(page, 'House Espresso')
  const texts = await recordTexts(page)
  async function signInAgain(): Promise<void> {
    await expectText(page, 'You are signed out')
    await photograph(page, 'expired')
    await submit(page, 'Sign in', ANN, PASSWORD)
    await expectText(page, 'Total $14.00')
  }

  await shop.expireSessions() // only the live data can notice
  await signInAgain()

  await page.route('**/cart/add', route => shop.expireSessions().then(() => route.continue()), { times: 1 })
  await press(page, 'Add Morning Filter')
  await expect.poll(() => page.innerText('body'), { timeout: 8_000 }).toMatch('signed out') // before the live data notices
  await signInAgain()

  await shop.expireSessions()
  await page.reload()
  await signInAgain()
  expect(texts.join()).toContain('Loading…')
  expect(texts.filter(text => FALSE_TEXT.test(text))).toEqual([])
  expect(await page.getByRole('alert').count()).toBe(0)
}

async function expectSingleEffects(shop: Deployment): Promise<void> {
  const page = await openShop(browser, shop.url)
  const texts = await recordTexts(page)
  const posts: string[] = []
  page.on('request', sent => void (sent.method() === 'POST' && posts.push(new URL(sent.url()).pathname)))
  /** The second click comes after the page shows the effect of the first, as on a fast network. */
  async function doubleClick(name: string, effect: string | RegExp): Promise<void> {
    await press(page, name)
    await expectText(page, effect)
    await page.mouse.down({ clickCount: 2 })
    await page.mouse.up({ clickCount: 2 })
  }

  await doubleClick('I have an account', 'Welcome back')
  await photograph(page, 'sign-in')
  await press(page, 'I need an account')
  await page.getByLabel('Email').fill(ANN)
  await page.getByLabel('Password').fill(PASSWORD)
  await doubleClick('Sign up', 'Nothing here yet')
  await photograph(page, 'empty')
  await doubleClick('Add House Espresso', '1 × House Espresso')
  await button(page, 'Add Morning Filter').dblclick()
  await expectText(page, 'Total $32.00')
  await doubleClick('Remove House Espresso', 'Total $18.00') // the other Remove moves under the pointer
  await button(page, 'Place order').dblclick()
  await expectText(page, /Order 1\s+\$18.00/)

  // A key is pressed twice while the reply is on its way.
  const reply = Promise.withResolvers<void>()
  await page.route('**/cart/add', route => reply.promise.then(() => route.continue()), { times: 1 })
  await button(page, 'Add Rare Geisha').press('Enter')
  await page.keyboard.press('Enter')
  reply.resolve()
  await expectText(page, 'Total $60.00')
  const calls = ['add', 'add', 'remove', 'placeOrder', 'add'].map(name => `/api/cart/${name}`)
  expect(posts.filter(path => path !== '/api/all.feeds')).toEqual(['/auth/sign-up/email', ...calls])

  // Another tab places the order first.
  const post = async (name: string, data: unknown[] = []): Promise<void> =>
    expect((await page.request.post(`${shop.url}/api/cart/${name}`, { data })).ok()).toBe(true)
  await page.route('**/placeOrder', route => post('placeOrder').then(() => route.continue()), { times: 1 })
  await Promise.all([page.waitForResponse('**/placeOrder'), press(page, 'Place order')])

  for (let id = 3; id <= 23; id++) await post('add', ['espresso']).then(() => post('placeOrder'))
  await expectText(page, 'Order 23')
  const listed = async (): Promise<string[]> => await page.getByText(/^Order \d+$/).allInnerTexts()
  const orders = await listed()
  for (const first of ['Order 13', /Order 3\b/]) {
    await doubleClick('Older orders', first)
    await photograph(page, `orders-${orders.length}`)
    orders.push(...(await listed()))
  }
  expect(orders).toEqual(Array.from({ length: 23 }, (_, index) => `Order ${23 - index}`))
  expect(await button(page, 'Older orders').isDisabled()).toBe(true)
  await press(page, 'Latest orders')
  await expectText(page, 'Order 23')
  await doubleClick('Sign out', 'Welcome back')
  expect(texts.filter(text => /did not answer|is empty|already exists/.test(text))).toEqual([])
}

async function expectOutageReports(shop: Deployment): Promise<void> {
  const first = await signUp(browser, shop.url, ANN)
  await first.setViewportSize(PHONE)
  for (const product of ['House Espresso', 'Rare Geisha']) {
    const placeOfAdd = (): Promise<unknown> => button(first, `Add ${product}`).boundingBox()
    await button(first, `Add ${product}`).scrollIntoViewIfNeeded()
    const place = await placeOfAdd()
    await add(first, product)
    expect(await placeOfAdd()).toEqual(place)
    await expectInView(first.getByRole('article').filter({ hasText: product }).getByText('1 in cart'))
  }
  await photograph(first, 'added')

  const actions = ['Add Morning Filter', 'Remove Rare Geisha', 'Place order', 'Sign out']
  const tabs: Page[] = []
  for (const _ of actions) {
    const tab = await first.context().newPage()
    await tab.setViewportSize(PHONE)
    await tab.goto(shop.url)
    await expectText(tab, 'Total $74.00')
    tabs.push(tab)
  }
  const stranger = await openShop(browser, shop.url)
  await stranger.setViewportSize(PHONE)
  await expectText(stranger, 'Create your account')

  // The server dies while a page asks for its session.
  const texts = await recordTexts(first)
  await first.route('**/get-session', route => shop.kill().then(() => route.continue()), { times: 1 })
  await first.reload()
  await expectText(tabs[0]!, 'Reconnecting')
  await submit(stranger, 'Sign up', 'bob@example.com', PASSWORD)
  for (const [index, name] of actions.entries()) await press(tabs[index]!, name)
  for (const [index, page] of [...tabs, stranger].entries()) {
    await expectText(page, actions[index] === 'Sign out' ? 'did not answer. You are still signed in.' : NO_ANSWER)
    await expectInView(page.getByRole('alert'))
    await photograph(page, `down-${index}`)
  }
  await expectText(first, 'Waiting for the server')
  await photograph(first, 'waiting')

  // The session loads, but the cart does not yet.
  await first.route('**/all.feeds', route => route.abort())
  await shop.start()
  await expectText(first, /Your cart\s+Loading…\s+Your orders\s+Loading…/)
  await photograph(first, 'loading')
  await first.unrouteAll()
  await expectText(first, 'Total $74.00')
  expect(texts.filter(text => FALSE_TEXT.test(text))).toEqual([])
  for (const tab of tabs) await expect.poll(() => tab.innerText('.notices'), PATIENTLY).toBe('')

  if (!shop.database) return
  await shop.database.crash()
  await Promise.all([first.waitForResponse('**/get-session'), first.reload()])
  await shop.database.restart()
  await expectText(first, 'Total $74.00')
  expect(texts.filter(text => text.includes('signed out'))).toEqual([])
}

async function expectCartsAfterRestore(shop: Deployment): Promise<void> {
  const ann = await signUp(browser, shop.url, ANN)
  await add(ann, 'House Espresso')
  const bob = await signUp(browser, shop.url, 'bob@example.com')
  await add(bob, 'Rare Geisha')
  await press(bob, 'Place order')
  await expectText(bob, 'Order 1')

  const inFolder = { cwd: shop.folder }
  const backup = shop.troupe('backup', 'monday', '--yes')
  if (shop.database) {
    await expect(backup).rejects.toThrow('Back up the whole database with pg_dump')
    await run(postgresProgram('pg_dump'), ['--file', 'monday.sql', shop.database.url], inFolder)
  } else await backup
  await add(ann, 'Morning Filter')
  for (const page of [ann, bob]) await page.context().close()
  await shop.kill()

  if (shop.database) {
    const { url } = await shop.useNewDatabase()
    await run(postgresProgram('psql'), ['--set', 'ON_ERROR_STOP=1', '--file', 'monday.sql', url], inFolder)
  } else {
    rmSync(join(shop.folder, 'data'), { recursive: true })
    cpSync(join(shop.folder, 'monday'), join(shop.folder, 'data'), { recursive: true })
  }
  await shop.start()
  const found = { [ANN]: /1 × House Espresso[^×]*Total \$14.00/, 'bob@example.com': /Order 1\s+\$60.00\s+shipped/ }
  for (const [email, text] of Object.entries(found)) {
    const page = await openShop(browser, shop.url)
    await press(page, 'I have an account')
    await submit(page, 'Sign in', email, PASSWORD)
    await expectText(page, text)
  }
}

async function expectWorkingProxy(shop: Deployment): Promise<void> {
  const page = await signUp(browser, shop.url, ANN)
  expect(await page.context().cookies()).toMatchObject([{ secure: true, httpOnly: true }])
  const frames: string[] = []
  page.on('websocket', socket => socket.on('framereceived', ({ payload }) => frames.push(String(payload))))
  await page.reload()
  await add(page, 'House Espresso')
  await expect.poll(() => frames.join()).toContain('House Espresso')

  const addFrom = async (origin: string): Promise<number> =>
    (await page.request.post(`${shop.url}/api/cart/add`, { data: ['filter'], headers: { origin } })).status()
  expect(await addFrom('https://other.example')).toBe(403)

  const ca = readFileSync(join(shop.folder, 'cert.pem'))
  const logIn = (localAddress: string, more: object = {}): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const headers = { 'content-type': 'application/json', origin: shop.url, ...more }
      request(`${shop.url}/auth/sign-in/email`, { method: 'POST', localAddress, headers, ca }, answer =>
        resolve(answer.resume().statusCode),
      )
        .on('error', reject)
        .end(JSON.stringify({ email: ANN, password: 'not her password' }))
    })
  await expect.poll(() => logIn('127.0.0.2')).toBe(429)
  expect(await logIn('127.0.0.2', { 'x-forwarded-for': '203.0.113.7' })).toBe(429)
  expect(await logIn('127.0.0.3')).toBe(401)
}

const button = (page: Page, name: string): Locator => page.getByRole('button', { name })

/** Returns a list that gains the page's text at each change, also after a reload. */
async function recordTexts(page: Page): Promise<string[]> {
  const texts: string[] = []
  await page.exposeFunction('record', (text: string) => texts.push(text))
  const script = `void new MutationObserver(() => record(document.body?.innerText ?? ''))
    .observe(document, { subtree: true, childList: true, characterData: true })`
  await page.addInitScript(script)
  await page.evaluate(script)
  return texts
}

async function expectInView(element: Locator): Promise<void> {
  const { x, y, width, height } = (await element.boundingBox())!
  const margins = [x, y, PHONE.width - x - width, PHONE.height - y - height]
  expect(Math.min(...margins)).toBeGreaterThanOrEqual(0)
}

async function photograph(page: Page, state: string): Promise<void> {
  const folder = process.env['SCREENSHOTS']
  if (folder === undefined) return
  const size = page.viewportSize()!
  for (const viewport of [PHONE, DESKTOP]) {
    await page.setViewportSize(viewport)
    await page.screenshot({ path: join(folder, `${state}-${viewport.width}.png`) })
  }
  await page.setViewportSize(size)
}
