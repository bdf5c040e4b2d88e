// Lets the exit sequence run beside a framework that handles the same signal, and has no hook that it waits for.
//
// Invariants:
// - From the signal on, `process.exit` only notes its code. Next.js and Nitro call it once their requests have ended.
// - A server is closed once: by the framework, or else by the sequence.
import { once } from 'node:events'
import type { Server } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { listeningServers } from '../frameworks/http-servers.ts'
import { otherListeners } from './delayed-listeners.ts'
import { closeIdleUntil } from './exit-sequence.ts'

/** How long the other listeners of a signal get to close their servers. They may be there for something else. */
const OWN_CLOSE_TIMEOUT_MS = 1_000

/** The real `process.exit`, while it is held. All systems of the process share it. */
let held: { readonly exit: typeof process.exit; readonly called: Promise<void> } | undefined

function holdExit(): Promise<void> {
  if (held !== undefined) return held.called
  const { promise: called, resolve } = Promise.withResolvers<void>()
  held = { exit: process.exit.bind(process), called }
  process.exit = ((code?: number) => {
    process.exitCode ||= code
    resolve()
  }) as typeof process.exit
  return called
}

/** Ends the process, even if `process.exit` is held. */
export function exitNow(code: typeof process.exitCode = process.exitCode): never {
  return held === undefined ? process.exit(code) : held.exit(code)
}

/** Create it in the first listener of the signal, before the framework has closed anything. */
export class FrameworkExit {
  readonly #exitCalled = holdExit()
  /** A development server holds its WebSockets and file watchers open, so nothing waits for it. */
  readonly #isAwaited = process.env['NODE_ENV'] !== 'development'
  readonly #hasOtherListeners: boolean
  /** For each server: resolves when it has closed. */
  readonly #servers = new Map<Server, Promise<true>>()

  constructor(signal: string) {
    this.#hasOtherListeners = otherListeners(signal).length > 0
    this.#addServers()
  }

  #addServers(): void {
    for (const server of listeningServers())
      this.#servers.set(server, new Promise(done => server.once('close', () => done(true))))
  }

  /** Resolves when the framework's requests have ended. */
  async endRequests(): Promise<void> {
    if (!this.#isAwaited) return
    this.#addServers() // A signal during the set-up comes before the server listens.
    const closed = Promise.all(Array.from(this.#servers, ([server, isClosed]) => closeIdleUntil(server, isClosed)))
    // After its requests, Next.js runs the callbacks of `after()`, which may call actors. Then it always exits.
    if (process.title.startsWith('next-server') && !process.env['NEXT_MANUAL_SIG_HANDLE']) await this.#exitCalled
    else if (this.#hasOtherListeners)
      await Promise.race([closed, this.#exitCalled, sleep(OWN_CLOSE_TIMEOUT_MS, 0, { ref: false })])
    for (const server of this.#servers.keys()) if (server.listening) server.close()
    await closed
  }

  /** Resolves when the application's own listeners have finished, or after `ms`. */
  async finish(ms: number): Promise<void> {
    if (!this.#isAwaited || !this.#hasOtherListeners) return
    await Promise.race([this.#exitCalled, once(process, 'beforeExit'), sleep(ms, undefined, { ref: false })])
  }
}
