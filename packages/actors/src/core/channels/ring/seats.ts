// Shows which threads use a ring, and which of them have waiters. The waiters themselves stay on their threads (port.ts).
//
// Invariants:
// - Each thread has one seat, and only that thread writes to it. The exception is the change to WOKEN.
// - A thread parks, and then checks the ring. Its partner changes the ring, and then checks the seats. All these accesses
//   are atomic, so at least one of the two sees the other.
// - A terminated thread can leave its seat in any state. So the end of a thread seals all rings (rings.ts).
import { MIN_RECEIVER_CHANGES } from '../placement.ts'
import type { Arena } from './arena.ts'

export type Side = typeof RECEIVERS | typeof SENDERS
export const RECEIVERS = 0
export const SENDERS = 1

/** A waiter that has waited this long is senior: no operation that came later goes ahead of it. */
export const SENIOR_AFTER_MS = 2
/** A thread that was woken to send or receive, and has not reacted after this long, may be overtaken by others. */
export const OVERDUE_AFTER_MS = 2
/** How far ahead another thread's clock reading may be. A timestamp further in the future has wrapped around. */
const MAX_CLOCK_LEAD_MS = 50

// The words of the header. Each word with two offsets exists for both sides.
const SEAT_COUNT = 0
const LAST_ARRIVAL = 1
const PARKED_THREADS = 2
const RING = 4
const RING_ID = 5
const MAX_SEATS = 6
/** The thread that will empty the ring: the channel's home, or the thread to which the home is moving. */
const HOME = 7
/** The seat that has last received or begun to wait, and how often that has changed since the home last moved. */
const LAST_RECEIVER = 8
const RECEIVER_CHANGES = 9
/** The offset of two words that identify the waiting `select` whose value is on offer: its index + 1 comes first. */
const WAITING_SELECT_ID_OFFSET = 10
const HEADER_WORDS = 16

// The words of a seat.
const THREAD = 0
/** How many handles of the ring the thread has. The ring is freed only when this is 0 in all seats. */
const HOLDS = 1
const STATE = 2
const WAITERS = 4
/** The first waiter's number in the order of arrival, and the time of that arrival. */
const ARRIVAL = 6
const SINCE = 8
const WOKEN_AT = 10
const HAS_TRIED = 12
/** The number of waiting receivers. It drops before one of them takes its value. */
const TAKERS = 14
const SEAT_WORDS = 16

// The states of one side of a seat. A thread that naps has a timer, so its wake-up can be put off.
const IDLE = 0
const PARKED = 1
const NAPPING = 2
const WOKEN = 3

/** The place of a waiter in the order of all threads' waiters. */
export interface Arrival {
  readonly arrival: number | undefined
  readonly since: number
}

/** One thread's handle of the seats of a ring. A seat is identified by the index of its first word. */
export class Seats {
  readonly address: number
  /** This thread's seat, or -1. */
  own = -1
  /** What `nextToWake` has counted: the other threads that are woken and not overdue, and when the first will be overdue. */
  wokenThreads = 0
  overdueAt = Infinity
  readonly #arena: Arena
  readonly #words: Int32Array
  readonly #at: number
  readonly #maxSeats: number
  /** By side: the seat that this thread has last found parked, and the operations until it may be due if it naps. */
  readonly #lastParked = [0, 0]
  readonly #untilDue = [0, 0]

