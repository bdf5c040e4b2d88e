// A link is the session with one incarnation of a node, together with its current connection.
//
// Invariants:
// - Records survive a change of connection. `end` closes both the session and the connection.
// - A protocol violation by the peer closes the connection with LinkFailed. The owner decides whether to give up the
//   peer.
// - Received data is acknowledged within ACK_DELAY_MS, or with the next heartbeat if that comes first.
import { messageOf } from '../../core/errors.ts'
import { LinkFailed, nodeId, type NodeId } from '../links/errors.ts'
import { MAX_PAYLOAD_BYTES } from '../links/segment.ts'
import type { LinkPeer } from '../links/handshake.ts'
import type { LinkChoice } from '../links/choice.ts'
import type { TakeBack, TakeRecord } from '../links/outgoing.ts'
import { LinkSession, type SessionLimits } from '../links/session.ts'
import type { PendingConnection } from './pending-connection.ts'
import type { Connection, ConnectionEnd, ConnectionEvents } from './transport.ts'

/** The events of a link. They are called from the event loop, and from no call to the link but `fail`. */
export interface LinkEvents {
  /** The link has a new connection. Called before any record from that connection. */
  attached(link: Link): void
  /** The link has lost its connection. LinkFailed means that the peer or one of the handlers below was at fault. */
  detached(link: Link, why: ConnectionEnd | LinkFailed): void
  /**
   * Receives a record at [start, end) of `bytes`, valid only during the call. `start` is a multiple of 8, and `bytes`
   * has offset 0. An exception closes the connection, and the record is not delivered again.
   */
  record(link: Link, kind: number, bytes: Uint8Array, start: number, end: number): void
  /** Receives a heartbeat. The bytes are valid only during the call. */
  beat(link: Link, bytes: Uint8Array, start: number, end: number): void
  /** The link was full and has room again. */
  room(link: Link): void
}

/** Received data is acknowledged after this many ms, unless other traffic has carried the acknowledgement. */
const ACK_DELAY_MS = 20
/** A socket read above this size is more than a heartbeat, so the link counts as in use and keeps its buffers. */
const IN_USE_BYTES = 4096
/** The record kind for a heartbeat that exceeds the datagram size, as in a very large cluster, and goes as a record. */
const LONG_BEAT = 255

export class Link {
  readonly peer: LinkPeer
  readonly id: NodeId
  /** Picks one of several concurrent connections to the peer. Undefined if the peer, having the lower id, picks. */
  readonly choice: LinkChoice<PendingConnection> | undefined
  readonly #session: LinkSession
  readonly #events: LinkEvents
  readonly #connectionEvents: ConnectionEvents
  readonly #after: (ms: number, action: () => void) => () => void
  #current: PendingConnection | undefined
  #generation = 0
  #cancelTimer: (() => void) | undefined
  #busy = false
  #givenUp = false

