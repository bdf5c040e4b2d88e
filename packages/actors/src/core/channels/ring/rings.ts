// What one thread keeps for all rings: it creates and finds them, frees their memory, and sends the wake-ups that it owes.
//
// Invariants:
// - A ring's memory belongs to its owner, the home that has created it, also after the home has moved on. The owner frees it
//   once it is emptied and no other thread holds a seat.
// - A thread holds its seat while it has a port, or values in the ring. Only the sender can free the block of a value.
// - When a thread ends, all rings are sealed, and nothing that stays in use points into that thread's memory.
import { type ChannelKey, REQUEUED } from '../../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import type { Chan } from '../channel.ts'
import { Gauge } from './gauge.ts'
import type { ChannelThread } from '../thread.ts'
import { Arena } from './arena.ts'
import { Scratch } from './encoding.ts'
import { Port } from './port.ts'
import { Ring } from './ring.ts'
import { Seats } from './seats.ts'
import { WaitingTries } from './waiting-try.ts'

/** Between the sweeps of a thread's housekeeping, one runs whenever the holds to be swept have doubled from this many. */
const MIN_HOLDS_PER_SWEEP = 64
/** A channel's shared-memory buffer that has grown is replaced by a small one only after being idle for this long. */
const SHRINK_AFTER_MS = 10_000

/** The value of REQUEUED: the ticket of each wait that has queued at the home again, and its number of arrival. */
export type Requeued = [ticket: number, arrival: number][]
/** What another thread needs in order to find a ring: the address of its seats, and the thread that owns its memory. */
export type RingLocation = readonly [address: number, owner: number]

/** The key under which a channel's shared-memory ring is listed for other threads, and the ring's capacity. */
export interface RingBufferKeyAndCapacity {
  readonly key: ChannelKey
  readonly capacity: number
}
/** The part of a thread's record of a channel that the shared-memory rings use. */
export interface RingBufferEntry extends RingBufferKeyAndCapacity {
  readonly homeThread: number
  readonly epoch: number
  readonly proxy: { closed: boolean } | undefined
  ringHold: RingHold | undefined
}

/** A ring in which this thread holds a seat. It does not refer to the channel, which may be garbage collected first. */
export class RingHold {
  readonly key: ChannelKey
  readonly ring: Ring
  readonly seats: Seats
  readonly owner: number
  /** True for the one hold that frees the ring. Its thread may join the ring again after the home has moved. */
  hasCreated = false
  /** True once the thread has stopped using the ring. */
  isRetired = false
  /** True while the thread may have something to free. */
  needsSweep = false
  /** Replaces a grown shared-memory buffer by a small one. Set only on the channel's owning thread, if it can grow. */
  shrink: (() => void) | undefined = undefined
  /** The number of values that had been received when `tidy` last saw it change, and the time of that. */
  lastUse: { readonly received: number; readonly at: number } | undefined = undefined
  constructor(key: ChannelKey, ring: Ring, seats: Seats, owner: number) {
    this.key = key
    this.ring = ring
    this.seats = seats
    this.owner = owner
  }
}

export class Rings {
  readonly arena: Arena
  readonly waitingTries: WaitingTries
  readonly incoming: Scratch = new Scratch()
  /** For the values that a home takes back, which can happen while `incoming` is in use. */
  readonly remaining: Scratch = new Scratch()
  /** The number of this thread's queues of waiters on rings that are not empty. */
  parkedQueues = 0
  /** Counts how often this thread has paused, or has waited for a value. Wake-ups with the same count form a burst. */
  pauses = 0
  /** True if this thread has sent a value since it last paused. */
  hasSent = false
  readonly #core: ChannelThread
  readonly #outgoing = new Scratch()
  readonly #toSweep = new Set<RingHold>()
  #sweepAt = MIN_HOLDS_PER_SWEEP
  #lastRingId = 0
  readonly #owing: Port[] = []
  #isPauseAwaited = false
  #hasYieldedToSender = false

  constructor(core: ChannelThread, memory: ArrayBufferLike) {
    this.#core = core
    this.arena = new Arena(memory, core.platform)
    this.waitingTries = new WaitingTries(this.arena.words, core.platform)
  }
  get outgoing(): Scratch {
    return this.#outgoing.isInUse ? new Scratch() : this.#outgoing
  }

  // ── finding rings ───────────────────────────────────────────────────────────────────────────────────────────

