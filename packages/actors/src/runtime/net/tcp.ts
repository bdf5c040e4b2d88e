// The transport for `tcp://host:port`, with mutual TLS 1.3. With `insecure: true` it uses no TLS, on loopback only.
//
// Invariants:
// - With TLS, both sides present a certificate signed by the cluster's authority before the link handshake is read.
// - The authority must be configured, because Node.js would otherwise accept any public one.
// - Unauthenticated sockets are limited in number and lifetime.
// - After certificates are renewed, new connections use them and existing connections continue.
import { isIP, connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import * as tls from 'node:tls'
import { InvalidCall } from '../../core/errors.ts'
import type { Certificates } from '../../core/peers/node-settings.ts'
import type { Credentials } from '../links/handshake.ts'
import type { Accept, Connection, ConnectionEvents, Listener, ListenLimits, Refuse, Transport } from './transport.ts'
import { NO_EVENTS, SOCKET_BUFFER_BYTES, SocketConnection, startListening } from './socket.ts'
import { whyEnded, whyNotTaken } from './tcp-faults.ts'

export type { Certificates }
export type TcpOptions = { readonly tls: Certificates } | { readonly insecure: true }

const ANONYMOUS: Credentials = { by: 'nobody', names: [] }

/** Builds an address that dials one specific IP of a host name. The certificate must still match the name. */
export const pinned = (address: string, ip: string): string => `${address} (${ip})`

export class TcpTransport implements Transport {
  readonly scheme = 'tcp'
  #tls: Certificates | undefined
  readonly #secured = new Set<tls.Server>()

  constructor(options: TcpOptions) {
    if ('tls' in options) {
      const { key, cert, ca } = options.tls
      for (const [what, text] of Object.entries({ key, cert, ca })) {
        if (text === undefined || text.length === 0)
          throw new InvalidCall(`TCP needs tls.${what}, as a PEM string: both sides show a certificate`)
      }
      this.#tls = options.tls
    } else if (options.insecure !== true) {
      throw new InvalidCall(
        'TCP needs certificates: give { tls: { key, cert, ca } }, or use a Unix socket on one machine',
      )
    }
  }

  /**
   * Switches to new certificates. Throws, and keeps the old ones, if key and certificate do not match, such as when
   * only one file has been rewritten yet.
   */
  renew(certificates: Certificates): void {
    tls.createSecureContext(contextOf(certificates))
    this.#tls = certificates
    for (const server of this.#secured) server.setSecureContext(contextOf(certificates))
  }

  async listen(address: string, accept: Accept, limits: ListenLimits, refuse?: Refuse): Promise<Listener> {
    const { host, port } = this.#parse(address)
    const server = this.#tls === undefined ? this.#plain(accept) : this.#secure(this.#tls, accept, limits, refuse)
    return await listenAt(server, this.scheme, { host, port }, limits)
  }

  connect(address: string, events: ConnectionEvents): Connection {
    const { host, port, ip = host } = this.#parse(address)
    const to = { host: ip, port, highWaterMark: SOCKET_BUFFER_BYTES }
    if (this.#tls === undefined) {
      const socket = connect({ ...to, noDelay: true })
      const connection = new SocketConnection(socket, events, ANONYMOUS, (error, hasReceived) =>
        whyEnded(error, hasReceived, false),
      )
      socket.once('connect', () => connection.events.opened())
      return connection
    }
    const socket = tls.connect({ ...to, ...contextOf(this.#tls), ...nameOf(this.#tls, host) })
    socket.setNoDelay(true)
    const connection = new SocketConnection(socket, events, ANONYMOUS, (error, hasReceived) =>
      whyEnded(error, hasReceived, true),
    )
    socket.once('secureConnect', () => {
      connection.credentials = credentialsOf(socket)
      connection.events.opened()
    })
    return connection
  }

  #plain(accept: (connection: Connection) => void): Server {
    return createServer({ noDelay: true, highWaterMark: SOCKET_BUFFER_BYTES }, socket => {
      accept(new SocketConnection(socket, NO_EVENTS, ANONYMOUS))
    })
  }

  #secure(certificates: Certificates, accept: Accept, limits: ListenLimits, refuse?: Refuse): Server {
    const server = createSecureServer(certificates, accept, limits, refuse)
    this.#secured.add(server)
    return server.once('close', () => this.#secured.delete(server))
  }

  #parse(address: string): { host: string; port: number; ip: string | undefined } {
    const { host, port, ip } = parseAddress(address)
    if (this.#tls === undefined && !isLoopback(ip ?? host)) {
      throw new InvalidCall(
        `"${address}" can be reached by others, and insecure: true is for this machine alone: give { tls: { key, cert, ca } }`,
      )
    }
    return { host, port, ip }
  }
}

export function parseAddress(address: string): { host: string; port: number; ip: string | undefined } {
  const found = /^(?:tcp|psk):\/\/(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9_.-]+):(\d{1,5})(?: \(([\w:.%]+)\))?$/.exec(address)
  const port = Number(found?.[2])
  if (found === null || port > 65_535) throw new InvalidCall(`"${address}" is not a TCP address: write tcp://host:port`)
  const host = found[1]!.replaceAll(/[[\]]/g, '')
  return { host, port, ip: found[3] }
}

export async function listenAt(
  server: Server,
  scheme: string,
  { host, port }: { host: string; port: number },
  limits: ListenLimits,
): Promise<Listener> {
  server.maxConnections = limits.connections
  await startListening(server, { host, port })
  const bound = server.address() as AddressInfo
  const shown = isIP(host) === 6 ? `[${host}]` : host
  if (isLoopback(bound.address) && !isLoopback(host)) warnOfLoopback(host, bound)
  // Closing the listener leaves its accepted connections open.
  return { address: `${scheme}://${shown}:${bound.port}`, close: async () => void server.close() }
}

/** Closes new sockets while too many have not finished their TLS handshake. */
export function limitUnauthenticated(server: tls.Server, limits: ListenLimits): void {
  const unauthenticated = new Map<string, Socket>()
  const keyOf = (socket: Socket) => `${socket.remoteAddress} ${socket.remotePort}`
  server.prependListener('secureConnection', socket => unauthenticated.delete(keyOf(socket)))
  server.on('connection', (socket: Socket) => {
    const key = keyOf(socket)
    if (unauthenticated.size >= limits.unknown) return void socket.destroy()
    unauthenticated.set(key, socket)
    socket.once('close', () => {
      if (unauthenticated.get(key) === socket) unauthenticated.delete(key)
    })
  })
}

/** Warns that the host name resolves to loopback here, as a machine's own name does in Debian's /etc/hosts. */
function warnOfLoopback(host: string, { address, port }: AddressInfo): void {
  process.emitWarning(
    `"${host}" is ${address} on this machine, so no other machine can connect to this node: give listen: 'tcp://0.0.0.0:${port}' and advertise: 'tcp://${host}:${port}'`,
    'TroupeWarning',
  )
}
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))
}

