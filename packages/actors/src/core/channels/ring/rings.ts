// What one thread keeps for all rings: it creates and finds them, frees their memory, and sends the wake-ups that it owes.
//
// Invariants:
// - A ring belongs to the home that has created it. That thread frees it once it is emptied and no other holds a seat.
// - A thread holds its seat while it has a port, or values in the ring. Only the sender can free the block of a value.
// - When a thread ends, all rings are sealed, and nothing that stays in use points into that thread's memory.
import { REQUEUED } from '../../frames/channel-frame.ts'
import type { Chan } from '../channel.ts'
import type { ChannelEntry } from '../remote/entries.ts'
import type { Gauge } from '../remote/gauge.ts'
import type { ChannelThread } from '../thread.ts'
import { Arena } from './arena.ts'
import { Scratch } from './encoding.ts'
import { Port } from './port.ts'
import { Ring } from './ring.ts'
import { Seats } from './seats.ts'

/** Between the sweeps of a thread's housekeeping, one runs whenever the holds to be swept have doubled from this many. */
const MIN_HOLDS_PER_SWEEP = 64
/** Growing again copies the values, so a ring keeps its size between bursts that are closer than this. */
const SHRINK_AFTER_MS = 10_000

/** A ring in which this thread holds a seat. It does not refer to the channel, which may be garbage collected first. */
export class RingHold {
  readonly ring: Ring
  readonly seats: Seats
  readonly owner: number
  /** True once the thread has stopped using the ring. */
  isRetired = false
  /** True while the thread may have something to free. */
  needsSweep = false
  /** Seals a ring that has grown, so that a small one follows it. Only the owner's hold of such a ring has this. */
  shrink: (() => void) | undefined = undefined
  /** The number of values that had been received when `tidy` last saw it change, and the time of that. */
  lastUse: { readonly received: number; readonly at: number } | undefined = undefined
  constructor(ring: Ring, seats: Seats, owner: number) {
    this.ring = ring
    this.seats = seats
    this.owner = owner
  }
}

export class Rings {
  readonly arena: Arena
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
  }
  get outgoing(): Scratch {
    return this.#outgoing.isInUse ? new Scratch() : this.#outgoing
  }

  // ── finding rings ───────────────────────────────────────────────────────────────────────────────────────────

  /** Creates a ring that no other thread knows yet. Returns undefined if the arena is full. */
  create(capacity: number, cells: number): RingHold | undefined {
    const { thread, threads } = this.#core.platform
    const ring = Ring.create(this.arena, capacity, cells)
    const id = (this.#lastRingId = (this.#lastRingId % 0x7fff_ffff) + 1)
    const seats = ring && Seats.create(this.arena, threads, ring.address, id)
    if (seats?.tryTake() === true) return new RingHold(ring!, seats, thread)
    ring?.destroy()
    return undefined
  }
  /** Gives a channel a port to the ring that its gauge lists. Returns undefined if there is none that it can use. */
  join(chan: Chan, entry: ChannelEntry, gauge: Gauge): Port | undefined {
    this.retireHoldOf(entry)
    entry.ringHold = this.#withListed(entry, gauge, hold => {
      if (hold.ring.state !== 'sealed' && hold.seats.tryTake()) return hold
      this.#seal(entry, hold)
      return undefined
    })
    return (chan.port = entry.ringHold && new Port(chan, this, entry.ringHold))
  }
  /** Seals the ring that a gauge lists, so that the gauge counts all slots. Returns the number of its values. */
  sealListed(entry: ChannelEntry, gauge: Gauge): number {
    return this.#withListed(entry, gauge, hold => (this.#seal(entry, hold) ? Infinity : hold.ring.count)) ?? 0
  }
  /** Returns true if the ring is closed, too. */
  #seal({ key, proxy }: ChannelEntry, { ring, seats, owner }: RingHold): boolean {
    const { channels, platform } = this.#core
    if (ring.seal()) channels.sendToPeer(owner, key, REQUEUED, seats.ringId, platform.thread, 0, [])
    return ring.isClosed && (proxy!.closed = true)
  }
  #withListed<T>({ key, capacity }: ChannelEntry, gauge: Gauge, use: (hold: RingHold) => T): T | undefined {
    const { arena } = this
    const address = gauge.ringOf(key)
    if (address === 0) return undefined
    arena.protect(address)
    try {
      const owner = gauge.ringOwner
      if (gauge.ringOf(key) !== address || gauge.ringOwner !== owner) return undefined
      // The gauge of a lost home goes on listing its ring.
      if (this.#core.peers.hasLost(owner) || arena.threads.isVacated(owner)) return undefined
      const seats = new Seats(arena, address)
      return use(new RingHold(new Ring(arena, seats.ringAddress, capacity), seats, owner))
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
    for (const hold of this.#toSweep) {
      const { ring, lastUse, shrink } = hold
      if (shrink === undefined) continue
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
    if (!ring.freeTaken() || hold.shrink !== undefined) return false
    if (!hold.isRetired) hold.needsSweep = false
    else if (hold.owner !== this.#core.platform.thread) seats.release()
    // A thread takes its seat before it ends its protection, so this order overlooks neither.
    else if (this.arena.isProtected(seats.address) || seats.isHeldByOthers) return false
    else {
      ring.destroy()
      this.arena.free(seats.address)
    }
    return true
  }

  /** Handles the end of a thread of this process. The platform calls this before that thread can count as vacated. */
  threadEnded(thread: number): void {
    const { channels, phase } = this.#core
    for (const entry of channels.entries) {
      const { known: chan, ringHold } = entry
      if (ringHold?.owner === thread && ringHold.ring.freeze() && !phase.isStoppingAll)
        for (let left = ringHold.ring.count; left > 0; left--) chan?.dropped('lost')
      chan?.leaveRing()
      chan?.home?.ringControl?.stopAwaiting(thread)
      this.retireHoldOf(entry)
    }
    for (const hold of this.#toSweep) {
      if (hold.owner !== thread) continue
      // Nobody will empty this ring. Threads that have yet to learn of the end must not receive from freed blocks.
      hold.ring.freeze()
      hold.ring.freeAll()
      this.#toSweep.delete(hold)
    }
  }
  /** Gives up the ring that this thread has joined, if any. Its channel may have been garbage collected. */
  retireHoldOf(entry: ChannelEntry): void {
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
