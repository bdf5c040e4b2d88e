// The agent of docs/examples/agent as its user starts it, with the stand-in for a model. Its server is killed and
// replaced while it answers: on both stores, and under a page in Chromium.
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import type { Server, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasPostgres, PostgresServer } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { openBrowser } from '../harness/browser.ts'
import { root } from '../harness/run.ts'
import { TestProcess } from '../harness/processes.ts'

type Pace = (chunk: number, last: { content: string }, response: ServerResponse) => Promise<unknown>
const folder = join(root, 'docs/examples/agent')
const { startStandIn } = (await import(pathToFileURL(join(folder, 'stand-in.ts')).href)) as {
  startStandIn: (port: number, pace: Pace) => Promise<Server>
}

const PATIENCE = { timeout: 60_000 }
const TEST_TIMEOUT_MS = 180_000
/** The stand-in's answer has this text after so many chunks. */
const [HALF, HALF_CHUNKS] = ['I am a stand-in, ', 4]
const wholeAnswer = (question: string): RegExp =>
  new RegExp(`^I am a stand-in, and no model. You wrote: ${question}\n\n[^]* refund order 17.$`)

class Agent {
  url = ''
  /** The last message of each call of the model. */
  readonly calls: string[] = []
  /** What happens to the next call of the model that reaches this chunk. */
  fault: { chunk: number; act(response: ServerResponse): unknown } | undefined
  #env: NodeJS.ProcessEnv = {}
  readonly #processes: TestProcess[] = []

  static async start(env: NodeJS.ProcessEnv = {}): Promise<Agent> {
    const agent = new Agent()
    const model = await startStandIn(0, async (chunk, { content }, response) => {
      if (chunk === 0) agent.calls.push(content)
      const { fault } = agent
      if (fault?.chunk !== chunk) return
      agent.fault = undefined
      await fault.act(response)
    })
    const DATA_DIR = mkdtempSync(join(tmpdir(), 'troupe-agent-'))
    const MODEL_URL = `http://127.0.0.1:${(model.address() as AddressInfo).port}/v1/chat/completions`
    agent.#env = { MODEL_URL, MODEL_KEY: '', DATABASE_URL: '', DATA_DIR, PORT: '0', ...env }
    onTestFinished(async () => {
      await agent.kill('SIGKILL')
      model.close().closeAllConnections()
      rmSync(DATA_DIR, { recursive: true })
    })
    await agent.restart()
    return agent
  }

  get errors(): string {
    return this.#processes.map(({ stderr }) => stderr).join('')
  }

