// One thread's end of the way to a thread of another node, where that has a road of its own beside the one by the hubs.
//
//   by the hubs ─ open ─▶ by the path ─ leave ─▶ by the hubs: what was not acknowledged goes again, ahead of the rest
// Invariants:
// - What goes by the path, and what the hubs bring in its stead, has a number (numbers.ts). The hubs bring nothing ahead
//   of what was sent before it, but for what has arrived by the path: so nobody has to hold anything there.
// - What the path must not overtake is behind a mark by the hubs: a number without a frame. The hub is shown the marks
//   first, and then the ring.
// - System frames may go ahead of user frames, and never the other way round. System frames are never refused.
import { HUB } from '../../core/peers/places.ts'
import { Backlog, copyFrame } from '../lanes/backlog.ts'
import { DOUBT_BIT, type FarPath, MARK, NUMBERED_BIT, SYSTEM_BIT } from '../lanes/far-lanes.ts'
import { hasDeadline, leave } from '../codec/wire-frame.ts'
import type { ToldTables } from '../codec/wire-tables.ts'
import type { Connection } from '../net/transport.ts'
import type { PathRing } from './ring.ts'
import { sinceSent, stampOf } from './delay.ts'
import { tableMessage } from './stream.ts'

/** The road by the hubs. */
export interface HubRoad {
  /** Sends the first `length` bytes of a scratch buffer, whatever waits there. */
  post(bytes: Uint8Array, length: number, system: boolean): void
  /** Shows the hub all that was posted; false while some of it waits for room. */
  publish(): boolean
}
export interface WriterParts {
  readonly hubs: HubRoad
  now(): number
  /**
   * Whether nothing may be written to a thread: this one was declared lost, which holds for the hub, too; or the other
   * one's node is down.
   */
  fenced(to: number): boolean
  /** Something is to be written: `flush` is called soon. */
  touched(writer: PathWriter): void
}

/** Takes a frame that comes back: it may have arrived, or cannot have. */
export type GivenBack = (bytes: Uint8Array, words: Int32Array, how: 'doubtful' | 'unsent') => void

export class PathWriter implements FarPath {
  readonly to: number
  readonly #parts: WriterParts
  /** Of the last frames that had one. */
  #user = 0
  #system = 0
  #ring: PathRing | undefined
  #connection: Connection | undefined
  #told: ToldTables | undefined
  /** What the other side has to be told ahead of the frames that are not written yet. */
  #news: Uint8Array[] = []
  /** System frames for which the ring has no room. */
  readonly #waiting = new Backlog()
  /** Positions in the ring: all before has been given to the connection, or to the hubs. */
  #written = 0
  #given = 0
  /** How many frames the other side has acknowledged on this connection. */
  #acknowledged = 0
  /** The hub has not been shown all that is to come ahead of the ring. */
  #held = false
  /** What the clock said last, if it was read since the last flush. */
  #now: number | undefined
  /** Whether it is on the list of those that are to be flushed. */
  touched = false