function contextOf({ key, cert, ca }: Certificates): tls.SecureContextOptions {
  return { key, cert, ca, minVersion: 'TLSv1.3' }
}
/** Returns the TLS options that set which name the server's certificate must have. */
function nameOf({ serverName }: Certificates, host: string): tls.ConnectionOptions {
  if (serverName === undefined) return isIP(host) === 0 ? { servername: host } : {}
  const checkServerIdentity = (_: string, shown: tls.PeerCertificate) => tls.checkServerIdentity(serverName, shown)
  return { servername: serverName, checkServerIdentity }
}
/** Returns the names in the peer's verified certificate. */
function credentialsOf(socket: tls.TLSSocket): Credentials {
  const { subject, subjectaltname } = socket.getPeerCertificate()
  const names = [subject?.CN, ...(subjectaltname ?? '').split(', ').map(name => name.replace(/^[\w ]+:/, ''))].flat()
  return { by: 'certificate', names: [...new Set(names.filter(name => name !== undefined && name !== ''))] as string[] }
}

/** Creates a TLS server that accepts only clients that present a valid certificate in time. */
function createSecureServer(
  certificates: Certificates,
  accept: Accept,
  limits: ListenLimits,
  refuse?: Refuse,
): tls.Server {
  // With `rejectUnauthorized`, Node.js would close a rejected client without giving it a reason.
  const options = { requestCert: true, rejectUnauthorized: false, handshakeTimeout: limits.handshake, noDelay: true }
  const server = tls.createServer(
    { ...contextOf(certificates), ...options, highWaterMark: SOCKET_BUFFER_BYTES },
    socket => {
      // Require a certificate explicitly: Node.js counts a client without one as authorized if it resumes a session.
      const shown = socket.getPeerX509Certificate() !== undefined
      if (shown && socket.authorized) return accept(new SocketConnection(socket, NO_EVENTS, credentialsOf(socket)))
      const connection = new SocketConnection(socket, NO_EVENTS, ANONYMOUS)
      if (refuse === undefined) connection.destroy()
      else refuse(connection, whyNotTaken(String(socket.authorizationError), shown))
    },
  )
  limitUnauthenticated(server, limits)
  // TLS itself alerts a client whose handshake fails, so just close the socket.
  server.on('tlsClientError', (_, socket) => socket.destroy())
  return server
}
