// Detects when the application's own server, in which a gateway is mounted, stops listening.
//
// `server.close()` waits for all connections, and a feed never ends by itself. Node.js has no event for the start of a
// close, so the servers that have delivered requests are polled.
import type { IncomingMessage } from 'node:http'
import type { Server } from 'node:net'

const POLL_INTERVAL_MS = 500

export class MountedServers {
  readonly #onStopped: () => void
  readonly #listening = new Set<Server>()
  /** Servers that were seen listening. A server that is handed its connections never listens, and is not closing. */
  readonly #hasListened = new WeakSet<Server>()
  #timer: NodeJS.Timeout | undefined

  constructor(onStopped: () => void) {
    this.#onStopped = onStopped
  }

  /** Returns true if the request came through a server that is closing. Watches that server from now on. */
  isClosing(request: IncomingMessage): boolean {
    const server = (request.socket as { server?: Server } | undefined)?.server
    if (server === undefined) return false
    if (!server.listening) return this.#hasListened.has(server)
    if (!this.#listening.has(server)) {
      this.#listening.add(server)
      this.#hasListened.add(server)
      this.#timer ??= setInterval(() => this.#poll(), POLL_INTERVAL_MS).unref()
    }
    return false
  }

  #poll(): void {
    const stopped = [...this.#listening].filter(server => !server.listening)
    for (const server of stopped) this.#listening.delete(server)
    if (stopped.length > 0) this.#onStopped()
    if (this.#listening.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}
