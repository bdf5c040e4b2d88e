// The process of an application's server, and requests to it.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'

const [TIMEOUT_MS, POLL_MS] = [60_000, 250]
/** Docker kills a container this long after SIGTERM. A shutdown that runs into its own deadline takes longer. */
const GRACE_MS = 10_000

export class Server {
  output = ''
  /** Whether the process has ended, and all children that share its output. */
  hasEnded = false
  readonly #port: number
  readonly #pid: number
  readonly #ended: Promise<unknown>

  constructor(command: string, cwd: string, variables: NodeJS.ProcessEnv, port: number) {
    const env = { ...process.env, ...variables, PORT: String(port), HOST: '127.0.0.1', HOSTNAME: '127.0.0.1' }
    const child = spawn(`exec env ${command}`, { cwd, env, shell: true, detached: true })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (this.output += String(text)))
    this.#port = port
    this.#pid = child.pid!
    this.#ended = once(child, 'close').then(() => (this.hasEnded = true))
  }

  /** Resolves with the answer's text, or with undefined if the server is not ready. */
  request(path: string, method = 'POST'): Promise<string | undefined> {
    const options = {
      method,
      headers: { 'content-type': 'application/json', connection: 'close' },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }
    return fetch(`http://127.0.0.1:${this.#port}${path}`, options)
      .then(response => (response.status === 503 ? undefined : response.text()))
      .catch(() => undefined)
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    for (const deadline = performance.now() + TIMEOUT_MS; !(await holds()); await sleep(POLL_MS)) {
      assert.ok(!this.hasEnded, `the server ended before ${what}`)
      assert.ok(performance.now() < deadline, `timed out waiting for ${what}`)
    }
  }

  /** Sends SIGTERM to the server's process alone, as a container does, and waits for its end. */
  async terminate(): Promise<void> {
    process.kill(this.#pid, 'SIGTERM')
    await Promise.race([this.#ended, sleep(GRACE_MS, undefined, { ref: false })])
    assert.ok(this.hasEnded, `the server still runs ${GRACE_MS} ms after SIGTERM`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.hasEnded) process.kill(-this.#pid, 'SIGKILL')
    await this.#ended
  }
}
