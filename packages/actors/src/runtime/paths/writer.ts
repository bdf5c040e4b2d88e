// The sending end of the route to one remote thread. Frames go through the hubs until `open`, then on a direct path.
// After `leave` they go through the hubs again, starting with the unacknowledged ones.
//
// Invariants:
// - Each frame sent on the path, or through the hubs in its place, has a sequence number (numbers.ts).
// - The hubs deliver a frame only after its predecessors have arrived by either route, so their frames never wait.
// - A barrier, which is a sequence number without a frame, goes through the hubs and keeps the path from overtaking
//   earlier traffic. Barriers are published to the hub before the ring is.
// - System frames may overtake user frames, but never the reverse. System frames are never refused.
import { HUB } from '../../core/peers/thread-ids.ts'
import { Backlog, copyFrame } from '../lanes/backlog.ts'
import { DOUBT_BIT, type RemotePath, BARRIER_BYTES, NUMBERED_BIT, SYSTEM_BIT } from '../lanes/remote-lanes.ts'
import { hasDeadline, makeDeadlineRelative } from '../codec/wire-frame.ts'
import type { SentTables } from '../codec/wire-tables.ts'
import type { Connection } from '../net/transport.ts'
import type { PathRing } from './ring.ts'
import { sinceSent, stampOf } from './delay.ts'
import { tableMessage } from './stream.ts'

/** The default way to reach remote threads: through this node's hub (its networking thread). */
export interface HubRoute {
  /** Posts the first `length` bytes of a buffer to the hub (the networking thread), regardless of backlog limits. */
  post(bytes: Uint8Array, length: number, system: boolean): void
  /**
   * Makes all posted frames visible to the networking thread. False while some still wait for room in the queue to it.
   */
  publish(): boolean
}
export interface PathWriterDeps {
  readonly hubs: HubRoute
  now(): number
  /**
   * True if writing to thread `to` is forbidden: its node is down, or this thread was declared lost. `fenced(HUB)`
   * tests the second case alone.
   */
  fenced(to: number): boolean
  /** Schedules a `flush` of a writer that has something to write. */
  touched(writer: PathWriter): void
}

/** Takes back a frame whose target node is down. A `doubtful` frame may have arrived; an `unsent` frame cannot have. */
export type ReturnFrame = (bytes: Uint8Array, words: Int32Array, how: 'doubtful' | 'unsent') => void

export class PathWriter implements RemotePath {
  readonly to: number
  readonly #deps: PathWriterDeps
  /** The last sequence numbers assigned to a user frame and to a system frame. */
  #userSequence = 0
  #systemSequence = 0
  #ring: PathRing | undefined
  #connection: Connection | undefined
  #sentTables: SentTables | undefined
  /** Definitions of the ids that the unwritten frames use. They are written to the connection before those frames. */
  #tableRecords: Uint8Array[] = []
  /** System frames for which the ring has no room. */
  readonly #waiting = new Backlog()
  /** Ring positions up to which frames have been written to the socket, and copied to the networking thread. */
  #written = 0
  #copiedToHubs = 0
  /** The number of frames that the peer has acknowledged on this connection. */
  #acknowledged = 0
  /**
   * True while writes to the direct connection are held back, because earlier frames for the networking thread still
   * wait for room in the queue to it.
   */
  #held = false
  /** The cached time for frame timestamps, which saves clock reads. Each flush clears it. */
  #now: number | undefined
  /** True while this writer is on the list of writers to flush. */
  touched = false

