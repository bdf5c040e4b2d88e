// `serve(api)`: a server of its own for programs that have none.
//
// Invariants: only this machine reaches it, unless a host is named, and only by names that are this machine's, as any
// page can give its own name this address. `close` takes no new calls, finishes those that run, and tells feeds to come
// again (ending.ts). Who connects and says nothing is sent away.
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { type Answer, write } from './answer.ts'
import { InvalidCall } from '../core/errors.ts'
import { Ending } from './ending.ts'
import { type Gateway, OpenGateway } from './gateway.ts'
import { NodeIncoming } from './incoming.ts'
import { Denied } from './problem.ts'
import { isWebSocket, refuseUpgrade } from './upgrades.ts'

/** What takes a Request and gives a Response: a gateway, or an application of Hono and others. */
export interface Fetching {
  /** Answers a request. @default required */
  fetch(request: Request, more?: unknown): Response | Promise<Response>
  /** A gateway to serve beside it, which gets all that is below its `base`. @default none */
  readonly gateway?: Gateway<unknown>
}
/** What `serve` resolves with. */
export interface Server {
  /** Where it is: `http://127.0.0.1:3000`. */
  readonly url: string
  /**
   * Takes no new calls, lets running ones finish, and tells clients with feeds to reconnect. Resolves when all have
   * ended, after 10 s at the latest.
   */
  close(): Promise<void>
}

/** ms for a request to say what it wants. */
const HEADERS_WITHIN = 10_000
const MOST_CONNECTIONS = 20_000
/** ms between two looks at who says nothing. */
const CHECK = 2_000
const LOCAL = '127.0.0.1'
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/i

/**
 * Serves a gateway, or any handler of Requests: `await serve(api)`; or both:
 * `await serve({ gateway: api, fetch: page })`. Only this machine can reach it, unless you name a host, such as
 * `'0.0.0.0'`. Rejects with the error of Node.js if the port is taken, and with InvalidCall if a gateway beside a
 * handler has no `base`.
 */
export async function serve(api: Fetching, port: number = 3000, host?: string): Promise<Server> {
  const gateway = [api, api.gateway].find(one => one instanceof OpenGateway)
  const base = api === gateway ? '' : gateway?.['~base']
  if (base === '' && api !== gateway)
    throw new InvalidCall(`serve: a gateway beside other pages needs a base, such as '/api'`)
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    if (base === '' || (base !== undefined && request.url!.startsWith(`${base}/`))) gateway!.node(request, response)
    else void pass(api, request, response)
  }
  gateway?.open()
  // an offer of h2c then stays a plain request, and its connection is kept alive
  const shouldUpgradeCallback = (request: IncomingMessage): boolean => gateway !== undefined && isWebSocket(request)
  const isMisdirected = (request: IncomingMessage): boolean => host === undefined && !isHere(request)
  const server = createServer({ connectionsCheckingInterval: CHECK, shouldUpgradeCallback }, (request, response) => {
    if (isMisdirected(request)) return write(elsewhere(request), response)
    if (request.socket.timeout === HEADERS_WITHIN) request.socket.setTimeout(0)
    handle(request, response)
  })
  const ending = new Ending(server)
  server.headersTimeout = HEADERS_WITHIN
  // Node.js waits for ever for the first byte
  server.on('connection', (socket: Socket) => socket.setTimeout(HEADERS_WITHIN))
  server.requestTimeout = 0 // a file may take as long as it comes; nothing may be silent for long
  server.keepAliveTimeout = 65_000 // longer than balancers keep a connection
  server.maxConnections = MOST_CONNECTIONS
  if (gateway !== undefined) {
    const { upgrade } = gateway // from now on it says that it takes WebSockets
    server.on('upgrade', (request, socket, head) => {
      ending.waitFor(socket)
      if (isMisdirected(request)) refuseUpgrade(socket, 421)
      else upgrade(request, socket, head)
    })
  }
  await new Promise<void>((listening, failed) => {
    server.on('error', failed) // it stays, as a connection that cannot be accepted must not end the process
    server.listen({ port, host: host ?? LOCAL }, () => listening())
  })
  gateway?.servers.add(server)
  const { port: own } = server.address() as AddressInfo
  const name = host ?? LOCAL
  const close = async (): Promise<void> => {
    await Promise.all([gateway?.close(), ending.begin()])
    gateway?.servers.delete(server)
  }
  let closing: Promise<void> | undefined
  return { url: `http://${name.includes(':') ? `[${name}]` : name}:${own}`, close: () => (closing ??= close()) }
}

/** A page of another site can have a name that leads to this machine: the browser takes it for that site's own. */
const isHere = ({ headers: { host } }: IncomingMessage): boolean => host === undefined || LOOPBACK.test(host)
function elsewhere({ headers: { host } }: IncomingMessage): Answer {
  const text = `this server is for this machine alone, and not for '${host}'. If that is a name of yours, say where to listen: serve(api, port, '${LOCAL}')\n`
  return { status: 421, headers: { 'content-type': 'text/plain' }, body: text }
}

async function pass(api: Fetching, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const incoming = new NodeIncoming(request, response)
  try {
    const more = { incoming: request, outgoing: response }
    const { status, headers, body } = await api.fetch(incoming.whole(), more)
    const plain = Object.fromEntries(headers)
    const cookies = headers.getSetCookie()
    if (cookies.length > 0) response.setHeader('set-cookie', cookies)
    delete plain['set-cookie']
    write({ status, headers: plain, body: (body ?? undefined) as Answer['body'] }, response)
  } catch (error) {
    if (error instanceof Denied) write({ status: error.status, headers: {} }, response)
    else response.destroy(error as Error)
  }
}