  constructor(to: number, parts: WriterParts) {
    this.to = to
    this.#parts = parts
  }
  get isOpen(): boolean {
    return this.#ring !== undefined
  }
  /** This thread was declared lost, though it runs: its hub may be reading the ring. */
  get #isLost(): boolean {
    return this.#parts.fenced(HUB)
  }
  /** Whether something waits for room, here or on its way to the hub. */
  get stalled(): boolean {
    return this.#waiting.messages > 0 || this.#held
  }
  /**
   * Whether something has not been acknowledged; and how much has been, so that it shows whether the other side goes
   * on.
   */
  get pending(): boolean {
    return this.#ring !== undefined && this.#ring.head !== this.#ring.tail
  }
  get acknowledged(): number {
    return this.#acknowledged
  }

  /** From the next frame on it goes by the path. The ring is empty. */
  open(ring: PathRing, connection: Connection, told: ToldTables): void {
    this.#ring = ring
    this.#connection = connection
    this.#told = told
    this.#news = []
    this.#written = this.#given = ring.tail
    this.#acknowledged = 0
    this.#now = undefined
    this.mark()
  }
  /**
   * What is sent from now on comes behind all that this process's hub has said before it reads the next frame of this
   * thread.
   */
  mark(): void {
    if (this.#ring === undefined) return
    this.#giveToHubs('as well')
    this.#mark(true)
    this.#mark(false)
    this.#show()
  }
  /** Gives up the path; gives the ring, which is free again. */
  leave(): PathRing | undefined {
    const ring = this.#ring
    if (ring === undefined) return undefined
    this.#connection!.destroy()
    this.#giveToHubs('for good')
    const waiting = this.#waiting
    while (waiting.messages > 0) {
      const { frontAt, frontLength } = waiting
      this.#parts.hubs.post(waiting.frontBytes.slice(frontAt, frontAt + frontLength), frontLength, true)
      waiting.shift()
    }
    // a thread that is lost now has sent it twice rather than not at all
    this.#parts.hubs.publish()
    if (!this.#isLost) ring.empty()
    this.#ring = this.#connection = this.#told = undefined
    return ring
  }

  /**
   * The same where the other thread's node is down: what the hubs have not had comes back at once, as all that was
   * sent there must have before the loss is dealt with.
   */
  giveUp(report: GivenBack): PathRing | undefined {
    const ring = this.#ring
    if (ring === undefined) return undefined
    this.#connection!.destroy()
    const back: Parameters<GivenBack>[] = []
    this.#eachUngiven((own, length, isWritten) => {
      const words = new Int32Array(own.buffer)
      const now = this.#parts.now()
      leave(words, 0, sinceSent(words.at(-1)!, now) - now) // its deadline is one of this clock again
      words[0] = length - 8
      back.push([own, words, isWritten ? 'doubtful' : 'unsent'])
    })
    const waiting = this.#waiting
    for (; waiting.messages > 0; waiting.shift()) {
      const { frontAt, frontLength } = waiting
      const own = waiting.frontBytes.slice(frontAt, frontAt + frontLength)
      const words = new Int32Array(own.buffer)
      words[0] = frontLength - 4
      back.push([own, words, 'unsent'])
    }
    ring.empty()
    this.#ring = this.#connection = this.#told = undefined
    // last: whoever hears of them may send there again
    for (const one of back) report(...one)
    return ring
  }

  /** This thread ends: whoever reads its ring then sends what has not arrived. */
  part(): void {
    this.#connection?.part()
  }

  // ── frames ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Whether a user frame can go now. */
  takes(length: number): boolean {
    return this.#waiting.messages === 0 && (this.isLarge(length) || this.#ring!.fits(length + 4))
  }
  /** Whether a frame goes by the hubs all the same. */
  isLarge(length: number): boolean {
    return length + 4 > this.#ring!.longest
  }
  /** Takes a frame with its last word from the start of a scratch buffer. */
  send(words: Int32Array, bytes: Uint8Array, length: number, system: boolean): void {
    const waits = system && this.#waiting.messages > 0
    if (waits || !this.#write(words, bytes, 0, length, system)) this.#waiting.push(words, bytes, length)
    if (!this.touched) this.#parts.touched(this)
  }

  #write(words: Int32Array, bytes: Uint8Array, from: number, length: number, system: boolean): boolean {
    if (this.isLarge(length)) {
      this.#sendAround(bytes.slice(from, from + length), length, system)
      return true
    }
    const ring = this.#ring!
    const at = ring.place(length + 4)
    if (at < 0) return false
    copyFrame(words, bytes, from, ring.words, ring.bytes, at, length - 4)
    this.#finish(ring.words, at >> 2, length + 4, system)
    const news = this.#told!.newsFor(ring.words, at >> 2)
    if (news.length > 0) this.#news.push(...news)
    return true
  }
  /** Puts the last two words behind a frame of so many bytes, these included. */
  #finish(words: Int32Array, base: number, length: number, system: boolean): void {
    const last = base + (length >> 2) - 1
    words[base] = length
    words[last - 1] = system ? (this.#system = (this.#system + 1) | 0) : (this.#user = (this.#user + 1) | 0)
    const isTimed = length !== MARK && hasDeadline(words, base)
    // of the others the first of each write is enough: the reader goes by the quickest frame (delay.ts)
    if (isTimed || this.#now === undefined) this.#now = this.#parts.now()
    words[last] = this.to | NUMBERED_BIT | (system ? SYSTEM_BIT : 0) | stampOf(this.#now)
    if (isTimed) leave(words, base, this.#now)
  }

  // ── by the hubs ───────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * All that is in the ring, and that they have not had. Should they bring it back, it may have arrived all the same: if
   * it was written, or still will be, as the path goes on.
   */
  #giveToHubs(how: 'as well' | 'for good'): void {
    this.#eachUngiven((own, length, isWritten) => {
      const words = new Int32Array(own.buffer)
      const last = (length >> 2) - 1
      leave(words, 0, sinceSent(words[last]!, this.#parts.now()))
      if (isWritten || how === 'as well') words[last]! |= DOUBT_BIT
      this.#parts.hubs.post(own, length, (words[last]! & SYSTEM_BIT) !== 0)
    })
  }
  #eachUngiven(take: (own: Uint8Array<ArrayBuffer>, length: number, isWritten: boolean) => void): void {
    const ring = this.#ring!
    if (((this.#given - ring.head) | 0) < 0) this.#given = ring.head
    for (; this.#given !== ring.tail; this.#given = ring.after(this.#given)) {
      const at = ring.at(this.#given)
      const length = ring.words[at >> 2]!
      take(copyOf(ring.bytes, at, length), length, ((this.#given - this.#written) | 0) < 0)
    }
  }
  #mark(system: boolean): void {
    const words = new Int32Array(MARK >> 2)
    this.#finish(words, 0, MARK, system)
    this.#parts.hubs.post(new Uint8Array(words.buffer), MARK, system)
  }
  /** One for which the ring is too small. */
  #sendAround(frame: Uint8Array, length: number, system: boolean): void {
    this.#giveToHubs('as well')
    const own = new Uint8Array(length + 4)
    own.set(frame)
    this.#finish(new Int32Array(own.buffer), 0, length + 4, system)
    this.#parts.hubs.post(own, length + 4, system)
    if (system) this.#mark(false)
    this.#show()
  }
  #show(): void {
    this.#held = !this.#parts.hubs.publish()
    if (!this.touched) this.#parts.touched(this)
  }

  // ── by the path ───────────────────────────────────────────────────────────────────────────────────────────────

  /** Writes what has gathered; false where the hub has to make room first. */
  flush(): boolean {
    const ring = this.#ring
    if (ring === undefined) return true
    this.#pump()
    this.#now = undefined
    if (this.#held && (this.#held = !this.#parts.hubs.publish())) return false
    if (this.#written === ring.tail) return true
    ring.publish()
    if (this.#parts.fenced(this.to)) return true
    const connection = this.#connection!
    if (this.#news.length > 0) for (const record of this.#news.splice(0)) connection.write(tableMessage(record))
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
  /** The other side has taken so many frames of this connection. False where that cannot be. */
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
    if (!this.touched) this.#parts.touched(this)
    return true
  }
}

function copyOf(bytes: Uint8Array, at: number, length: number): Uint8Array<ArrayBuffer> {
  const own = new Uint8Array(length)
  own.set(bytes.subarray(at, at + length))
  return own
}
