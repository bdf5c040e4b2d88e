// The dashboard's page in Chromium, on a real cluster of three nodes: every view, the keyboard, steady rows, the states
// in which the page knows less than it would like, and the actions. The tests share the cluster, and the last ones
// take it apart.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { createSystem, node, thread } from '@troupe/actors'
import { dashboard } from '@troupe/actors/dashboard'
import { gateway, serve } from '@troupe/actors/http'
import { sharded } from '@troupe/ring'
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { openBrowser } from '../harness/browser.ts'
import { act, DESKTOP, layoutDefects, openPage, PHONE, show, table, VIEWS } from '../fixtures/dashboard-page.ts'
import { audit, cruncher, packer, product } from '../fixtures/shop.ts'
import { type SickCluster, startSickCluster } from '../fixtures/sick-cluster.ts'

let browser: Browser
let cluster: SickCluster
beforeAll(async () => void ([browser, cluster] = await Promise.all([openBrowser(), startSickCluster()])))
afterAll(() => Promise.all([browser.close(), cluster.close()]))

/** A page that may complain of nothing but `expected`: Chromium logs each request that fails. */
async function open(url = cluster.url, form: BrowserContextOptions = DESKTOP, expected = /^$/): Promise<Page> {
  const { page, complaints } = await openPage(browser, url, form)
  onTestFinished(async () => {
    await page.close()
    expect(complaints.filter(line => !expected.test(line))).toEqual([])
  })
  return page
}
/**
 * Answers requests in the server's place, until the returned function is called. The route stays: a request that is
 * intercepted while its route is removed may never be answered.
 */
async function refuse(page: Page, url: RegExp, response: { status: number; json?: object }): Promise<() => void> {
  let isRefusing = true
  await page.route(url, route => (isRefusing ? route.fulfill(response) : route.continue()))
  return () => void (isRefusing = false)
}
const heading = (page: Page): Promise<string | null> => page.getByRole('heading', { level: 1 }).textContent()
const status = (page: Page): Locator => page.getByRole('banner').getByRole('status')
const focused = (page: Page): Promise<string> =>
  page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.textContent')
const SUCCESS = /^(?!Failed|No answer)./

