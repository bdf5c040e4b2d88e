// The handshake of a WebSocket: which upgrade requests the gateway takes, refuses, or leaves to other listeners. The
// package `ws` speaks the protocol, and sockets.ts serves the connection.
import type { IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import type { Duplex } from 'node:stream'
import type * as Library from 'ws'
import type { Admission } from './admission.ts'
import { ALL_FEEDS, type FeedRoutes } from './feed-routes.ts'
import { NodeIncoming } from './incoming.ts'

const PROTOCOL = 'troupe'

export class Upgrades {
  readonly #admission: Admission
  readonly #feeds: FeedRoutes
  readonly #server: Library.WebSocketServer | undefined

  constructor(admission: Admission, feeds: FeedRoutes, maxPayload: number) {
    this.#admission = admission
    this.#feeds = feeds
    this.#server = load(maxPayload)
  }
  /** Whether clients can open a WebSocket. */
  get isReady(): boolean {
    return this.#server !== undefined
  }

  handle(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const incoming = new NodeIncoming(request)
    let isOwn = false
    try {
      isOwn = this.#admission.pathOf(incoming)[0] === ALL_FEEDS
      if (isOwn) this.#admission.checkOrigin(incoming)
    } catch {
      return refuse(socket, '403 Forbidden')
    }
    const { server } = request.socket as unknown as { server?: { listenerCount(event: string): number } }
    if (!isOwn) return (server?.listenerCount('upgrade') ?? 1) > 1 ? undefined : refuse(socket, '404 Not Found')
    if (this.#server === undefined) return refuse(socket, '501 Not Implemented')
    this.#server.handleUpgrade(request, socket, head, link => this.#feeds.socket(link, incoming))
  }
}

function load(maxPayload: number): Library.WebSocketServer | undefined {
  try {
    const { WebSocketServer: Server } = createRequire(import.meta.url)('ws') as typeof Library
    return new Server({ noServer: true, maxPayload, handleProtocols: all => (all.has(PROTOCOL) ? PROTOCOL : false) })
  } catch {
    return undefined // it is not installed: feeds are event streams
  }
}
function refuse(socket: Duplex, status: string): void {
  socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
}