  /** Creates a ring that no other thread knows yet. Returns undefined if the arena is full. */
  create({ key, capacity }: RingBufferKeyAndCapacity, cells: number): RingHold | undefined {
    const { thread, threads } = this.#core.platform
    const ring = Ring.create(this.arena, capacity, cells)
    const id = (this.#lastRingId = (this.#lastRingId % 0x7fff_ffff) + 1)
    const seats = ring && Seats.create(this.arena, threads, ring.address, id)
    if (seats?.tryTake() === true) return Object.assign(new RingHold(key, ring!, seats, thread), { hasCreated: true })
    ring?.destroy()
    return undefined
  }
  /** Gives a channel a port to the ring that its gauge lists. Returns undefined if there is none that it can use. */
  join(chan: Chan, entry: RingBufferEntry, gauge: Gauge): Port | undefined {
    this.retireHoldOf(entry)
    entry.ringHold = this.withListedRing(entry, gauge, hold => {
      if (hold.ring.state !== 'sealed' && hold.seats.tryTake()) return hold
      this.#seal(entry, hold)
      return undefined
    })
    return entry.ringHold && (chan.way = new Port(chan, this, entry.ringHold))
  }
  /** Gives a home that has just arrived a port to its ring, in which this thread has had a seat before. */
  rejoin(chan: Chan, entry: RingBufferEntry, location: RingLocation): Port {
    const hold = this.#holdAt(entry, location)
    this.retireHoldOf(entry)
    hold.seats.tryTake()
    return (chan.way = new Port(chan, this, hold))
  }
  #holdAt({ key, capacity }: RingBufferKeyAndCapacity, [address, owner]: RingLocation): RingHold {
    const seats = new Seats(this.arena, address)
    return new RingHold(key, new Ring(this.arena, seats.ringAddress, capacity), seats, owner)
  }
  /** Seals the ring that a gauge lists, so that the gauge counts all slots. Returns the number of its values. */
  sealRingBufferAndCountValues(entry: RingBufferEntry, gauge: Gauge): number {
    return this.withListedRing(entry, gauge, hold => (this.#seal(entry, hold) ? Infinity : hold.ring.count)) ?? 0
  }
  /** Returns true if the ring is closed, too. */
  #seal(entry: RingBufferEntry, { ring, seats }: RingHold): boolean {
    if (ring.seal()) this.reportThreadLeftRingBuffer(entry, seats.ringId, this.#core.platform.thread, [])
    return ring.isClosed && (entry.proxy!.closed = true)
  }
  /** Tells the home that `thread` has left a sealed ring. The notice takes the route of that thread's other frames. */
  reportThreadLeftRingBuffer(
    { key, homeThread }: RingBufferEntry,
    ringId: number,
    thread: number,
    requeued: Requeued,
  ): void {
    const { channels, peers, platform } = this.#core
    const isInProcess = homeThread >= 0 && homeThread < FIRST_REMOTE_THREAD && homeThread !== platform.thread
    if (isInProcess && !peers.hasLost(homeThread))
      channels.sendToPeer(homeThread, key, REQUEUED, ringId, thread, 0, requeued)
  }
  /** Calls `use` with the channel's shared-memory ring, if one is listed. Its memory stays valid during that call. */
  withListedRing<T>(entry: RingBufferKeyAndCapacity, gauge: Gauge, use: (hold: RingHold) => T): T | undefined {
    const { arena } = this
    const { key } = entry
    const address = gauge.ringOf(key)
    if (address === 0) return undefined
    arena.protect(address)
    try {
      const owner = gauge.ringOwner
      if (gauge.ringOf(key) !== address || gauge.ringOwner !== owner) return undefined
      // The gauge may go on listing the ring of a lost thread.
      if (this.#core.peers.hasLost(owner) || arena.threads.isVacated(owner)) return undefined
      return use(this.#holdAt(entry, [address, owner]))
    } finally {
      arena.protect(0)
    }
  }

  // ── freeing memory ──────────────────────────────────────────────────────────────────────────────────────────

  /** Notes that this thread has sent a value, whose block it must free after it is received. */
  sweepLater(hold: RingHold): void {
    hold.needsSweep = true
    if (this.#toSweep.add(hold).size >= this.#sweepAt) this.#sweep()
  }
  /** Keeps the memory of ended threads until a ring's new home has `arrived`, since the ring may point into it. */
  countDeparture(arrived: Promise<unknown>): void {
    const onEnd = (): void => this.arena.addDepartures(-1)
    this.arena.addDepartures(1)
    arrived.then(onEnd, onEnd)
  }
  /** Gives up a ring. The caller must not touch it afterwards. */
  retire(hold: RingHold): void {
    hold.isRetired = true
    hold.shrink = undefined
    if (this.#tryFinish(hold)) this.#toSweep.delete(hold)
    else this.sweepLater(hold)
  }
  /** Shrinks the grown rings that are idle, and frees what can be freed. The thread's housekeeping calls this. */
  tidy(): void {
    const now = this.#core.platform.now()
    for (const scratch of [this.incoming, this.remaining]) scratch.clear()
    for (const hold of this.#toSweep) {
      const { ring, lastUse, shrink } = hold
      if (shrink === undefined || !ring.hasGrown) continue
      if (ring.count > 0 || ring.received !== lastUse?.received) hold.lastUse = { received: ring.received, at: now }
      else if (now - lastUse.at >= SHRINK_AFTER_MS) shrink()
    }
    this.#sweep()
  }
  #sweep(): void {
    for (const hold of this.#toSweep) if (this.#tryFinish(hold)) this.#toSweep.delete(hold)
    this.#sweepAt = MIN_HOLDS_PER_SWEEP + 2 * this.#toSweep.size
  }
  /** Frees what it can. Returns true if nothing is left to do. */
  #tryFinish(hold: RingHold): boolean {
    const { ring, seats } = hold
    // The memory of an ended owner may be reused at any time, so nothing is written to it. By then the ring is emptied.
    const hasOwner = !this.#core.peers.hasLost(hold.owner)
    if (!hasOwner && this.arena.isVacated(hold.owner)) ring.freeAll()
    if (!ring.freeTaken() || hold.shrink !== undefined) return false
    if (!hold.isRetired || !hasOwner) hold.needsSweep = false
    else if (!hold.hasCreated) seats.release()
    // A thread takes its seat before it ends its protection, so this order overlooks neither.
    else if (!ring.isEmptied || this.arena.isProtected(seats.address) || seats.isHeldByOthers) return false
    else {
      ring.destroy()
      this.arena.free(seats.address)
    }
    return true
  }

  /** Handles the end of a thread of this process. The platform calls this before that thread can count as vacated. */
  threadEnded(thread: number): void {
    const { channels, phase, peers } = this.#core
    for (const entry of channels.entries) {
      const { known: chan, ringHold } = entry
      const dropped = ringHold?.seats.home === thread ? this.#abandon(ringHold) : 0
      if (!phase.isStoppingAll) for (let left = dropped; left > 0; left--) chan?.dropped('lost')
      chan?.requestBufferMoveToHeap('threadEnded')
      chan?.home?.ringControl?.stopAwaiting(thread)
      this.retireHoldOf(entry)
    }
    for (const hold of this.#toSweep) if (!peers.hasLost(hold.owner) && hold.seats.home === thread) this.#abandon(hold)
  }
  /** Ends a ring that its owner keeps in memory for now, and frees its gauge. Returns the number of values taken from it. */
  withdrawAt(entry: RingBufferKeyAndCapacity, location: RingLocation): number {
    const { ring, seats } = this.#holdAt(entry, location)
    const gauge = Gauge.find(this.#core.platform.gauges, entry.key)
    if (gauge?.ringOf(entry.key) === seats.address) {
      gauge.unlist()
      gauge.release()
    }
    ring.abandon()
    return ring.received
  }
  /** Ends a ring whose home is lost, and returns the number of values that the caller must report. */
  #abandon({ key, ring, seats }: RingHold): number {
    const gauge = Gauge.find(this.#core.platform.gauges, key)
    // The ring's owner may live on, and will reuse the memory.
    if (gauge?.ringOf(key) === seats.address) gauge.unlist()
    return ring.abandon()
  }
  /** Gives up the ring that this thread has joined, if any. Its channel may have been garbage collected. */
  retireHoldOf(entry: RingBufferEntry): void {
    if (entry.ringHold !== undefined) this.retire(entry.ringHold)
    entry.ringHold = undefined
  }

  // ── wake-ups that are put off ───────────────────────────────────────────────────────────────────────────────

  /** Notes that a port has not woken a thread that naps. It does so once this thread has nothing else to do. */
  owe(port: Port): void {
    this.#owing.push(port)
    if (this.#isPauseAwaited) return
    this.#isPauseAwaited = true
    void this.#awaitPause()
  }
  /** Resolves with a receiver's `result` once the senders on this thread have run. */
  async afterSender<T>(result: T): Promise<T> {
    this.#hasYieldedToSender = true
    await this.#core.platform.afterMicrotasks!()
    this.#hasYieldedToSender = true
    return result
  }
  async #awaitPause(): Promise<void> {
    const { platform } = this.#core
    // Code that has only yielded, to the event loop or to a sender, will go on sending.
    do {
      this.#hasYieldedToSender = false
      if (platform.timeSlice?.hasYielded === true) await platform.yieldToEventLoop()
      await (platform.afterMicrotasks?.() ?? platform.yieldToEventLoop())
    } while (this.#hasYieldedToSender || platform.timeSlice?.hasYielded === true)
    this.#isPauseAwaited = false
    this.pause()
  }
  /** Sends the wake-ups that are owed, because this thread may be waiting for the answer to what it has sent. */
  pause(): void {
    this.pauses++
    this.hasSent = false
    while (this.#owing.length > 0) this.#owing.pop()!.wakeNapping()
  }
}
