// One direction of a simulated link between two hubs. It delivers records after delays that the seed chooses.
//
// Invariants, as for a real link:
// - A record arrives once, and in order.
// - An unacknowledged record is retained, and is returned when the link is abandoned, even if it has arrived.
// - While a direction is cut, it delivers neither records nor acknowledgements. They arrive after it is mended.
// - A side that has abandoned its peer accepts nothing more from it.
import type { HubLink } from '../../runtime/hub/hub.ts'
import type { NodeId } from '../../runtime/links/errors.ts'
import { RELEASE } from '../../core/peers/release.ts'
import type { TakeBack } from '../../runtime/links/outgoing.ts'
import type { Stepper } from './scheduler.ts'
import type { SimHub } from './hub.ts'

interface SentRecord {
  readonly kind: number
  /** The record's parts, concatenated at 8-byte boundaries. */
  readonly bytes: Uint8Array
  at: number
}

export interface LinkLimits {
  /** The longest delay of a record (a batch of messages) between two simulated nodes, in ms. */
  readonly latency: number
  /** The number of unacknowledged bytes above which the sender must wait. */
  readonly room: number
}

// The codes that identify each kind of simulation step in the trace hash.
const RECORD = 9
const ACKNOWLEDGED = 10

export class SimLink implements HubLink, Stepper {
  /** The id of the node at the other end. */
  readonly id: NodeId
  readonly peer = { release: RELEASE.number }
  readonly #hub: SimHub
  readonly #limits: LinkLimits
  #other!: SimLink
  /** The unacknowledged records, in order. The first `#arrived` of them have been delivered. */
  readonly #sent: SentRecord[] = []
  #arrived = 0
  /** The time at which the acknowledgement of each delivered record arrives. */
  readonly #acknowledged: number[] = []
  /** The last record (batch of messages) sent on this link, while more parts may be appended to it. */
  #open: SentRecord | undefined
  #last = 0
  /** The number of unacknowledged bytes. */
  pending = 0
  full = false
  /** True while this direction of the link delivers nothing. */
  isCut = false
  /** True once this side has abandoned its peer. */
  over = false

  constructor(hub: SimHub, id: NodeId, limits: LinkLimits) {
    this.#hub = hub
    this.id = id
    this.#limits = limits
  }
  /** Creates both ends of a simulated connection between two nodes' hubs (their networking threads). */
  static pair(one: SimHub, two: SimHub, limits: LinkLimits): [SimLink, SimLink] {
    const local = new SimLink(one, two.world.node!.id as NodeId, limits)
    const remote = new SimLink(two, one.world.node!.id as NodeId, limits)
    local.#other = remote
    remote.#other = local
    return [local, remote]
  }

  // ── as a link ─────────────────────────────────────────────────────────────────────────────────────────────────

  send(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.#open = undefined
    this.#add(kind, bytes.slice(start, end))
  }
  join(kind: number, bytes: Uint8Array, start = 0, end = bytes.length): void {
    const open = this.#open
    if (open?.kind !== kind || this.#hub.world.random.below(2) === 0) {
      this.#open = this.#add(kind, bytes.slice(start, end))
      return
    }
    const at = (open.bytes.length + 7) & ~7
    const joined = new Uint8Array(at + end - start)
    joined.set(open.bytes)
    joined.set(bytes.subarray(start, end), at)
    this.#sent.pop()
    this.pending -= open.bytes.length
    this.#open = this.#add(kind, joined, open.at)
  }
  #add(kind: number, bytes: Uint8Array, at = this.#arrivalTime()): SentRecord {
    const sent = { kind, bytes, at: Math.max(at, this.#last) }
    this.#last = sent.at
    this.#sent.push(sent)
    this.pending += bytes.length
    if (this.pending > this.#limits.room) this.full = true
    return sent
  }
  #arrivalTime(): number {
    const { now, random } = this.#hub.world
    return now + random.delay(this.#limits.latency)
  }
  flush(): void {
    this.#open = undefined
  }
  reclaim(take: TakeBack): void {
    this.over = true
    // Report the first half of the undelivered records as already written to the socket.
    const written = (this.#arrived + this.#sent.length) >> 1
    for (const [at, { kind, bytes }] of this.#sent.splice(0).entries()) take(kind, bytes, 0, bytes.length, at < written)
    this.#arrived = this.#acknowledged.length = 0
  }

  // ── as a stepper ──────────────────────────────────────────────────────────────────────────────────────────────

  get next(): number {
    if (this.over) return Infinity
    return Math.min(this.#nextArrival, this.#nextAck)
  }
  get #nextArrival(): number {
    return this.isCut || !this.#other.isReceiving ? Infinity : (this.#sent[this.#arrived]?.at ?? Infinity)
  }
  get #nextAck(): number {
    return this.#other.isCut || this.#hub.killed ? Infinity : (this.#acknowledged[0] ?? Infinity)
  }
  /** True if this side accepts records from its peer. */
  get isReceiving(): boolean {
    return !this.over && !this.#hub.killed
  }

  step(): void {
    const { random, now, trace, threads } = this.#hub.world
    const arrives = this.#nextArrival <= now
    if (arrives && (this.#nextAck > now || random.below(2) === 0)) {
      trace.step(RECORD, threads.length, now)
      this.#arrive()
    } else {
      trace.step(ACKNOWLEDGED, threads.length, now)
      this.#acknowledge()
    }
  }
  #arrive(): void {
    const { kind, bytes } = this.#sent[this.#arrived++]!
    this.#open = undefined
    const last = this.#acknowledged.at(-1) ?? 0
    this.#acknowledged.push(Math.max(last, this.#arrivalTime() + this.#limits.latency * this.#hub.world.random.unit()))
    const { hub } = this.#other.#hub
    // Copied, because the receiving node rewrites the ids in these bytes to its own numbering, in place.
    const copy = bytes.slice()
    try {
      hub.record(this.#other, kind, copy, 0, copy.length)
      hub.flush()
    } catch (error) {
      this.#hub.world.scheduler.fail(error)
    }
  }
  #acknowledge(): void {
    this.#acknowledged.shift()
    this.#arrived--
    this.pending -= this.#sent.shift()!.bytes.length
    if (!this.full || this.pending > this.#limits.room / 2) return
    this.full = false
    const { hub } = this.#hub
    hub.room(this)
    hub.flush()
  }

  // ── faults ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Ends a simulated network outage on this link. The data in transit arrives after a delay. */
  mend(): void {
    this.isCut = false
    const at = this.#arrivalTime()
    for (const sent of this.#sent) sent.at = Math.max(sent.at, at)
    this.#last = Math.max(this.#last, at)
  }
  /** Simulates the death of the sending process: only a random prefix of the records in transit arrives. */
  breakOff(): void {
    const left = this.#sent.length - this.#arrived
    this.#sent.length = this.#arrived + this.#hub.world.random.below(left + 1)
  }
}
