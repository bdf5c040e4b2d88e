// The handshake of a WebSocket: which upgrade requests the gateway accepts, refuses, or leaves to other listeners. The
// package `ws` implements the protocol, and sockets.ts serves the connection.
//
// Invariants:
// - Each socket that is not left to another listener gets an error listener first, and is closed in the end. Node.js
//   removes its own listeners from the socket of an upgrade, so an error there would end the process.
// - A WebSocket opens only if the server's own request listeners let its upgrade through (access/middleware.ts).
// - An offer of another protocol, such as h2c, is ignored, and its request is answered over HTTP/1.1.
import { type IncomingMessage, type Server, ServerResponse, STATUS_CODES } from 'node:http'
import { createRequire } from 'node:module'
import type { Duplex } from 'node:stream'
import type * as Library from 'ws'
import type { Admission } from '../access/admission.ts'
import type { MiddlewareChecks } from '../access/middleware.ts'
import { ALL_FEEDS } from './feed-routes.ts'
import { NodeIncoming } from '../incoming.ts'
import type { Denied } from '../problem.ts'
import type { Sockets } from './sockets.ts'
import { hasOpenResponse } from '../../runtime/offload/private-apis.ts'

const PROTOCOL = 'troupe'
/** How long the socket stays open after a WebSocket upgrade was refused, so that the caller can read the response. */
const LINGER_MS = 1_000

export interface UpgradeDeps {
  readonly admission: Admission
  readonly sockets: Sockets
  readonly middleware: MiddlewareChecks
  readonly maxMessageBytes: number
  /** Returns true if this gateway serves the path, which is relative to the base. */
  serves(path: string): boolean
  isClosing(request: IncomingMessage): boolean
  /** Returns true for a server of `serve`, which has no middleware. */
  isOwnServer(server: Server): boolean
}

export class SocketUpgrades {
  readonly #deps: UpgradeDeps
  readonly #server: Library.WebSocketServer | undefined
  /** The cookies that middleware has set for an upgrade, as when it renews a session. */
  readonly #cookies = new WeakMap<IncomingMessage, readonly string[]>()

  constructor(deps: UpgradeDeps) {
    this.#deps = deps
    this.#server = createSocketServer(deps.maxMessageBytes)
    this.#server?.on('headers', (lines, request) => {
      for (const cookie of this.#cookies.get(request) ?? []) lines.push(`Set-Cookie: ${cookie}`)
    })
  }
  /** True if `ws` is installed, so that clients can open a WebSocket. */
  get isReady(): boolean {
    return this.#server !== undefined
  }

  handle(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { admission, sockets } = this.#deps
    const incoming = new NodeIncoming(request)
    const path = this.#pathOf(incoming)
    const { server } = request.socket as unknown as { server?: Server }
    const isAlone = (server?.listenerCount('upgrade') ?? 1) <= 1
    if (!isWebSocket(request)) {
      if (!isAlone && (path === undefined || !this.#deps.serves(path))) return
      return server === undefined ? refuseUpgrade(socket, 400) : ignoreOffer(server, request, socket, head)
    }
    if (path !== ALL_FEEDS) return isAlone ? refuseUpgrade(socket, 404) : undefined
    try {
      admission.checkOrigin(incoming)
    } catch {
      return refuseUpgrade(socket, 403)
    }
    if (this.#deps.isClosing(request)) return refuseUpgrade(socket, 503)
    if (this.#server === undefined) return refuseUpgrade(socket, 501)
    socket.on('error', () => socket.destroy())
    if (server !== undefined && server.listenerCount('request') > 0 && !this.#deps.isOwnServer(server))
      return this.#acceptIfPassed(server, request, socket, head)
    this.#server.handleUpgrade(request, socket, head, link => sockets.serve(link, socket, incoming))
  }
  #acceptIfPassed(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const { admission, middleware, sockets } = this.#deps
    const dismissals = admission.dismissals.watch()
    middleware.checkWebSocketUpgrade(server, request, ALL_FEEDS).then(
      ({ incoming, cookies, check }) => {
        if (this.#deps.isClosing(request)) return refuseUpgrade(socket, 503)
        this.#cookies.set(request, cookies)
        this.#server!.handleUpgrade(request, socket, head, link =>
          sockets.serve(link, socket, incoming, { check, dismissals }),
        )
      },
      ({ status }: Denied) => refuseUpgrade(socket, status),
    )
  }

  /** Returns the path relative to the base, or undefined if the request is outside the base. */
  #pathOf(incoming: NodeIncoming): string | undefined {
    try {
      return this.#deps.admission.pathOf(incoming)[0]
    } catch {
      return undefined
    }
  }
}

export const isWebSocket = (request: IncomingMessage): boolean => request.headers.upgrade?.toLowerCase() === 'websocket'

export function refuseUpgrade(socket: Duplex, status: number): void {
  socket.on('error', () => socket.destroy())
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
  closeSoon(socket)
}
function closeSoon(socket: Duplex): void {
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref()
  socket.once('close', () => clearTimeout(timer)).resume()
}

/** True on Node.js 26 and later, which parse the body of an upgrade request. Earlier ones leave it on the socket. */
const PARSES_UPGRADE_BODY = Number.parseInt(process.versions.node) >= 26

/** Ignores an offer to upgrade to a protocol such as h2c, and passes the request to the server's request listeners. */
function ignoreOffer(server: Server, request: IncomingMessage, socket: Duplex, head: Buffer): void {
  if (!PARSES_UPGRADE_BODY) {
    const { method, url, httpVersion, rawHeaders } = request
    let text = `${method} ${url} HTTP/${httpVersion}\r\n`
    for (let at = 0; at < rawHeaders.length; at += 2) {
      if (rawHeaders[at]!.toLowerCase() !== 'upgrade') text += `${rawHeaders[at]}: ${rawHeaders[at + 1]}\r\n`
    }
    socket.unshift(Buffer.concat([Buffer.from(`${text}\r\n`, 'latin1'), head]))
    return void server.emit('encrypted' in socket ? 'secureConnection' : 'connection', socket)
  }
  const connection = request.socket
  for (const stream of new Set([socket, connection])) stream.on('error', () => stream.destroy())
  // an earlier request on this connection is still being answered
  if (hasOpenResponse(connection)) return void connection.destroy()
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  response.assignSocket(connection)
  connection.on('drain', () => response.emit('drain'))
  connection.once('end', () => connection.end())
  connection.once('close', () => request.complete || request.destroy())
  response.once('finish', () => {
    connection.end()
    request.resume()
    closeSoon(connection)
  })
  if (request.headers.expect === '100-continue') response.writeContinue()
  server.emit('request', request, response)
}

function createSocketServer(maxPayload: number): Library.WebSocketServer | undefined {
  try {
    // the first versions of ws 8 export the class only by this name
    const { Server } = createRequire(import.meta.url)('ws') as { Server: typeof Library.WebSocketServer }
    return new Server({ noServer: true, maxPayload, handleProtocols: all => (all.has(PROTOCOL) ? PROTOCOL : false) })
  } catch {
    return undefined // `ws` is not installed, so feeds use event streams
  }
}
