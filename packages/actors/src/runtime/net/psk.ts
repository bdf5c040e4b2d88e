// The transport for `psk://host:port`: TCP with TLS 1.3 and a pre-shared key, which the nodes read from their store.
//
// Invariants:
// - New connections use the current key, and open ones continue.
// - Unauthenticated sockets are limited in number and lifetime.
import { randomBytes } from 'node:crypto'
import type { Credentials } from '../links/handshake.ts'
import { connectWithKey, serverWithKey } from './shared-key.ts'
import { NO_EVENTS, SocketConnection } from './socket.ts'
import { limitUnauthenticated, listenAt, parseAddress } from './tcp.ts'
import type { Accept, Connection, ConnectionEvents, Listener, ListenLimits, Transport } from './transport.ts'

const KEY_HOLDER: Credentials = { by: 'key', names: [] }

export class PskTransport implements Transport {
  readonly scheme = 'psk'
  readonly replacesSecret = true
  /** Random until the store has a key, so that nobody can connect. */
  readonly #key = randomBytes(32)

  /** Takes the store's key, in hex. It is written in place, as listeners hold the buffer. */
  setKey(key: string): void {
    this.#key.write(key, 'hex')
  }

  listen(address: string, accept: Accept, limits: ListenLimits): Promise<Listener> {
    const server = serverWithKey(this.#key, { handshakeTimeout: limits.handshake, noDelay: true }, socket =>
      accept(new SocketConnection(socket, NO_EVENTS, KEY_HOLDER)),
    )
    limitUnauthenticated(server, limits)
    return listenAt(server, this.scheme, parseAddress(address), limits)
  }

  connect(address: string, events: ConnectionEvents): Connection {
    const { host, port } = parseAddress(address)
    const socket = connectWithKey(this.#key, { host, port }).setNoDelay(true)
    const connection = new SocketConnection(socket, events, KEY_HOLDER, error =>
      error?.code?.startsWith('ERR_SSL') ? 'whoever listens there does not have the key of this store' : undefined,
    )
    socket.once('secureConnect', () => connection.events.opened())
    return connection
  }
}