  constructor(to: number, deps: PathWriterDeps) {
    this.to = to
    this.#deps = deps
  }
  get isOpen(): boolean {
    return this.#ring !== undefined
  }
  /**
   * True if this thread was declared lost although it still runs. The networking thread may then be resending its
   * frames.
   */
  get #isLost(): boolean {
    return this.#deps.fenced(HUB)
  }
  /** True if frames wait for room in the connection's send buffer, or in the queue to the networking thread. */
  get stalled(): boolean {
    return this.#waiting.messages > 0 || this.#held
  }
  /** True if some frame is not acknowledged yet. `acknowledged` shows whether the peer makes progress. */
  get pending(): boolean {
    return this.#ring !== undefined && this.#ring.head !== this.#ring.tail
  }
  get acknowledged(): number {
    return this.#acknowledged
  }

  /** Sends all later frames over this direct connection. `ring` keeps them until acknowledged, and must be empty. */
  open(ring: PathRing, connection: Connection, sentTables: SentTables): void {
    this.#ring = ring
    this.#connection = connection
    this.#sentTables = sentTables
    this.#tableRecords = []
    this.#written = this.#copiedToHubs = ring.tail
    this.#acknowledged = 0
    this.#now = undefined
    this.barrier()
  }
  /**
   * Sends an ordering marker through the nodes' networking threads. The receiver holds back later frames on the direct
   * connection until it arrives, so they cannot overtake anything that this node's networking thread sent before it.
   */
  barrier(): void {
    if (this.#ring === undefined) return
    this.#copyToHubs('as well')
    this.#postBarrier(true)
    this.#postBarrier(false)
    this.#publishToHub()
  }
  /**
   * Closes the direct connection, and resends unacknowledged frames through the networking thread. Returns their
   * buffer.
   */
  leave(): PathRing | undefined {
    const ring = this.#ring
    if (ring === undefined) return undefined
    this.#connection!.destroy()
    this.#copyToHubs('for good')
    const waiting = this.#waiting
    while (waiting.messages > 0) {
      const { frontAt, frontLength } = waiting
      this.#deps.hubs.post(waiting.frontBytes.slice(frontAt, frontAt + frontLength), frontLength, true)
      waiting.shift()
    }
    // Publish before emptying the ring: if this thread is lost here, frames are sent twice rather than lost.
    this.#deps.hubs.publish()
    if (!this.#isLost) ring.empty()
    this.#ring = this.#connection = this.#sentTables = undefined
    return ring
  }

  /**
   * Closes the direct connection because the peer's node is down, and returns the freed ring. Frames not copied to the
   * networking thread go to `report` at once, as all frames for that node must be returned before its loss is handled.
   */
  giveUp(report: ReturnFrame): PathRing | undefined {
    const ring = this.#ring
    if (ring === undefined) return undefined
    this.#connection!.destroy()
    const back: Parameters<ReturnFrame>[] = []
    this.#forEachUncopied((copy, length, isWritten) => {
      const words = new Int32Array(copy.buffer)
      const now = this.#deps.now()
      makeDeadlineRelative(words, 0, sinceSent(words.at(-1)!, now) - now) // Convert the deadline back to the local clock.
      words[0] = length - 8
      back.push([copy, words, isWritten ? 'doubtful' : 'unsent'])
    })
    const waiting = this.#waiting
    for (; waiting.messages > 0; waiting.shift()) {
      const { frontAt, frontLength } = waiting
      const copy = waiting.frontBytes.slice(frontAt, frontAt + frontLength)
      const words = new Int32Array(copy.buffer)
      words[0] = frontLength - 4
      back.push([copy, words, 'unsent'])
    }
    ring.empty()
    this.#ring = this.#connection = this.#sentTables = undefined
    // Report last, because the callback may send to that thread again.
    for (const returned of back) report(...returned)
    return ring
  }

  /** Closes the connection because this thread ends. The networking thread then resends the unacknowledged frames. */
  disconnect(): void {
    this.#connection?.part()
  }

  // ── frames ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** True if a user frame of `length` bytes can be sent now. */
  takes(length: number): boolean {
    return this.#waiting.messages === 0 && (this.isLarge(length) || this.#ring!.fits(length + 4))
  }
  /** True if a frame is too large for the direct connection's buffer, and must go through the networking thread. */
  isLarge(length: number): boolean {
    return length + 4 > this.#ring!.maxFrameBytes
  }
  /** Sends the frame at the start of a scratch buffer. `length` includes its trailer word. */
  send(words: Int32Array, bytes: Uint8Array, length: number, system: boolean): void {
    const waits = system && this.#waiting.messages > 0
    if (waits || !this.#write(words, bytes, 0, length, system)) this.#waiting.push(words, bytes, length)
    if (!this.touched) this.#deps.touched(this)
  }

  #write(words: Int32Array, bytes: Uint8Array, from: number, length: number, system: boolean): boolean {
    if (this.isLarge(length)) {
      this.#sendThroughHubs(bytes.slice(from, from + length), length, system)
      return true
    }
    const ring = this.#ring!
    const at = ring.reserve(length + 4)
    if (at < 0) return false
    copyFrame(words, bytes, from, ring.words, ring.bytes, at, length - 4)
    this.#writeTrailer(ring.words, at >> 2, length + 4, system)
    const records = this.#sentTables!.recordsFor(ring.words, at >> 2)
    if (records.length > 0) this.#tableRecords.push(...records)
    return true
  }
  /** Writes a frame's two trailer words: sequence number and flags. `length` includes both. */
  #writeTrailer(words: Int32Array, base: number, length: number, system: boolean): void {
    const last = base + (length >> 2) - 1
    words[base] = length
    words[last - 1] = system
      ? (this.#systemSequence = (this.#systemSequence + 1) | 0)
      : (this.#userSequence = (this.#userSequence + 1) | 0)
    const isTimed = length !== BARRIER_BYTES && hasDeadline(words, base)
    // Only a frame with a deadline needs a fresh timestamp. The receiver calibrates by the fastest frame (delay.ts).
    if (isTimed || this.#now === undefined) this.#now = this.#deps.now()
    words[last] = this.to | NUMBERED_BIT | (system ? SYSTEM_BIT : 0) | stampOf(this.#now)
    if (isTimed) makeDeadlineRelative(words, base, this.#now)
  }

  // ── through the hubs ──────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Sends through the networking thread a copy of each unacknowledged frame not copied yet. A copy is flagged as
   * doubtful if its original was or will be written to the socket: if the copy comes back, the frame may have arrived.
   */
  #copyToHubs(how: 'as well' | 'for good'): void {
    this.#forEachUncopied((copy, length, isWritten) => {
      const words = new Int32Array(copy.buffer)
      const last = (length >> 2) - 1
      makeDeadlineRelative(words, 0, sinceSent(words[last]!, this.#deps.now()))
      if (isWritten || how === 'as well') words[last]! |= DOUBT_BIT
      this.#deps.hubs.post(copy, length, (words[last]! & SYSTEM_BIT) !== 0)
    })
  }
  #forEachUncopied(take: (copy: Uint8Array<ArrayBuffer>, length: number, isWritten: boolean) => void): void {
    const ring = this.#ring!
    if (((this.#copiedToHubs - ring.head) | 0) < 0) this.#copiedToHubs = ring.head
    for (; this.#copiedToHubs !== ring.tail; this.#copiedToHubs = ring.after(this.#copiedToHubs)) {
      const at = ring.at(this.#copiedToHubs)
      const length = ring.words[at >> 2]!
      take(copyOf(ring.bytes, at, length), length, ((this.#copiedToHubs - this.#written) | 0) < 0)
    }
  }
  #postBarrier(system: boolean): void {
    const words = new Int32Array(BARRIER_BYTES >> 2)
    this.#writeTrailer(words, 0, BARRIER_BYTES, system)
    this.#deps.hubs.post(new Uint8Array(words.buffer), BARRIER_BYTES, system)
  }
  /**
   * Sends a frame that is too large for the direct connection through the networking thread, after all earlier frames.
   */
  #sendThroughHubs(frame: Uint8Array, length: number, system: boolean): void {
    this.#copyToHubs('as well')
    const copy = new Uint8Array(length + 4)
    copy.set(frame)
    this.#writeTrailer(new Int32Array(copy.buffer), 0, length + 4, system)
    this.#deps.hubs.post(copy, length + 4, system)
    if (system) this.#postBarrier(false)
    this.#publishToHub()
  }
  #publishToHub(): void {
    this.#held = !this.#deps.hubs.publish()
    if (!this.touched) this.#deps.touched(this)
  }

  // ── on the path ───────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Writes the pending frames to the connection. Returns false if the queue to the networking thread must drain first.
   */
  flush(): boolean {
    const ring = this.#ring
    if (ring === undefined) return true
    this.#pump()
    this.#now = undefined
    if (this.#held && (this.#held = !this.#deps.hubs.publish())) return false
    if (this.#written === ring.tail) return true
    ring.publish()
    if (this.#deps.fenced(this.to)) return true
    const connection = this.#connection!
    if (this.#tableRecords.length > 0)
      for (const record of this.#tableRecords.splice(0)) connection.write(tableMessage(record))
    for (const bytes of ring.from(this.#written)) connection.write(bytes)
    this.#written = ring.tail
    return true
  }
  #pump(): void {
    const waiting = this.#waiting
    while (waiting.messages > 0) {
      const { frontWords, frontBytes, frontAt, frontLength } = waiting
      if (!this.#write(frontWords, frontBytes, frontAt, frontLength, true)) return
      waiting.shift()
    }
  }
  /** Handles the peer's count of frames consumed on this connection. Returns false if the count is impossible. */
  acknowledge(count: number): boolean {
    if (this.#isLost) return true
    const ring = this.#ring!
    let { head } = ring
    if (((count - this.#acknowledged) | 0) < 0) return false
    for (let left = (count - this.#acknowledged) | 0; left > 0; left--) {
      if (head === this.#written) return false
      head = ring.after(head)
    }
    this.#acknowledged = count
    ring.release(head)
    if (!this.touched) this.#deps.touched(this)
    return true
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    this.#sentTables?.forgetThreads(threads)
  }
}

function copyOf(bytes: Uint8Array, at: number, length: number): Uint8Array<ArrayBuffer> {
  const copy = new Uint8Array(length)
  copy.set(bytes.subarray(at, at + length))
  return copy
}