  constructor(arena: Arena, address: number) {
    this.address = address
    this.#arena = arena
    this.#words = arena.words
    this.#at = address >> 2
    this.#maxSeats = Atomics.load(arena.words, this.#at + MAX_SEATS)
  }
  /** Returns undefined if the arena is full. */
  static create(arena: Arena, maxSeats: number, ringAddress: number, ringId: number): Seats | undefined {
    const size = HEADER_WORDS + maxSeats * SEAT_WORDS
    const address = arena.allocate(4 * size)
    if (address === 0) return undefined
    const at = address >> 2
    arena.words.fill(0, at, at + size)
    Atomics.store(arena.words, at + RING, ringAddress)
    Atomics.store(arena.words, at + RING_ID, ringId)
    Atomics.store(arena.words, at + MAX_SEATS, maxSeats)
    Atomics.store(arena.words, at + HOME, arena.threads.thread)
    return new Seats(arena, address)
  }
  get ringAddress(): number {
    return Atomics.load(this.#words, this.#at + RING)
  }
  /** Distinguishes the ring from the earlier ones of its owner. */
  get ringId(): number {
    return Atomics.load(this.#words, this.#at + RING_ID)
  }
  get home(): number {
    return Atomics.load(this.#words, this.#at + HOME)
  }
  set home(thread: number) {
    Atomics.store(this.#words, this.#at + HOME, thread)
    Atomics.store(this.#words, this.#at + RECEIVER_CHANGES, 0)
  }
  get claim(): readonly [at: number, word: number] | undefined {
    const at = Atomics.load(this.#words, this.#at + WAITING_SELECT_ID_OFFSET) - 1
    return at < 0 ? undefined : [at, Atomics.load(this.#words, this.#at + WAITING_SELECT_ID_OFFSET + 1)]
  }
  setWaitingSelectId(at: number, word: number): void {
    Atomics.store(this.#words, this.#at + WAITING_SELECT_ID_OFFSET, at + 1)
    Atomics.store(this.#words, this.#at + WAITING_SELECT_ID_OFFSET + 1, word)
  }

  // ── who has a seat ──────────────────────────────────────────────────────────────────────────────────────────

  #end(): number {
    const count = Math.min(this.#maxSeats, Atomics.load(this.#words, this.#at + SEAT_COUNT))
    return this.#at + HEADER_WORDS + count * SEAT_WORDS
  }
  get all(): number[] {
    const seats: number[] = []
    for (let seat = this.#at + HEADER_WORDS, end = this.#end(); seat < end; seat += SEAT_WORDS)
      if (this.threadIn(seat) >= 0) seats.push(seat)
    return seats
  }
  get threads(): number[] {
    return this.all.map(seat => this.threadIn(seat))
  }
  threadIn(seat: number): number {
    return Atomics.load(this.#words, seat + THREAD) - 1
  }
  /** Takes a seat for this thread, or holds its earlier one again. Returns false if all are taken. */
  tryTake(): boolean {
    const { thread } = this.#arena.threads
    let seat = this.all.find(taken => this.threadIn(taken) === thread)
    if (seat === undefined) {
      const index = Atomics.add(this.#words, this.#at + SEAT_COUNT, 1)
      if (index >= this.#maxSeats) return false
      seat = this.#at + HEADER_WORDS + index * SEAT_WORDS
    }
    Atomics.add(this.#words, seat + HOLDS, 1)
    Atomics.store(this.#words, seat + THREAD, thread + 1)
    this.own = seat
    return true
  }
  /** After this, the handle must not touch the ring or its seats. */
  release(): void {
    Atomics.sub(this.#words, this.own + HOLDS, 1)
  }
  /** True if another handle holds a seat, on a thread that may still run. */
  get isHeldByOthers(): boolean {
    const holds = (seat: number): boolean => Atomics.load(this.#words, seat + HOLDS) > Number(seat === this.own)
    return this.all.some(seat => holds(seat) && !this.#arena.threads.isVacated(this.threadIn(seat)))
  }
  noteTry(side: Side): void {
    Atomics.store(this.#words, this.own + HAS_TRIED + side, 1)
  }
  hasTried(seat: number, side: Side): boolean {
    return Atomics.load(this.#words, seat + HAS_TRIED + side) !== 0
  }
  haveOthersTried(side: Side): boolean {
    return this.all.some(seat => seat !== this.own && this.hasTried(seat, side))
  }

  /** Notes that this thread receives. Returns true if that is what makes `haveReceiversAlternated` true. */
  noteReceiver(): boolean {
    // The count stops there, because all threads read this cache line.
    if (this.haveReceiversAlternated) return false
    if (Atomics.exchange(this.#words, this.#at + LAST_RECEIVER, this.own) === this.own) return false
    return Atomics.add(this.#words, this.#at + RECEIVER_CHANGES, 1) === MIN_RECEIVER_CHANGES - 1
  }
  get haveReceiversAlternated(): boolean {
    return Atomics.load(this.#words, this.#at + RECEIVER_CHANGES) >= MIN_RECEIVER_CHANGES
  }

  // ── this thread's waiters ───────────────────────────────────────────────────────────────────────────────────

  nextArrival(): number {
    return Atomics.add(this.#words, this.#at + LAST_ARRIVAL, 1)
  }
  /** Shows how many waiters this thread has, and the first of them. */
  show(side: Side, waiters: number, { arrival, since }: Arrival): void {
    const at = this.own + side
    Atomics.store(this.#words, at + WAITERS, waiters)
    Atomics.store(this.#words, at + ARRIVAL, arrival!)
    Atomics.store(this.#words, at + SINCE, since)
  }
  addTakers(change: number): void {
    Atomics.add(this.#words, this.own + TAKERS, change)
  }
  park(side: Side, naps: boolean): void {
    if (Atomics.exchange(this.#words, this.own + STATE + side, naps ? NAPPING : PARKED) === IDLE)
      Atomics.add(this.#words, this.#at + PARKED_THREADS + side, 1)
  }
  /** Returns true if the thread had been woken, so that it must pass the wake-up on. */
  unpark(side: Side): boolean {
    const state = Atomics.exchange(this.#words, this.own + STATE + side, IDLE)
    Atomics.sub(this.#words, this.#at + PARKED_THREADS + side, 1)
    return state === WOKEN
  }
  /** The time since this thread was woken, or -1 if it has not been. */
  msSinceWoken(side: Side, now: number): number {
    if (Atomics.load(this.#words, this.own + STATE + side) !== WOKEN) return -1
    return Math.max(0, this.#msSince(this.own + WOKEN_AT + side, now))
  }

  // ── the waiters of all threads ──────────────────────────────────────────────────────────────────────────────

  parkedThreads(side: Side): number {
    return Atomics.load(this.#words, this.#at + PARKED_THREADS + side)
  }
  /** The quick check after each operation. False if no thread is parked, or only one that is woken or is far from due. */
  mayNeedWaking(side: Side): boolean {
    const parked = Atomics.load(this.#words, this.#at + PARKED_THREADS + side)
    const seat = this.#lastParked[side]!
    if (parked !== 1 || seat === 0) return parked > 0
    const state = Atomics.load(this.#words, seat + STATE + side)
    return state !== WOKEN && (state !== NAPPING || --this.#untilDue[side]! < 0)
  }
  /** Notes that this thread owes a wake-up to a seat that naps, and need not check it for so many operations. */
  putOff(seat: number, side: Side, operations: number): void {
    this.#lastParked[side] = seat
    this.#untilDue[side] = operations
  }
  isParked(seat: number, side: Side): boolean {
    return Atomics.load(this.#words, seat + STATE + side) !== IDLE
  }
  waiters(side: Side): number {
    let count = 0
    for (let seat = this.#at + HEADER_WORDS, end = this.#end(); seat < end; seat += SEAT_WORDS)
      if (this.isParked(seat, side)) count += Atomics.load(this.#words, seat + WAITERS + side)
    return count
  }
  get takers(): number {
    let count = 0
    for (let seat = this.#at + HEADER_WORDS, end = this.#end(); seat < end; seat += SEAT_WORDS)
      count += Atomics.load(this.#words, seat + TAKERS)
    return count
  }
  /**
   * How many values or slots to leave to other threads' long-waiting operations from before `arrival` (default: now).
   * All, until those threads fail to react to a wake-up. Each such thread then keeps one slot, but no value.
   */
  countSlotsKeptForOlderWaiters(side: Side, arrival: number | undefined, now: number): number {
    const words = this.#words
    let overdue = 0
    for (let seat = this.#at + HEADER_WORDS, end = this.#end(); seat < end; seat += SEAT_WORDS) {
      const state = Atomics.load(words, seat + STATE + side)
      if (state === IDLE || seat === this.own) continue
      if (arrival !== undefined && ((Atomics.load(words, seat + ARRIVAL + side) - arrival) | 0) > 0) continue
      const ageMs = this.#msSince(seat + SINCE + side, now)
      if (ageMs < SENIOR_AFTER_MS && ageMs >= -MAX_CLOCK_LEAD_MS) continue
      if (state !== WOKEN || this.#msSince(seat + WOKEN_AT + side, now) < OVERDUE_AFTER_MS) return Infinity
      overdue++
    }
    return side === SENDERS ? overdue : 0
  }
  /** Returns the seat with the earliest waiter, among those that have yet to be woken, or -1. */
  nextToWake(side: Side, now: number, withNapping: boolean, withOwn: boolean): number {
    const words = this.#words
    let next = -1
    let earliest = 0
    this.#untilDue[side] = 0
    this.wokenThreads = 0
    this.overdueAt = Infinity
    for (let seat = this.#at + HEADER_WORDS, end = this.#end(); seat < end; seat += SEAT_WORDS) {
      const state = Atomics.load(words, seat + STATE + side)
      if (state === IDLE || (state === NAPPING && !withNapping) || (seat === this.own && !withOwn)) continue
      this.#lastParked[side] = seat
      if (state === WOKEN && seat !== this.own) {
        const leftMs = OVERDUE_AFTER_MS - this.#msSince(seat + WOKEN_AT + side, now)
        if (leftMs > 0) this.wokenThreads++
        if (leftMs > 0) this.overdueAt = Math.min(this.overdueAt, now + leftMs)
        continue
      }
      const arrival = Atomics.load(words, seat + ARRIVAL + side)
      if (next >= 0 && ((arrival - earliest) | 0) > 0) continue
      next = seat
      earliest = arrival
    }
    return next
  }
  isNapping(seat: number, side: Side): boolean {
    return Atomics.load(this.#words, seat + STATE + side) === NAPPING
  }
  /** Returns true if the caller has marked the seat as woken, and must send the wake-up. */
  tryWake(seat: number, side: Side, now: number): boolean {
    const state = Atomics.load(this.#words, seat + STATE + side)
    if (state === IDLE || state === WOKEN) return false
    Atomics.store(this.#words, seat + WOKEN_AT + side, now)
    return Atomics.compareExchange(this.#words, seat + STATE + side, state, WOKEN) === state
  }
  /** Times are whole milliseconds, and wrap after 24 days. */
  #msSince(word: number, now: number): number {
    return ((now | 0) - Atomics.load(this.#words, word)) | 0
  }
}
