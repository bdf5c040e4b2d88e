// Runs one mode of an application, and checks that handlers ran on another thread, and its side effect once.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '../../packages/actors/test/fixtures/postgres-server.ts'
import { run } from '../harness/run.ts'
import type { Mode, Project } from './projects.ts'

const [RUN_TIMEOUT_MS, ANSWER_TIMEOUT_MS, POLL_MS] = [600_000, 120_000, 500]

export async function check(project: Project, mode: Mode, cwd: string): Promise<void> {
  using elsewhere = mkdtempDisposableSync(join(tmpdir(), 'troupe-deployed-'))
  const env = {
    PATH: `node_modules/.bin:${dirname(process.execPath)}:${process.env['PATH']}`,
    NODE_PATH: undefined,
    ELSEWHERE: elsewhere.path,
    JOURNAL: join(elsewhere.path, 'journal'),
    NUXT_TELEMETRY_DISABLED: '1',
    NEXT_TELEMETRY_DISABLED: '1',
  }
  const count = (line: string): number => readFileSync(env.JOURNAL, 'utf8').split(`${line}\n`).length - 1
  const { stdout, stderr } = await run('sh', ['-c', mode.run ?? 'true'], { cwd, env, timeout: RUN_TIMEOUT_MS })
  let output = stdout + stderr
  if (mode.serve !== undefined) {
    await using server = new Server(mode.serve, cwd, env, await freePort())
    try {
      await checkCarts(server, project)
      assert.equal(count('invoices'), 1, 'the side effect must run once')
      if (mode.edits !== undefined) await checkEdit(server, join(cwd, mode.edits))
      if (mode.closes !== undefined) await checkClose(server, mode.closes)
    } catch (error) {
      throw new Error(`${String(error)}\n${output}${server.output}`, { cause: error })
    }
    output += server.output
  }
  assert.ok(count('other thread') > 0 && count('main thread') === 0, 'handlers must run on other threads')
  assert.ok(mode.warns?.test(output) ?? !output.includes('TroupeWarning'), `the warnings are wrong:\n${output}`)
}

async function checkCarts(server: Server, { hasPage, refuses }: Project): Promise<void> {
  await until('an answer', async () => server.hasEnded || (await server.request('/carts/first')) !== undefined)
  assert.equal(await server.request('/carts/ann'), '3')
  if (refuses) assert.match(String(await server.request('/carts/ann/gold')), /"statusCode":404/)
  if (hasPage) assert.match(String(await server.request('/', 'GET')), /<output>6</)
  assert.equal(await server.request('/carts/ann'), hasPage ? '9' : '6')
}

async function checkEdit(server: Server, file: string): Promise<void> {
  const source = readFileSync(file, 'utf8')
  writeFileSync(file, source.replace('Tea = 3', 'Tea = 5'))
  try {
    await until('the new price', async () => (await server.request(`/carts/${Date.now()}`)) === '5')
  } finally {
    writeFileSync(file, source)
  }
}

async function checkClose(server: Server, text: string): Promise<void> {
  server.signal('SIGTERM')
  await until('the end of the server', () => server.hasEnded)
  assert.ok(server.output.includes(text), `the server must print '${text}'`)
}

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + ANSWER_TIMEOUT_MS; !(await holds()); await sleep(POLL_MS))
    assert.ok(performance.now() < deadline, `timed out waiting for ${what}`)
}

class Server {
  output = ''
  hasEnded = false
  readonly #port: number
  readonly #group: number
  readonly #ended: Promise<unknown>

  constructor(command: string, cwd: string, env: NodeJS.ProcessEnv, port: number) {
    const address = { PORT: String(port), HOST: '127.0.0.1', HOSTNAME: '127.0.0.1' }
    const shell = spawn(command, { cwd, env: { ...process.env, ...env, ...address }, shell: true, detached: true })
    for (const stream of [shell.stdout, shell.stderr]) stream.on('data', text => (this.output += String(text)))
    this.#port = port
    this.#group = shell.pid!
    this.#ended = once(shell, 'close').then(() => (this.hasEnded = true))
  }

  /** Resolves with the answer's text, or with undefined if the server is not ready. */
  request(path: string, method = 'POST'): Promise<string | undefined> {
    const options = {
      method,
      headers: { 'content-type': 'application/json', connection: 'close' },
      signal: AbortSignal.timeout(ANSWER_TIMEOUT_MS),
    }
    return fetch(`http://127.0.0.1:${this.#port}${path}`, options)
      .then(response => (response.status === 503 ? undefined : response.text()))
      .catch(() => undefined)
  }
  signal(name: NodeJS.Signals): void {
    if (!this.hasEnded) process.kill(-this.#group, name)
  }
  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL')
    await this.#ended
  }
}