  constructor(
    peer: LinkPeer,
    events: LinkEvents,
    limits: SessionLimits,
    after: (ms: number, action: () => void) => () => void,
    choice: LinkChoice<PendingConnection> | undefined,
  ) {
    this.peer = peer
    this.id = nodeId(peer)
    this.choice = choice
    this.#events = events
    this.#after = after
    this.#connectionEvents = {
      opened: () => {},
      data: bytes => this.#data(bytes),
      drained: () => this.#session.drained(),
      ended: end => this.fail(end),
    }
    const beat = (bytes: Uint8Array, start: number, end: number) => events.beat(this, bytes, start, end)
    const record: TakeRecord = (kind, bytes, start, end) =>
      kind === LONG_BEAT ? beat(bytes, start, end) : events.record(this, kind, bytes, start, end)
    this.#session = new LinkSession({ record, beat, room: () => events.room(this) }, limits)
  }

  /** Queues a copy of a record until the next `flush`. `kind` is 0 to 254. */
  send(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#busy = true
    this.#session.send(kind, bytes, start, end)
  }
  /**
   * Queues data like `send`, but may merge consecutive calls, 8-aligned, into one record. So each part must encode its
   * own length.
   */
  join(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#busy = true
    this.#session.join(kind, bytes, start, end)
  }
  /**
   * Sends a heartbeat as a datagram, as soon as the connection has room. Only the newest is kept. A heartbeat of more
   * than 65,528 bytes is queued behind the waiting records.
   */
  beat(bytes: Uint8Array): void {
    if (bytes.length > MAX_PAYLOAD_BYTES) this.#session.send(LONG_BEAT, bytes)
    else this.#session.beat(bytes)
    this.#session.flush()
  }
  /** Writes queued records, as far as the connection and the send window allow. */
  flush(): void {
    this.#session.flush()
  }
  /** The queued or sent bytes that the peer has not acknowledged. */
  get pending(): number {
    return this.#session.pending
  }
  /** True if too many bytes are pending. Sends still succeed, and the `room` event signals when to resume. */
  get full(): boolean {
    return this.#session.full
  }
  get attached(): boolean {
    return this.#session.attached
  }
  /** True once this node has given up on the peer for good, so that the link never reconnects. */
  get over(): boolean {
    return this.#givenUp
  }
  /** The number of the last segment received, from which a new connection resumes. */
  get received(): number {
    return this.#session.received
  }
  /** The serial number that both nodes agreed on for the current connection, or 0 if there is no connection. */
  get generation(): number {
    return this.attached ? this.#generation : 0
  }

  /** Destroys the current connection but keeps the session. `detached` is not called. */
  cut(): void {
    this.#disconnect(connection => connection.destroy())
  }
  /** Like `cut`, but calls `detached`. */
  fail(why: ConnectionEnd | LinkFailed): void {
    this.cut()
    this.#events.detached(this, why)
  }
  /**
   * Gives up the peer, so that this incarnation is never connected again. Data already written, such as the reason,
   * still arrives.
   */
  end(): void {
    this.#givenUp = true
    this.#session.end()
    this.#disconnect(connection => connection.part())
  }
  #disconnect(end: (connection: Connection) => void): void {
    const current = this.#current
    if (current === undefined) return
    this.#leave()
    end(current.connection)
    this.choice?.ended(current)
  }
  /** Passes to `take`, in order, every record that the peer may not have received, and forgets it. Only after `end`. */
  reclaim(take: TakeBack): void {
    this.#session.takeBackUnconfirmed(take)
  }

  /**
   * Attaches a connection, and resumes after the peer's segment `received`. Throws LinkFailed if that is impossible.
   */
  adopt(pending: PendingConnection, generation: number, received: number): void {
    this.#session.attach(pending.connection, received)
    this.#current = pending
    this.#generation = generation
    pending.adopted(this.#connectionEvents)
    this.#events.attached(this)
    this.#session.flush()
  }
  /** Releases buffer memory, unless the link was used since the last call. */
  shrinkIfIdle(): void {
    if (!this.#busy) this.#session.shrink()
    this.#busy = false
  }

  #data(bytes: Uint8Array): void {
    const current = this.#current
    this.#busy ||= bytes.length > IN_USE_BYTES
    try {
      this.#session.receive(bytes)
    } catch (error) {
      // A handler may have closed the connection before it threw.
      if (this.#current === current) this.fail(error instanceof LinkFailed ? error : refused(this.id, error))
      return
    }
    if (this.#session.owesAck) this.#cancelTimer ??= this.#after(ACK_DELAY_MS, () => this.#acknowledge())
  }
  #acknowledge(): void {
    this.#cancelTimer = undefined
    if (this.#session.owesAck) this.#session.acknowledge()
  }
  #leave(): void {
    this.#current = undefined
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    this.#session.detach()
  }
}

function refused(id: NodeId, cause: unknown): LinkFailed {
  return new LinkFailed('refused', `what node ${id} sent could not be handled: ${messageOf(cause)}`, cause)
}
