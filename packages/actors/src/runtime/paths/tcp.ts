// TCP for paths, between machines: TLS 1.3 by a secret that both sides have of the hubs.
//
// So the threads that run users' code have no certificate, and need none where a server between the nodes says who may
// come in. Invariants: each life of a thread has a secret of its own, which members are told as a part of its address.
// Whoever does not have it gets no further than the first message of TLS, on either side; a certificate does not help.
// Nothing here keeps a process alive. Where nobody can listen, or connect, all goes by the hubs.
import { randomBytes } from 'node:crypto'
import type { AddressInfo } from 'node:net'
import type { Server } from 'node:tls'
import { InvalidCall } from '../../core/errors.ts'
import type { TcpReach } from '../../core/peers/node-settings.ts'
import { connectWithKey, serverWithKey } from '../net/shared-key.ts'
import { NO_EVENTS, SocketConnection } from '../net/socket.ts'
import type { Connection, ConnectionEvents } from '../net/transport.ts'

const SECRET = 32
const MEMBER = { by: 'nobody', names: [] } as const
/** ms that a stranger has for TLS; and connections at a time, those of strangers included. */
const HANDSHAKE = 5_000
const MOST = 128
const LAST_PORT = 65_535

export class TcpPaths {
  readonly #reach: TcpReach | undefined
  readonly #seat: number
  #server: Server | undefined

  constructor(reach: TcpReach | undefined, seat: number) {
    this.#reach = reach
    this.#seat = seat
  }

  async listen(accept: (connection: Connection) => void): Promise<string | undefined> {
    if (this.#reach === undefined) return undefined
    const { host, port, told } = this.#reach
    const secret = randomBytes(SECRET)
    const server = serverWithKey(secret, { handshakeTimeout: HANDSHAKE, noDelay: true }, socket => {
      accept(new SocketConnection(socket, NO_EVENTS, MEMBER).unref())
    })
    server.maxConnections = MOST
    this.#server = server.unref()
    const own = port === 0 ? 0 : port + this.#seat
    let failure = await listening(server, host, own > LAST_PORT ? 0 : own)
    // another node of this machine may have been given the same ones
    if (failure?.code === 'EADDRINUSE') failure = await listening(server, host, 0)
    if (failure !== undefined) {
      const text = `threads of other nodes cannot connect to those of this one, as these cannot listen: ${failure.message}`
      process.emitWarning(text, 'TroupeWarning')
      return undefined
    }
    return `tcp://${told}:${(server.address() as AddressInfo).port}#${secret.toString('hex')}`
  }

  connect(address: string, events: ConnectionEvents): Connection {
    const [, host, port, secret] = /^tcp:\/\/([^/#]+):(\d{1,5})#([\da-f]{64})$/.exec(address) ?? []
    if (secret === undefined || Number(port) > LAST_PORT)
      throw new InvalidCall('this is no address of a thread over TCP')
    const socket = connectWithKey(Buffer.from(secret, 'hex'), { host: bare(host!), port: Number(port) })
    socket.setNoDelay(true)
    const connection = new SocketConnection(socket, events, MEMBER).unref()
    socket.once('secureConnect', () => connection.events.opened())
    return connection
  }

  close(): void {
    this.#server?.close()
  }
}

/** Without the brackets of an IPv6 address. */
function bare(host: string): string {
  return host.replaceAll(/[[\]]/g, '')
}

/** Why it does not. */
function listening(server: Server, host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise(done => {
    server.once('error', done)
    server.listen({ host: bare(host), port }, () => {
      server.off('error', done)
      done(undefined)
    })
  })
}
