// What carries a link's bytes: two-way connections, in order and without gaps for as long as they stand. One file a
// kind (unix.ts, tcp.ts); test/nodes/link-contract.ts holds them all to the same promises.
//
// Invariants of every connection: the bytes given to `write` may be read until they have arrived or the connection is
// destroyed, and are not changed until then; bytes from the other side are given once, in order; `ended` comes once, as
// the last of all events, after all bytes that came before the end, and not at all after `destroy`. No event comes
// within a call.
import type { NodeIdentity } from '../../core/links/errors.ts'
import type { Credentials } from '../../core/links/handshake.ts'
import type { Sink } from '../../core/links/outgoing.ts'

/**
 * Why a connection ended. `refused`: the operating system says that nobody listens there. `absent`: there is no such
 * address, or nobody can be reached there now; that proves no end. `closed`: the other side closed it, or its process
 * ended. `error`: anything else.
 */
export interface ConnectionEnd {
  readonly reason: 'refused' | 'absent' | 'closed' | 'error'
  readonly message: string
}

export interface ConnectionEvents {
  /** It stands: bytes may be written. Of connections that were dialed only. */
  opened(): void
  /** Valid during the call only. */
  data(bytes: Uint8Array): void
  /** After a `write` that was false: there is room again. */
  drained(): void
  ended(end: ConnectionEnd): void
}

export interface Connection extends Sink {
  /** Who is told; whoever owns a connection sets it. */
  events: ConnectionEvents
  /** What is known of the other side by the way it came; from `opened` on. */
  readonly credentials: Credentials
  /** Ends it at once. */
  destroy(): void
  /** Sends what has been written, as far as the other side takes it, and ends. */
  finish(): void
  /** Ends it at once, as `destroy` does, but what has gone out already can still be read by the other side. */
  part(): void
}

export interface Listener {
  /** Where others can connect to: that which was asked for, with the port that was given for port 0. */
  readonly address: string
  close(): Promise<void>
}

export interface ListenLimits {
  /** Connections at a time; more are closed at once. */
  readonly connections: number
  /** Of these, such as have not yet said who they are. */
  readonly unknown: number
  /** ms for that. */
  readonly handshake: number
}

export type Accept = (connection: Connection) => void
export type Refuse = (connection: Connection, why: string) => void

export interface Transport {
  /** What its addresses begin with: `unix` for `unix:/path/to/socket`. */
  readonly scheme: string
  /**
   * Rejects with an InvalidCall that says what is wrong with the address. `accept` sets `events`. Whoever has no
   * business here by the way it came goes to `refuse`, which may tell it why, and ends it; by default it just ends.
   */
  listen(address: string, accept: Accept, limits: ListenLimits, refuse?: Refuse): Promise<Listener>
  /** Throws an InvalidCall where the address makes no sense. */
  connect(address: string, events: ConnectionEvents): Connection
}

// ── over a server ───────────────────────────────────────────────────────────────────────────────────────────────

/** A transport that finds the other nodes by itself, and lets in only those who may come. */
export interface Carrier extends Transport {
  /** Where others can connect to this life of this node, and to no other. */
  readonly address: string
  events: CarrierEvents
  /** Who else is there now. */
  find(): Promise<Found>
  /** This node is in a cluster now, which those who look for one are told. */
  settle(): void
  /** This node was expelled: those who look for a cluster get no answer from it. */
  withdraw(): void
  close(): Promise<void>
}

export interface Found {
  readonly addresses: readonly string[]
  /** One of them at least is in a cluster. */
  readonly isFounded: boolean
  /** It is certain that nobody else is there: some who are may not have answered. */
  readonly isAlone: boolean
}

export interface CarrierEvents {
  /** Somebody is there who is not connected with this node. */
  found(address: string): void
  /** For so many ms this node could hear nobody at all. */
  deaf(ms: number): void
}

/** What the module of a NodeTransport (core/peers/node-settings.ts) exports. `waits` is told why it takes longer. */
export interface CarrierModule {
  open(options: unknown, self: NodeIdentity, waits: (why: string) => void): Promise<Carrier>
}
