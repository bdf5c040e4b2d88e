// The interface of transports, which provide ordered, gapless, two-way byte connections for links. Each transport has
// its own file (unix.ts, tcp.ts), and test/nodes/link-contract.processes.long.test.ts checks them all against one contract.
//
// Invariants of every connection:
// - Bytes passed to `write` must stay unchanged until they have arrived or the connection is destroyed.
// - Incoming bytes are delivered once, in order.
// - `ended` is the last event, and comes once, after all received bytes. It never comes after `destroy`.
// - No event is emitted from within a call to the connection.
import type { NodeIdentity } from '../links/errors.ts'
import type { Credentials } from '../links/handshake.ts'
import type { Sink } from '../links/outgoing.ts'

/**
 * Why a connection ended.
 * - `refused`: the operating system reports that no process listens at the address.
 * - `absent`: the address does not exist or is unreachable now, which does not prove that the peer has ended.
 * - `closed`: the peer closed the connection, or its process ended.
 * - `error`: any other cause.
 */
export interface ConnectionEnd {
  readonly reason: 'refused' | 'absent' | 'closed' | 'error'
  readonly message: string
}

export interface ConnectionEvents {
  /** The connection is established and can be written to. Emitted only for dialed connections. */
  opened(): void
  /** Receives bytes, which are valid only during the call. */
  data(bytes: Uint8Array): void
  /** The connection has room again after a `write` that returned false. */
  drained(): void
  ended(end: ConnectionEnd): void
}

export interface Connection extends Sink {
  /** The receiver of this connection's events. The current owner of the connection sets it. */
  events: ConnectionEvents
  /** The peer's identity as verified by the transport, such as its certificate's names. Valid from `opened` on. */
  readonly credentials: Credentials
  /** Closes the connection at once, and discards unsent data. */
  destroy(): void
  /** Sends the remaining data, as far as the peer accepts it, and then closes the connection. */
  finish(): void
  /** Closes the connection at once, like `destroy`, but the peer can still read the data that was already sent. */
  part(): void
}

export interface Listener {
  /** The address that peers can dial: the requested one, with port 0 replaced by the assigned port. */
  readonly address: string
  close(): Promise<void>
}

export interface ListenLimits {
  /** The maximum number of concurrent connections. Further ones are closed at once. */
  readonly connections: number
  /** The maximum number of connections that are not authenticated yet. */
  readonly unknown: number
  /** The time in ms within which a connection must authenticate. */
  readonly handshake: number
}

export type Accept = (connection: Connection) => void
export type Refuse = (connection: Connection, why: string) => void

export interface Transport {
  /** The scheme of this transport's addresses, such as `unix` for `unix:/path/to/socket`. */
  readonly scheme: string
  /** True if the transport has a key of its own, so that its peers need not know `node.secret`. */
  readonly replacesSecret?: boolean
  /**
   * Listens at `address`, or rejects with an InvalidCall that explains what is wrong with it. `accept` must set the
   * connection's `events`. A connection that fails the transport's authentication goes to `refuse`, which may send the
   * reason and must close it. Without `refuse`, it is just closed.
   */
  listen(address: string, accept: Accept, limits: ListenLimits, refuse?: Refuse): Promise<Listener>
  /** Dials `address`. Throws InvalidCall if the address is malformed. */
  connect(address: string, events: ConnectionEvents): Connection
}

// ── through a broker ────────────────────────────────────────────────────────────────────────────────────────────

/** A transport, such as NATS, that also discovers the other nodes and authenticates them. */
export interface Carrier extends Transport {
  /** The address at which peers reach exactly this incarnation of this node. */
  readonly address: string
  events: CarrierEvents
  /** Discovers the other nodes that are reachable now. */
  find(): Promise<DiscoveredNodes>
  /** Announces to discovering nodes, from now on, that this node belongs to a cluster. */
  settle(): void
  /** Stops answering discovery requests, because this node was expelled. */
  withdraw(): void
  status(): CarrierStatus
  close(): Promise<void>
}

/** The state of a node's connection to its broker, for operators. `location` has no password. */
export interface CarrierStatus {
  readonly location: string
  readonly up: boolean
  readonly lastError: { readonly at: number; readonly message: string } | null
}

export interface DiscoveredNodes {
  readonly addresses: readonly string[]
  /** True if at least one of the discovered nodes belongs to a cluster. */
  readonly isFounded: boolean
  /** True if it is certain that no other node exists. No addresses is not proof, as a node may not have answered. */
  readonly isAlone: boolean
}

export interface CarrierEvents {
  /** Called when the carrier discovers a node that is not connected to this one. */
  found(address: string): void
  /** Reports that this node was cut off from the broker for `ms`, so that it could receive nothing from any node. */
  deaf(ms: number): void
}

/** The exports of a NodeTransport's module (core/peers/node-settings.ts). `waits` receives the reason for a delay. */
export interface CarrierModule {
  open(options: unknown, self: NodeIdentity, waits: (why: string) => void): Promise<Carrier>
}