  async restart(): Promise<void> {
    const child = new TestProcess(join(folder, 'main.ts'), [], { env: this.#env, quiet: true })
    this.#processes.push(child)
    this.url = /http\S+/.exec((await child.printed())[0]!)![0]
    this.#env['PORT'] = new URL(this.url).port
  }

  async kill(signal: NodeJS.Signals): Promise<void> {
    await this.#processes.at(-1)?.kill(signal)
  }

  /** Makes the next call of the model fall silent at a chunk, until its caller goes. */
  stall(chunk: number): void {
    this.fault = { chunk, act: response => once(response, 'close') }
  }

  async ask<T>(key: string, handler: string, ...args: unknown[]): Promise<T> {
    const headers = { 'content-type': 'application/json', prefer: 'wait=30' }
    const request = { method: 'POST', headers, body: JSON.stringify(args) }
    const response = await fetch(`${this.url}/api/chat/${key}/${handler}`, request)
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return (text === '' ? undefined : JSON.parse(text)) as T
  }
}

function reach(agent: Agent, key: string, view: object): Promise<void> {
  return expect.poll(() => agent.ask(key, 'view'), PATIENCE).toMatchObject(view)
}

async function expectOneAnswer(agent: Agent, key: string): Promise<void> {
  await reach(agent, key, { isBusy: false, draft: '' })
  expect(await agent.ask(key, 'lines')).toEqual([
    { from: 'user', text: key },
    { from: 'agent', text: expect.stringMatching(wholeAnswer(key)) },
  ])
}

test('without a URL it says so, and shows how to start the stand-in', async () => {
  await expect(Agent.start({ MODEL_URL: '' })).rejects.toThrow(/Set MODEL_URL[^]*no model[^]*stand-in\.ts/)
})

describe.for(['SQLite', ...(hasPostgres ? ['PostgreSQL'] : [])])('on %s', { timeout: TEST_TIMEOUT_MS }, store => {
  let server: PostgresServer | undefined
  beforeAll(async () => void (store === 'PostgreSQL' && (server = await PostgresServer.start())), PATIENCE.timeout)
  afterAll(() => server?.close())
  const start = async (): Promise<Agent> => await Agent.start({ DATABASE_URL: (await server?.createDatabase()) ?? '' })

  test('a stream that breaks leaves one answer, and a rejected request an error', async () => {
    const agent = await start()
    for (const how of ['destroy', 'end'] as const) {
      const second = Promise.withResolvers<void>()
      const breakOff = async (response: ServerResponse): Promise<void> => {
        await reach(agent, how, { draft: HALF })
        agent.fault = { chunk: 2, act: () => second.promise }
        response[how]()
      }
      agent.fault = { chunk: HALF_CHUNKS, act: breakOff }
      await agent.ask(how, 'say', how)
      await expect.poll(() => agent.calls.filter(call => call === how), PATIENCE).toHaveLength(2)
      await reach(agent, how, { draft: 'I am ' })
      await expect(agent.ask(how, 'say', 'more')).rejects.toThrow('still answering')
      second.resolve()
      await expectOneAnswer(agent, how)
    }

    agent.fault = { chunk: 0, act: response => response.writeHead(401).end('the key abc is wrong') }
    await agent.ask('key', 'say', 'key')
    await reach(agent, 'key', { isBusy: false })
    const text = 'No answer: the model has answered with the status 401.'
    expect(await agent.ask('key', 'lines', 1)).toEqual([{ from: 'error', text }])
    expect(agent.calls).toEqual(['destroy', 'destroy', 'end', 'end', 'key'])
  })

  test('a deployment or a kill during an answer does not leave the agent silent', async () => {
    const agent = await start()
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      agent.stall(HALF_CHUNKS)
      await agent.ask(signal, 'say', signal)
      // the kill comes as soon as the question is stored
      if (signal === 'SIGTERM') await reach(agent, signal, { draft: HALF })
      await agent.kill(signal)
      agent.fault = undefined
      const before = agent.calls.length
      await agent.restart()
      // nobody asks the conversation until the model is called again
      await expect.poll(() => agent.calls.slice(before), PATIENCE).toContain(signal)
      await expectOneAnswer(agent, signal)
    }
    expect(agent.errors).toMatch(/^warn answer 'SIGTERM\/1' .*: a step has not ended in time for the stop.*\n$/)
  })
})

test('a page ends with one whole answer, wherever its server is killed', { timeout: TEST_TIMEOUT_MS }, async () => {
  const agent = await Agent.start()
  const browser = await openBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 375, height: 667 } })
  page.setDefaultTimeout(PATIENCE.timeout)
  const pageErrors: Error[] = []
  page.on('pageerror', error => pageErrors.push(error))
  await page.goto(agent.url)
  const lines = (): Promise<string[]> => page.locator('#lines .text').allTextContents()
  const say = async (text: string): Promise<void> => {
    await page.waitForSelector('form button:enabled')
    await page.keyboard.insertText(text)
    await page.keyboard.press('Enter')
  }
  const killAndRestart = async (): Promise<void> => {
    await agent.kill('SIGKILL')
    await expect.poll(() => page.textContent('#connection'), PATIENCE).toBe('Reconnecting…')
    await agent.restart()
    await expect.poll(() => page.textContent('#connection'), PATIENCE).toBe('')
  }

  // killed while the tool waits for approval, which is then given by keyboard
  await page.waitForSelector('#welcome')
  await say('Please refund order 17')
  await page.waitForSelector('#approval:focus')
  await killAndRestart()
  expect(await page.textContent('#approval code')).toBe('refund_order {"order":17}')
  agent.stall(3)
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')

  // killed in the middle of the answer that follows
  await expect.poll(() => page.textContent('#draft'), PATIENCE).toBe('The tool says: ')
  await killAndRestart()
  const refunded = 'Refunded €40 for order 17.'
  const whole = [
    'Please refund order 17',
    'I will refund order 17.',
    refunded,
    `The tool says: ${refunded} Is there anything else that I can do for you?`,
  ]
  await expect.poll(lines, PATIENCE).toEqual(whole)
  expect(await page.isVisible('#draft')).toBe(false)
  // only the call that the kill has cut off was made again
  expect(agent.calls).toEqual(['Please refund order 17', refunded, refunded])

  // a declined tool does not run
  await say('Refund order 18')
  await page.getByRole('button', { name: 'Decline' }).click()
  await expect.poll(lines, PATIENCE).toHaveLength(8)
  await say('What about order 18?')
  await expect.poll(lines, PATIENCE).toHaveLength(11)
  expect((await lines())[9]).toBe('Order 18 cost €40, and is paid.')

  // the user's text comes back from the model, and is text both times
  const markup = `<img src=x><b>${'w'.repeat(200)}</b>`
  await say(markup)
  await expect.poll(lines, PATIENCE).toHaveLength(13)
  const all = await lines()
  expect(all.slice(-2)).toEqual([markup, expect.stringMatching(wholeAnswer(markup))])
  expect(await page.locator('main img, main b').count()).toBe(0)
  expect(await page.evaluate<number>("document.querySelector('main').scrollWidth")).toBeLessThanOrEqual(375)
  await page.reload()
  await expect.poll(lines, PATIENCE).toEqual(all)
  expect([pageErrors, agent.errors]).toEqual([[], ''])
})