describe('views', () => {
  test.each([
    ['a desktop', DESKTOP],
    ['a phone', PHONE],
  ])('each one fits %s, and has something to show', async (_, form) => {
    const page = await open(cluster.url, form)
    for (const view of Object.values(VIEWS)) {
      await show(page, view)
      expect(await layoutDefects(page), view).toEqual([])
      if (view !== VIEWS.readers) await page.locator('main :is(tbody tr, dl)').first().waitFor()
    }
  })

  test('a phone shows the whole name of the hot key, and the ring opens with its fullest group', async () => {
    const page = await open(cluster.url, PHONE)
    await table(page, 'Most calls').getByRole('link', { name: 'product/espresso-machine' }).waitFor()
    const isCut = 'link => link.scrollWidth > link.clientWidth || link.scrollHeight > link.clientHeight'
    expect(await page.evaluate(`[...document.querySelectorAll('[aria-label="Most calls"] a')].some(${isCut})`)).toBe(
      false,
    )
    await show(page, VIEWS.ring)
    expect(await page.getByRole('navigation', { name: 'Groups' }).locator('[aria-current]').textContent()).toBe(
      'product',
    )
  })

  test('each search ignores case and surrounding spaces', async () => {
    const page = await open()
    for (const [view, name, typed, found] of [
      [VIEWS.actors, 'Actors', ' ESPRESSO-Machine ', 'product/espresso-machine'],
      [VIEWS.actors, 'Actors', 'Product/Espresso ', 'product/espresso-machine'],
      [VIEWS.groups, 'Groups', 'STOCK ', 'stock'],
      [VIEWS.locks, 'Locks', ' Nightly EXPORT', 'nightly export'],
      [VIEWS.log, 'Log', ' The Card Has Expired  ', 'the card has expired'],
    ] as const) {
      await show(page, view)
      await page.getByRole('searchbox').fill('nothing has this')
      await page.locator('main .empty').last().getByText(/^No /).waitFor()
      await page.getByRole('searchbox').fill(typed)
      await expect.poll(() => table(page, name).textContent()).toContain(found)
    }
  })

  test("in the dashboard, the list of locks and each lock's page link to the leader of their lock server", async () => {
    const page = await open()
    await show(page, VIEWS.locks)
    const links = table(page, 'Lock servers').getByRole('link')
    const leader = (await links.last().textContent())!
    await links.first().click()
    await table(page, 'Replicas').waitFor()
    expect(
      await table(page, 'Replicas').getByRole('row').filter({ hasText: 'leader' }).getByRole('link').textContent(),
    ).toBe(leader)
    await show(page, VIEWS.lock)
    await page.locator('.facts div', { hasText: 'Leader' }).getByRole('link').click()
    await expect.poll(() => heading(page)).toBe(leader)
  })

  test('stored values are shown as the program has them, without the tags of the store', async () => {
    const run = (await cluster.systems.a.spawn(sharded(audit, { shards: 1 }))).at('may')
    await run.ask.start({ tags: new Set([Number.NaN]), order: cluster.orders.at('1042'), note: { $date: 'soon' } })
    await run.ask.signal('sign', undefined)
    await run.ask.result()
    const page = await open()
    await show(page, 'runs/audit/may')
    expect(await page.getByRole('group', { name: 'Result' }).textContent()).toBe('undefined')
    expect(await page.getByRole('group', { name: 'Input' }).textContent()).toMatch(
      /tags: Set\(1\) { NaN },\s+order: Ref\("order\/1042"\),\s+note: { \$date: "soon" }/,
    )
    expect(await page.getByRole('main').textContent()).toMatch(/Map\(1\) { "mugs" => 5n }[^]*Date\(1970-01-01T/)
    await show(page, 'keys/audit/may')
    expect(await page.getByRole('main').textContent()).not.toMatch(/\$\w+:/)
  })

  test('the charts of a paused page follow a change to the dark theme', async () => {
    const page = await open(cluster.url, DESKTOP, /willReadFrequently/) // about this test's own reading
    await show(page, VIEWS.nodes)
    await page.getByRole('button', { name: 'Pause' }).click()
    await status(page).getByText('Paused').waitFor()
    await page.emulateMedia({ colorScheme: 'dark' })
    // the grid has the colour --line of the theme
    const hasDarkGrid = `(canvas => {
      const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
      return data.join().includes('42,47,58,255')
    })(document.querySelector('canvas'))`
    await expect.poll(() => page.evaluate(hasDarkGrid)).toBe(true)
  })

  test('the check of the layout finds each kind of defect', async () => {
    const page = await browser.newPage(PHONE)
    await page.setContent(`<main style="width: 2000px"><p style="font-size: 9px">small</p>
      <table style="table-layout: fixed; width: 9px"><tr><td class="figure">123456789</table></main>`)
    expect(await layoutDefects(page)).toEqual(['the page scrolls sideways', 'tiny: small', 'cut: 123456789'])
    await page.close()
  })

  test('under a path of a gateway, a view has an address that a reload keeps and that has no token', async () => {
    const api = gateway(cluster.systems.b, {}, { base: '/api' })
    await using board = await dashboard(cluster.systems.b, { gateway: api, path: '/ops/troupe' })
    const server = await serve(api, 0)
    onTestFinished(() => server.close())
    const base = new URL('/api/ops/troupe', server.url).href
    const page = await open(`${base}#/behaviors?token=${board.token}`, DESKTOP, /404.*api\/views/)
    await table(page, 'Behaviors').getByRole('link', { name: 'product' }).click()
    expect(page.url()).toBe(`${base}/#/behaviors/product`)
    await page.reload()
    await table(page, 'Handlers').waitFor()
    await page.goBack()
    await expect.poll(() => heading(page)).toBe('Behaviors')
    const licences = await page.getByRole('link', { name: 'Licences' }).getAttribute('href')
    const response = await fetch(new URL(licences!, page.url()))
    expect(await response.text()).toMatch(/contains preact [^]*contains uplot [^]*SIL OPEN FONT LICENSE/)
    await board.close() // the gateway answers on, but not for the dashboard
    await status(page).getByText('Connection lost').waitFor()
  })
})

describe('refreshing', () => {
  test('moves no row under the pointer or the focus, and catches up afterwards', async () => {
    const { a } = cluster.systems
    const first = await a.spawn(product, undefined, { name: 'steady 1' })
    const page = await open()
    await show(page, 'actors?search=steady')
    const names = (): Promise<string[]> => table(page, 'Actors').locator('td:first-child').allTextContents()
    await table(page, 'Actors').getByRole('link', { name: 'steady 1' }).hover()
    await a.spawn(product, undefined, { name: 'steady 2' })
    await page.getByText('1 new row held back').waitFor()
    expect(await names()).toEqual(['steady 1'])

    await page.keyboard.press('Tab')
    await table(page, 'Actors').getByRole('link', { name: 'steady 1' }).focus()
    await page.mouse.move(0, 0)
    await first.stop()
    await page.getByTitle('This row has left the list').waitFor()
    expect([await names(), await focused(page)]).toEqual([['steady 1'], 'steady 1'])

    await page.getByRole('searchbox').focus()
    await expect.poll(names).toEqual(['steady 2'])
  })

  test('leaves the focus in the search, and a paused page asks for nothing', async () => {
    const page = await open()
    await page.clock.install()
    await show(page, 'actors')
    await page.getByRole('searchbox').pressSequentially('mailer')
    await expect.poll(() => table(page, 'Actors').locator('td:first-child').allTextContents()).toEqual(['mailer'])
    expect([new URL(page.url()).hash, await focused(page)]).toEqual(['#/actors?search=mailer', 'Find a name or key'])

    await page.getByRole('button', { name: 'Pause' }).click()
    await status(page).getByText('Paused').waitFor()
    const requests: string[] = []
    page.on('request', request => requests.push(request.url()))
    await page.clock.runFor(10_000)
    expect(requests).toEqual([])
    await Promise.all([page.waitForRequest(/views\/actors/), page.getByRole('button', { name: 'Go live' }).click()])
  })
})

describe('the page says', () => {
  test('that the token is missing or wrong, and takes the right one', async () => {
    const page = await open(cluster.url.replace(/#.*/, '#/locks'), DESKTOP, /401/)
    expect(await heading(page)).toBe('This dashboard needs its token')
    for (const token of ['wrong', 'wröng']) {
      await page.getByLabel('Token').fill(token)
      await page.keyboard.press('Enter')
      await page.getByRole('alert').getByText('The token is wrong').waitFor()
    }
    await page.getByLabel('Token').fill(cluster.url)
    await page.keyboard.press('Enter')
    await table(page, 'Locks').waitFor()
  })

  test('that it is read-only and hides state, by default', async () => {
    await using board = await dashboard(cluster.systems.c)
    const page = await open(board.url)
    await show(page, VIEWS.key)
    expect(await page.getByRole('banner').textContent()).toMatch(/State hidden.*Read-only/)
    expect(await page.getByRole('main').textContent()).toMatch(/^(?!.*kitchen).*Hidden\. To show values/)
    await page.getByRole('button', { name: /^End /, disabled: true }).click({ force: true })
    await page.getByRole('dialog').waitFor()
    expect(await page.getByRole('dialog').getByRole('button').allTextContents()).toEqual(['Close'])
    await page.close()
  })

  test('that there is nothing to show, then that the connection is lost, and comes back by itself', async () => {
    await using system = await createSystem({ threads: 1 })
    const board = await dashboard(system)
    const page = await open(board.url, DESKTOP, /net::ERR_/)
    for (const view of Object.values(VIEWS)) {
      await show(page, view)
      expect(await page.getByRole('alert').allTextContents(), view).toEqual([])
      if (!['', 'nodes'].includes(view))
        expect(await page.locator('main .empty').first().textContent(), view).toMatch(/\.$/)
    }
    await show(page, '')
    await page.getByText('Nothing needs attention.').waitFor()
    await board.close()
    await status(page)
      .getByText(/^Connection lost\. Figures are from \d/)
      .waitFor()
    await dashboard(system, { port: board.port, token: board.token })
    await status(page).getByText(/^Live/).waitFor()
    await page.close()
  })

  test('that a list it could not ask for is not there, and that its server is back with another token', async () => {
    const board = await dashboard(cluster.systems.c)
    const page = await open(board.url, DESKTOP, /net::ERR_|401/)
    await show(page, VIEWS.failing)
    await table(page, 'Messages').waitFor()
    await board.close()
    await status(page).getByText('Connection lost').waitFor()
    await page.getByRole('link', { name: 'Reminders' }).click()
    await page.getByText('This view comes when the connection is back.').waitFor()

    await using again = await dashboard(cluster.systems.c, { port: board.port })
    await page.getByRole('alert').getByText('has started again, with another token').waitFor()
    expect(await page.getByRole('navigation').count()).toBe(0)
    await page.getByLabel('Token').fill(again.token)
    await page.keyboard.press('Enter')
    await table(page, 'Messages').waitFor()
    await page.close()
  })

  test('why its node answers no more, though its server still answers', async () => {
    const page = await open(cluster.url, DESKTOP, /503/)
    await show(page, VIEWS.locks)
    const refusal = { code: 'unreachable', message: 'node a was expelled' }
    const endRefusals = await refuse(page, /views\/(?!about)/, { status: 503, json: refusal })
    await status(page).getByText('Connection lost: node a was expelled').waitFor()
    await page.waitForResponse(/views\/about/)
    await page.evaluate('new Promise(requestAnimationFrame)')
    expect(await status(page).textContent()).toContain('node a was expelled')
    endRefusals()
    await status(page).getByText(/^Live/).waitFor()
  })

  test('that the log is not live while a proxy refuses its stream', async () => {
    const page = await open(cluster.url, DESKTOP, /502/)
    const endRefusals = await refuse(page, /api\/logs$/, { status: 502 })
    await show(page, VIEWS.log)
    expect(await page.getByRole('alert').textContent()).toMatch(/^Not live/)
    endRefusals()
    await table(page, 'Log').getByText('the card has expired').first().waitFor()
    await page.getByRole('alert').waitFor({ state: 'detached' })
  })

  test('which thread did not answer', async () => {
    const system = await createSystem({ threads: 2 })
    onTestFinished(() => system.close({ deadline: 100, drain: false }))
    for (const event of ['threadBlocked', 'deadLetter'] as const) system.on(event, () => {})
    const page = await open((await dashboard(system)).url)
    await show(page, '')
    const ref = await system.spawn(cruncher, undefined, { on: thread(1) })
    ref.tell.crunch(600_000)
    await status(page).getByText('Figures are incomplete: thread 1 of node local did not answer').waitFor()
    await page.getByRole('link', { name: /^Blocked thread / }).click()
    await expect.poll(() => heading(page)).toBe('local')
    await table(page, 'Threads')
      .getByText(/blocked for .* crunch/)
      .waitFor()
    const { mailboxes, behaviors, actor, groups, ring, locks, lock, store, failing, runs, run, readers } = VIEWS
    for (const view of [mailboxes, behaviors, actor, groups, ring, locks, lock, store, failing, runs, run, readers]) {
      await show(page, view)
      expect(await page.locator('main .empty').first().textContent(), view).toMatch(/^Not known.*thread 1 of node/)
    }
  })
})

describe('actions', () => {
  test('by keyboard alone: Enter twice does not confirm, and the focus comes back', async () => {
    const ref = await cluster.systems.a.spawn(product, undefined, { name: 'typed' })
    const page = await open(cluster.url.replace('#', '#/actors/typed?'))
    await page.getByRole('button', { name: 'End typed' }).waitFor()
    const tabTo = async (name: string): Promise<void> => {
      for (let presses = 0; presses < 10 && (await focused(page)) !== name; presses++) await page.keyboard.press('Tab')
      expect(await focused(page)).toBe(name)
    }
    await tabTo('Skip to the view')
    await page.keyboard.press('Enter')
    await tabTo('End typed')
    await page.keyboard.press('Enter')
    await page.getByRole('dialog', { name: 'End typed?' }).waitFor()
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    expect([await ref.ask.view(), await focused(page)]).toEqual([1, 'End typed'])
    await page.keyboard.press('Enter')
    await page.getByRole('dialog').waitFor()
    await tabTo('End')
    await page.keyboard.press('Enter')
    await page.getByText('This actor has ended').waitFor()
    await expect(ref.ask.view()).rejects.toThrow('the actor has stopped')
  })

  test('a dialog that opens before the browser has reported the end of the last one stays open', async () => {
    const page = await open()
    await show(page, VIEWS.key)
    const button = page.getByRole('button', { name: /^End / })
    await button.click()
    await page.getByRole('dialog').waitFor()
    await page.evaluate(`new Promise(resolve => {
      const dialog = document.querySelector('dialog')
      dialog.addEventListener('close', () => requestAnimationFrame(resolve))
      dialog.close()
      document.querySelector('button[aria-label^="End "]').click()
    })`)
    expect(await page.getByRole('dialog').count()).toBe(1)
  })

  test('call and move an actor', async () => {
    await cluster.systems.a.spawn(product, undefined, { name: 'sample', on: node('a') })
    const page = await open(cluster.url, DESKTOP, /409/)
    await show(page, 'actors/sample')
    expect(await act(page, 'Call', { Handler: 'setPrice', Arguments: '4711' })).toMatch(SUCCESS)
    await page.getByRole('group', { name: 'State' }).getByText('price: 4711').waitFor()
    expect(await act(page, 'Call', { Handler: 'fail', Arguments: '"no luck"' })).toMatch(/^Failed: .*no luck/)
    expect(await act(page, 'Move', { 'To node': 'c' })).toMatch(SUCCESS)
    await page.getByRole('definition').getByRole('link', { name: 'c', exact: true }).waitFor()
  })

  test("the dashboard's Move action moves a busy sharded key to the chosen node, and shows it there", async () => {
    const key = (await cluster.systems.a.spawn(sharded(packer, { shards: 1 }))).at('box')
    await key.ask.pack(0)
    const page = await open()
    await show(page, 'keys/packer/box')
    const place = page.getByRole('definition').getByRole('link', { name: /^[abc]$/ })
    const to = (await place.textContent()) === 'a' ? 'b' : 'a'
    await key.ask.pack(8_000)
    expect(await act(page, 'Move', { 'To node': to })).toBe(`packer/box has moved to node ${to}.`)
    await expect.poll(() => place.textContent()).toBe(to)
  })

  test('resume a stuck run, and signal a waiting one', async () => {
    const page = await open()
    await show(page, VIEWS.run)
    await page.getByRole('button', { name: /^Cancel run / }).click()
    await page.getByRole('dialog').waitFor()
    expect(await focused(page)).toBe('Go back') // Enter on its check box would confirm
    await page.keyboard.press('Enter')
    expect(await act(page, 'Resume')).toMatch(SUCCESS)
    await show(page, 'runs/order/1043')
    expect(await act(page, 'Signal', { Name: 'shipped', Value: '"parcel 7"' })).toMatch(SUCCESS)
    await page.getByRole('group', { name: 'Result' }).getByText('parcel 7').waitFor()
  })

  test('retry and discard a failing message, and back up', async () => {
    const page = await open()
    await show(page, VIEWS.failing)
    expect(await act(page, 'Retry')).toMatch(SUCCESS)
    expect(await act(page, 'Discard')).toMatch(SUCCESS)
    await page.mouse.move(0, 0)
    await page.getByText('No message is failing.').waitFor()
    await show(page, VIEWS.store)
    const folder = join(cluster.folder, 'backup')
    expect(await act(page, 'Back up', { 'New folder': folder })).toMatch(SUCCESS)
    expect(readdirSync(folder)).not.toEqual([])
    await show(page, 'log?kind=action')
    await table(page, 'Log').getByText('discard').first().waitFor()
  })

  test('replace a replica, drain a node, and declare it down', async () => {
    const page = await open()
    await show(page, VIEWS.group)
    const follower = table(page, 'Replicas').getByRole('row').filter({ hasText: /^c/ })
    expect(await act(follower, 'Replace')).toMatch(SUCCESS)
    expect(await cluster.warehouse.ask.left()).toBe(4_988)
    await show(page, 'nodes/c')
    expect(await act(page, 'Drain')).toMatch(SUCCESS)
    await page.getByRole('list', { name: 'Problems' }).getByText('Restart it').waitFor()
    expect(await act(page, 'Declare down', { 'to confirm': 'c' })).toMatch(SUCCESS)
    await page
      .getByRole('definition')
      .filter({ hasText: /^down$/ })
      .waitFor()
    await show(page, '')
    await page.getByText('2 of 3 nodes up').waitFor()
    await show(page, VIEWS.nodes)
    await page.getByText('2 of 3 nodes up').waitFor()
    expect(await table(page, 'Threads').getByRole('link').allTextContents()).toEqual(['a', 'a', 'b', 'b'])
  })

  test('recover from the disk of the last node', async () => {
    const page = await open(cluster.url, DESKTOP, /net::ERR_|409/)
    await show(page, 'nodes/a')
    expect(
      await page
        .getByRole('main')
        .getByRole('button', { name: / node a$/ })
        .allTextContents(),
    ).toEqual(['Drain', 'Decommission'])
    await show(page, 'nodes/b')
    expect(await act(page, 'Declare down', { 'to confirm': 'b' })).toMatch(SUCCESS)
    await show(page, 'nodes/a')
    expect(await act(page, 'Recover', { 'to confirm': 'a' })).toContain('Node a has closed')
    await status(page).getByText('Connection lost').waitFor()
  })
})
