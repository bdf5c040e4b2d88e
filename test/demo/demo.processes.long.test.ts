// The demo's persistent cluster in real processes: the page's buttons in Chromium, Ctrl-C, and `--kill-node` on both
// stores. test/http/pages.processes.slow.test.ts has the page's layout, and the HTTP API.
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { ended, fixture, realFlights, reduced, rowsOf, run, start } from '../../apps/demo/test/fixtures/demo-process.ts'
import { hasPostgres, PostgresServer, sql } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { openBrowser } from '../harness/browser.ts'
import { type ServedDemo, serveDemo } from './served-demo.ts'

const LONG = { timeout: 120_000 }
const SOON = { timeout: 10_000 }
const NO_LOSS = String.raw`none paused longer than [\d.]+\sm?s, and no flight was lost\.`

/** Returns the ids of the processes that this one has started. */
const childrenOf = (pid: number): number[] =>
  readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number)

describe('the buttons of --serve', () => {
  let browser: Browser
  let demo: ServedDemo
  let page: Page
  const problems: string[] = []
  beforeAll(async () => {
    browser = await openBrowser()
    page = await browser.newPage({ viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce' })
    page.setDefaultTimeout(LONG.timeout)
    page.on('console', message => problems.push(message.text()))
    page.on('pageerror', error => problems.push(String(error)))
    page.on('request', request => request.url().startsWith(demo.url) || problems.push(request.url()))
    demo = await serveDemo('--threads', '1', '--rate', '25')
    await page.goto(demo.url)
  })
  // a demo that has ended says why, while a test would only run out of time
  afterEach(() => {
    if (demo.output.stderr !== '') throw new Error(`the demo has reported:\n${demo.output.stderr}`)
  })
  afterAll(() => Promise.all([browser.close(), demo[Symbol.asyncDispose]()]))

  const airportsOn = (node: string): Promise<number> => page.locator(`#airports .mark[data-node=${node}]`).count()
  /** Returns the line that appears for an action, once it has its cost. */
  async function costOf(action: () => unknown): Promise<string> {
    const line = page.locator('#log li:first-child')
    await action()
    await page.waitForSelector('#log li.running:first-child')
    await expect.poll(() => line.getAttribute('class'), LONG).not.toBe('running')
    return (await line.textContent())!
  }
  const press = (button: string): Promise<string> =>
    costOf(() => page.locator(`${button}[aria-disabled=false]`).press('Enter'))

  test('the page says that it is starting, and then shows three nodes whose totals match', async () => {
    expect(await page.textContent('#notice')).toMatch(/^Starting the nodes/)
    await page.waitForSelector('#check[data-result=equal]')
    for (const node of ['node-1', 'node-2', 'node-3']) await expect.poll(() => airportsOn(node)).toBeGreaterThan(20)
    expect(await page.locator('#ring .mark').count()).toBe(64)
    await page.waitForSelector('#replicas .leader')
  })

  test('another site cannot press a button', async () => {
    const answer = await fetch(`${demo.url}/api/tower/kill`, {
      method: 'POST',
      headers: { origin: 'http://other.example' },
    })
    expect(answer.status).toBe(403)
    expect(await (await fetch(`${demo.url}/api/tower/cluster`)).json()).toMatchObject({ changing: false })
  })

  test("a killed node's airports move, and the totals match", async () => {
    const line = await press('#kill')
    const [, node, moved] =
      new RegExp(String.raw`^Killed (\S+) by SIGKILL\. (\d+) airports moved, ${NO_LOSS}`).exec(line) ?? []
    expect(Number(moved), line).toBeGreaterThan(20)
    await expect.poll(() => airportsOn(node!)).toBe(0)
    expect(await page.locator('#airports .mark').count()).toBeGreaterThan(200)
    expect(await page.textContent('#verdict')).toMatch(/^All [\d,]+ figures match$/)
  })

  test('a second kill is refused with a reason, until a node is added', async () => {
    await page.waitForSelector('#grow[aria-disabled=false]')
    await page.locator('#kill').press('Enter')
    expect(await page.textContent('#refusal')).toContain('a majority must remain')
    expect(await press('#grow')).toMatch(new RegExp(`^Added node-[23]\\. [1-9]\\d airports moved, ${NO_LOSS}`))
  })

  test("a thread that the demo's button hangs is replaced, also a second time on one node, and keeps its number", async () => {
    const hung = new Set<string>()
    for (let presses = 0; hung.size === presses; presses++) {
      const line = await press('#hang')
      expect(line).toMatch(
        new RegExp(`^Hung a thread of node-[23]\\. [1-9]\\d+ airports woke on a new thread, ${NO_LOSS}`),
      )
      hung.add(/node-\d/.exec(line)![0])
    }
    const airports = (await (await fetch(`${demo.url}/api/tower/airports`)).json()) as { thread: number }[]
    expect(new Set(airports.map(({ thread }) => thread))).toEqual(new Set([1]))
  }, 300_000)

  test('behind a cut the replicated counter refuses, and the available one goes on and merges', async () => {
    expect(await press('#cut')).toMatch(new RegExp(`^Cut node-[23] off\\. \\d+ airports moved, ${NO_LOSS}`))
    const cells = page.locator('#counters .cut-off td')
    await expect.poll(() => cells.allTextContents()).toEqual(['refused', expect.stringMatching(/^\d+$/)])
    const before = Number(await cells.last().textContent())
    await expect.poll(async () => Number(await cells.last().textContent())).toBeGreaterThan(before)
    expect(await press('#heal')).toMatch(new RegExp(`${NO_LOSS} The available counter merged the [1-9]`))
  })

  test('the slider sets the rate', async () => {
    const line = await costOf(() => page.locator('#rate').press('ArrowRight'))
    expect(line).toMatch(/^Set the rate to 50 flights a second\. [1-9]\d* landed each second, .* no flight was lost\.$/)
  })

  test('at the highest rate the checks go on, and the line says how many flights land', async () => {
    const line = await costOf(() => page.locator('#rate').press('End'))
    expect(line).toMatch(
      /^Set the rate to 2,000 flights a second\. [1-9][\d,]* landed each second, .* no flight was lost\.$/,
    )
  })

  test('a node that is killed from a terminal gets its line, too', async () => {
    const line = await costOf(() => process.kill(childrenOf(demo.pid)[0]!, 'SIGKILL'))
    expect(line).toMatch(new RegExp(`got SIGKILL from outside\\. \\d+ airports moved, ${NO_LOSS}`))
  })

  test('the link opens the dashboard of this cluster', async () => {
    const [dashboard] = await Promise.all([page.waitForEvent('popup'), page.click('#dashboard')])
    await expect.poll(() => dashboard.textContent('body'), LONG).toContain('node-1')
    await dashboard.close()
  })

  test('the console has stayed empty, and Ctrl-C in the middle of a change ends all processes', async () => {
    await page.click('#grow')
    await page.waitForSelector('#log .running')
    expect(problems).toEqual([])
    const goodbye = expect.stringMatching(/All nodes have ended\.\n$/) as string
    expect(await demo.interrupt()).toEqual({ code: 0, stdout: goodbye, stderr: '', left: [] })
    await expect.poll(() => page.textContent('#state')).toBe('Not connected')
  })
})

describe('faults that the buttons of the demo page cannot cause', () => {
  let browser: Browser
  let demo: ServedDemo
  let page: Page
  const errors: string[] = []
  beforeAll(async () => {
    browser = await openBrowser()
    page = await browser.newPage({ reducedMotion: 'reduce' })
    page.setDefaultTimeout(LONG.timeout)
    page.on('pageerror', error => errors.push(String(error)))
    demo = await serveDemo('--threads', '1', '--rate', '25')
    await page.goto(demo.url)
    await page.waitForSelector('#check[data-result=equal]')
  })
  afterAll(() => Promise.all([browser.close(), demo[Symbol.asyncDispose]()]))

  const lastLine = () => page.textContent('#log li:first-child')
  /** Waits until the page, which nobody has reloaded, shows a new cluster at work. */
  async function expectNewCluster(loss: string): Promise<void> {
    await expect
      .poll(lastLine, LONG)
      .toBe(`Started a new cluster, which counts from zero. The last one was lost: ${loss}.`)
    expect(demo.output.stdout).toContain(`The cluster was lost: ${loss}.`)
    await page.waitForSelector('#check[data-result=equal]')
    await page.waitForSelector('#kill[aria-disabled=false]')
    expect(await page.locator('#state, #notice, #refusal, #log .failed').allTextContents()).toEqual(['Live', '', ''])
    expect(childrenOf(demo.pid)).toHaveLength(2)
    expect(errors).toEqual([])
  }

  test('a node that stalls is ended, and its silence counts in the pause', async () => {
    process.kill(childrenOf(demo.pid).at(-1)!, 'SIGSTOP')
    const line =
      /^node-3 stalled, and was declared down\. [1-9]\d+ airports moved, none paused longer than [\d.]+\ss, and no/
    await expect.poll(lastLine, LONG).toMatch(line)
    expect(childrenOf(demo.pid)).toHaveLength(1)
  })

  test('a cluster that has lost its majority is replaced', async () => {
    process.kill(childrenOf(demo.pid)[0]!, 'SIGKILL')
    await expect.poll(() => page.textContent('#notice'), SOON).toMatch(/^The cluster was lost/)
    await expectNewCluster("without node-2, the runways' replicas have no majority")
  })

  test('while most nodes are frozen the demo page says so and refuses commands, and then the cluster is replaced', async () => {
    for (const pid of childrenOf(demo.pid)) process.kill(pid, 'SIGSTOP')
    await expect.poll(() => page.textContent('#state'), SOON).toBe('Stalled')
    await page.locator('#grow').press('Enter')
    expect(await page.textContent('#refusal')).toBe('Not now: the cluster does not answer.')
    await expectNewCluster('most of its nodes did not answer for 30 seconds')
  })

  test('a cluster whose first node has stalled is replaced', async () => {
    process.kill(demo.pid, 'SIGSTOP')
    await sleep(8_000)
    process.kill(demo.pid, 'SIGCONT')
    await expectNewCluster('node-1, which feeds the flights, stalled and was declared down')
    expect((await fetch(`${demo.url}/dashboard`)).status).toBe(200)
    expect(await demo.interrupt()).toMatchObject({ code: 0, left: [] })
  })
})

test.for([0, 300, 1_500])('Ctrl-C %i ms into the start ends all processes, with a word', async ms => {
  await using demo = await serveDemo()
  await sleep(ms)
  const goodbye = expect.stringMatching(/All nodes have ended\.\n$/) as string
  expect(await demo.interrupt()).toEqual({ code: 0, stdout: goodbye, stderr: '', left: [] })
})

test('a terminal that is closed leaves no process and no folder', async () => {
  await using demo = await serveDemo()
  await expect.poll(() => demo.output.stdout, LONG).toContain('The nodes are up.')
  process.kill(-demo.pid, 'SIGHUP')
  await expect.poll(() => demo.output.stdout, LONG).toContain('All nodes have ended.')
  expect(await demo.interrupt()).toMatchObject({ left: [] })
})

test('--serve with a file that is not there says so, and ends', async () => {
  const { code, stderr } = await run('--serve', '--port', '0', '--nodes', '1', '--threads', '0', '--input', 'none.csv')
  expect([code, stderr]).toEqual([2, expect.stringMatching(/^demo: .*none\.csv.*\n$/)])
})

describe('--kill-node', () => {
  const KILL = ['--nodes', '3', '--threads', '1', '--kill-node', '--json']
  async function expectAllFigures(...args: string[]): Promise<void> {
    const { code, stdout, stderr } = await run(...KILL, ...args)
    expect([code, stderr]).toEqual([0, ''])
    const { verified, airports, killed } = JSON.parse(stdout)
    expect(verified).toBe(true)
    expect(airports).toEqual(reduced(rowsOf(realFlights)))
    expect(killed).toEqual({ node: 'node-3', moved: expect.any(Number), pauseMs: expect.any(Number) })
    expect(killed.moved).toBeGreaterThan(20)
  }

  test('loses no flight on SQLite', () => expectAllFigures())

  test.skipIf(!hasPostgres)('loses no flight on PostgreSQL', async () => {
    const server = await PostgresServer.start()
    onTestFinished(() => server.close())
    await expectAllFigures('--store', server.url)
    const total = `select sum((state->>'landed')::int)::int as landed from troupe.actor`
    expect(await sql(server.url, total)).toEqual([{ landed: 20_000 }])
  })

  test('Ctrl-C ends it with what has landed', async () => {
    const child = start([...KILL, '--repeat', '100'])
    const outcome = ended(child)
    await expect.poll(() => childrenOf(child.pid!), LONG).toHaveLength(2)
    await sleep(8_000)
    child.kill('SIGINT')
    const { code, stdout, stderr } = await outcome
    expect([code, stderr]).toEqual([130, ''])
    expect(JSON.parse(stdout).verified).not.toBe(true)
  })

  test('finds airports that count a flight twice', async () => {
    const twice = start(
      [...KILL, '--input', fixture('flights.csv')],
      ['figures.ts', 'counts.landed++', 'counts.landed += 2'],
    )
    const { code, stdout } = await ended(twice)
    expect([code, JSON.parse(stdout).verified]).toEqual([1, false])
  })
})
