// One link: the session with one life of a node, and the connection that it has at present.
//
// Invariants: records survive connections, `end` ends both. Whatever a peer does wrong ends the connection, with a
// LinkFailed; whether the peer is given up is decided by who owns the link. What is received is acknowledged within
// ACKNOWLEDGE ms, or with the next beat if there is one before.
import { LinkFailed, nodeId, type NodeId } from '../../core/links/errors.ts'
import { MOST_PAYLOAD } from '../../core/links/segment.ts'
import type { Peer } from '../../core/links/handshake.ts'
import type { LinkChoice } from '../../core/links/choice.ts'
import type { TakeBack, TakeRecord } from '../../core/links/outgoing.ts'
import { LinkSession, type SessionLimits } from '../../core/links/session.ts'
import type { Greeting } from './greeting.ts'
import type { Connection, ConnectionEnd, ConnectionEvents } from './transport.ts'

/** What becomes of a link; called from the event loop, never from within a call to the link. */
export interface LinkEvents {
  /** It has a connection: the first one, or another in place of the one before; before any record of it. */
  attached(link: Link): void
  /** It has none any more. A LinkFailed: of the peer's fault, or of one of the handlers below. */
  detached(link: Link, why: ConnectionEnd | LinkFailed): void
  /**
   * Takes a record; `bytes` from `start`, a multiple of 8, to `end`, of a buffer with offset 0, valid during the call
   * only. What is thrown ends the connection; the record does not come again.
   */
  record(link: Link, kind: number, bytes: Uint8Array, start: number, end: number): void
  /** Takes a beat; valid during the call only. */
  beat(link: Link, bytes: Uint8Array, start: number, end: number): void
  /** It was full, and has room again. */
  room(link: Link): void
}

/** ms after which the peer is told what was received, if nothing else has been said. */
const ACKNOWLEDGE = 20
/** Bytes at once that no beat has: the link is in use. */
const MUCH = 4096
/** The kind of a record that is a beat, too long for a datagram: as the votes of a very large cluster are. */
const LONG_BEAT = 255

export class Link {
  readonly peer: Peer
  readonly id: NodeId
  /** Who decides which connection is used; undefined where the peer does. */
  readonly choice: LinkChoice<Greeting> | undefined
  readonly #session: LinkSession
  readonly #events: LinkEvents
  readonly #own: ConnectionEvents
  readonly #after: (ms: number, action: () => void) => () => void
  #current: Greeting | undefined
  #generation = 0
  #stopClock: (() => void) | undefined
  #busy = false
  #over = false

  constructor(
    peer: Peer,
    events: LinkEvents,
    limits: SessionLimits,
    after: (ms: number, action: () => void) => () => void,
    choice: LinkChoice<Greeting> | undefined,
  ) {
    this.peer = peer
    this.id = nodeId(peer)
    this.choice = choice
    this.#events = events
    this.#after = after
    this.#own = {
      opened: () => {},
      data: bytes => this.#data(bytes),
      drained: () => this.#session.drained(),
      ended: end => this.#fail(end),
    }
    const beat = (bytes: Uint8Array, start: number, end: number) => events.beat(this, bytes, start, end)
    const record: TakeRecord = (kind, bytes, start, end) =>
      kind === LONG_BEAT ? beat(bytes, start, end) : events.record(this, kind, bytes, start, end)
    this.#session = new LinkSession({ record, beat, room: () => events.room(this) }, limits)
  }

  /** Accepts a record, which is copied. Nothing leaves before `flush`. Kinds are 0 to 254. */
  send(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#busy = true
    this.#session.send(kind, bytes, start, end)
  }
  /** The same, but what is joined may arrive as one record, each part 8-aligned in it: parts tell their own lengths. */
  join(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#busy = true
    this.#session.join(kind, bytes, start, end)
  }
  /**
   * Sends a datagram at once, or as soon as the connection has room; the newest only. One of more than 65,528 bytes goes
   * behind the records that wait.
   */
  beat(bytes: Uint8Array): void {
    if (bytes.length > MOST_PAYLOAD) this.#session.send(LONG_BEAT, bytes)
    else this.#session.beat(bytes)
    this.#session.flush()
  }
  /** Writes what was accepted, as far as the connection and the window take it. */
  flush(): void {
    this.#session.flush()
  }
  /** Bytes accepted and not acknowledged by the peer. */
  get pending(): number {
    return this.#session.pending
  }
  /** Whether too much is pending; nothing is refused, and `room` tells when to go on. */
  get full(): boolean {
    return this.#session.full
  }
  get attached(): boolean {
    return this.#session.attached
  }
  /** Whether the peer was given up. */
  get over(): boolean {
    return this.#over
  }
  /** Number of the last segment received; for whoever makes connections. */
  get received(): number {
    return this.#session.received
  }
  /** Of the connection that it has; 0 without one. */
  get generation(): number {
    return this.attached ? this.#generation : 0
  }

  /** Gives up the present connection, and nothing else; `detached` is not called. */
  cut(): void {
    this.#part(connection => connection.destroy())
  }
  /**
   * The peer is given up: no connection to this life of it is made again. What it was told last, as why that is, still
   * arrives.
   */
  end(): void {
    this.#over = true
    this.#session.end()
    this.#part(connection => connection.part())
  }
  #part(end: (connection: Connection) => void): void {
    const current = this.#current
    if (current === undefined) return
    this.#leave()
    end(current.connection)
    this.choice?.ended(current)
  }
  /** Hands out, in order, every record that the peer may not have received, and forgets them. After `end` only. */
  forsake(take: TakeBack): void {
    this.#session.forsake(take)
  }

  /**
   * Takes a connection over, to a peer that has received all up to `received`. Throws a LinkFailed if that cannot be.
   */
  adopt(greeting: Greeting, generation: number, received: number): void {
    this.#session.attach(greeting.connection, received)
    this.#current = greeting
    this.#generation = generation
    greeting.adopted(this.#own)
    this.#events.attached(this)
    this.#session.flush()
  }
  /** Gives back memory, unless the link was used since the last call. */
  rest(): void {
    if (!this.#busy) this.#session.shrink()
    this.#busy = false
  }

  #data(bytes: Uint8Array): void {
    const current = this.#current
    this.#busy ||= bytes.length > MUCH
    try {
      this.#session.receive(bytes)
    } catch (error) {
      // a handler may have ended the connection before it threw
      if (this.#current === current) this.#fail(error instanceof LinkFailed ? error : refused(this.id, error))
      return
    }
    if (this.#session.owes) this.#stopClock ??= this.#after(ACKNOWLEDGE, () => this.#acknowledge())
  }
  #acknowledge(): void {
    this.#stopClock = undefined
    if (this.#session.owes) this.#session.acknowledge()
  }
  #fail(why: ConnectionEnd | LinkFailed): void {
    this.cut()
    this.#events.detached(this, why)
  }
  #leave(): void {
    this.#current = undefined
    this.#stopClock?.()
    this.#stopClock = undefined
    this.#session.detach()
  }
}

function refused(id: NodeId, cause: unknown): LinkFailed {
  return new LinkFailed(
    'refused',
    `what node ${id} sent could not be handled: ${cause instanceof Error ? cause.message : String(cause)}`,
    cause,
  )
}
