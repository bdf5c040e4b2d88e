// The built template in Chromium, on a phone's slow connection. `SCREENSHOT=shop.png` saves the last view of the page.
import { expect, test } from 'vitest'
import { openBrowser } from '../harness/browser.ts'
import { node } from '../harness/run.ts'
import { COMMAND, Project, TIMEOUT_MS } from './project.ts'
import { add, expectReady, expectText, PASSWORD, PATIENTLY, press, submit } from './shopper.ts'

/** The preset "3G" of Chromium's developer tools, in ms and bytes per second. */
const SLOW_3G = { offline: false, latency: 2_000, downloadThroughput: 50_000, uploadThroughput: 50_000 }
const START = 'PORT=${APP_URL##*:} AUTH_SECRET=$(openssl rand -hex 32) npm start'

test(
  'a user signs up, orders, and sees the order shipped, at 50 kB/s with 2 s of latency',
  { timeout: TIMEOUT_MS },
  async () => {
    using project = new Project()
    await node([COMMAND, 'create', 'My App'], { cwd: project.parent, timeout: TIMEOUT_MS })
    await project.run('npm install && npm run build')
    await using server = await project.develop(START)
    await using browser = await openBrowser()
    await expectReady(server.url)
    const page = await browser.newPage()
    page.setDefaultTimeout(PATIENTLY.timeout)
    const errors: unknown[] = []
    page.on('pageerror', error => errors.push(error))
    const devTools = await page.context().newCDPSession(page)
    await devTools.send('Network.enable')
    await devTools.send('Network.emulateNetworkConditions', SLOW_3G)

    await page.goto(server.url)
    const loadMs = await page.evaluate(() => performance.now())
    expect(loadMs).toBeGreaterThan(2 * SLOW_3G.latency)
    await submit(page, 'Sign up', 'ann@example.com', PASSWORD)
    await expectText(page, 'Nothing here yet')
    await add(page, 'House Espresso')
    await press(page, 'Place order')
    await expectText(page, /Order 1\s+\$14.00\s+shipped/)
    await add(page, 'Morning Filter')
    const path = process.env['SCREENSHOT']
    if (path !== undefined) await page.screenshot({ path })
    expect(await page.getByRole('alert').allInnerTexts()).toEqual([])
    expect(errors).toEqual([])
  },
)
