// Lets other threads know the free room in a channel's buffer, so that their `trySend` can answer at once.
//
// A thread of this process takes a slot from the gauge (ring/gauge.ts), which is exact. A thread of another node goes by the
// home's last report, less the values that it has sent since. Until the first report it takes the buffer for empty.
// If it was wrong, the home keeps the value all the same. So each thread can add up to one capacity.
//
// Invariants:
// - A value that `trySend` has accepted enters the buffer, within that bound. So a close waits for those on their way.
// - A thread that goes by reports gets one whenever its room has changed, ahead of whatever that change causes.
import { PUT_BY_GAUGE, REVOKE, ROOM } from '../../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import { Gauge, wrapped } from '../ring/gauge.ts'
import { RingControl } from '../ring-control.ts'
import { NextValuesForTryReceive } from '../preview.ts'
import type { Home } from '../home.ts'
import type { ChannelPeer } from './peers.ts'
import { MAX_ROOM, wrappedTries } from './send-slots.ts'

/** Prepares a channel for use by other threads. Only one with a buffer has slots to count, and can have a ring. */
export function equip(home: Home, known?: number): void {
  if (home.core.platform.ringMemory !== undefined) home.preview = new NextValuesForTryReceive(home)
  if (home.capacity === 0) return
  home.room = new Room(home, known)
  if (home.room.gauge !== undefined && home.core.platform.ringMemory !== undefined)
    home.ringControl = new RingControl(home)
}

export class Room {
  readonly #home: Home
  gauge: Gauge | undefined
  /** How many of the slots that were taken from the gauge the home knows of. */
  known: number
  /** True if some peer goes by reports. */
  isWatched: boolean
  /** True after a write-off. `known` may then include values that surviving threads still have on their way. */
  isInexact = false

  /** `known` is given if the home has come from another thread of this process, and so has a gauge already. */
  constructor(home: Home, known: number | undefined) {
    const key = home.chan.key!
    const { gauges, thread } = home.core.platform
    this.#home = home
    this.known = known ?? 0
    this.gauge = known === undefined ? Gauge.open(gauges, key, this.#used) : Gauge.find(gauges, key)
    if (this.gauge !== undefined) this.gauge.homeThread = thread
    this.isWatched = home.peers!.all.some(({ watchesRoom }) => watchesRoom)
    if (home.state !== 'open') this.gauge?.close()
    // Senders that may drop need no credit, so only the gauge can show that their values are on their way.
    if (home.overflow !== 'wait') this.gauge?.markPolled()
  }
  release(): void {
    this.gauge?.release()
    this.gauge = undefined
  }

  get #used(): number {
    return this.#home.buffer.count + this.#home.granted
  }
  /** Takes free slots for the home's own use. They are free again at the next `publish`, unless the home fills them. */
  take(count: number): boolean {
    const { gauge } = this
    if (gauge?.isPolled !== true) return true
    if (!gauge.take(count, this.#home.capacity, this.#used - this.known)) return false
    this.known = wrapped(this.known + count)
    return true
  }

  /** Lists in the gauge a ring that has all values of the buffer. Returns false if a value is on its way to the home. */
  lend(address: number): boolean {
    if (!this.gauge!.lend(address, this.#home.core.platform.thread, this.known)) return false
    this.known = wrapped(this.known + 1)
    return true
  }
  takeBack(count: number): void {
    this.gauge!.takeBack(count)
    this.known = wrapped(this.known + count)
  }
  get isSettled(): boolean {
    return this.#inTransit === 0
  }

  /** Call this whenever the buffer or the credit has changed. */
  publish(): void {
    const { buffer, granted } = this.#home
    this.gauge?.setBase(buffer.count - this.known, granted)
    if (this.isWatched) for (const peer of this.#home.peers!.all) if (peer.watchesRoom) this.#report(peer)
  }
  watch(peer: ChannelPeer): void {
    this.isWatched = peer.watchesRoom = true
  }
  /** Ends the reports to a peer that has no use for them. It then takes the buffer for empty, as it did at first. */
  unwatch(peer: ChannelPeer): void {
    peer.watchesRoom = false
    this.isWatched = this.#home.peers!.all.some(({ watchesRoom }) => watchesRoom)
    this.#report(peer, 0)
  }
  #report(peer: ChannelPeer, used = this.#used): void {
    const { core, chan, capacity, peers } = this.#home
    const limit = wrappedTries(peer.tries + Math.min(MAX_ROOM, Math.max(0, capacity - used)))
    if (limit === peer.reportedLimit) return
    peer.reportedLimit = limit
    core.channels.sendToPeer(peer.thread, chan.key!, ROOM, limit, peers!.entry.epoch, peer.incarnation)
  }

  /** Counts a value that `peer` has sent without credit, before the home takes it. */
  arrived(peer: ChannelPeer, op: number): void {
    if (op === PUT_BY_GAUGE) {
      if (this.#inTransit > 0) this.known = wrapped(this.known + 1)
      return
    }
    peer.tries = wrappedTries(peer.tries + 1)
    this.watch(peer)
  }
  get #inTransit(): number {
    return this.gauge?.isPolled === true ? wrapped(this.gauge.taken - this.known) : 0
  }
  /** Frees the slots whose values are on their way, because a thread that may have taken them is lost. */
  writeOff(): void {
    this.isInexact ||= this.#inTransit > 0
    this.known = wrapped(this.known + this.#inTransit)
    if (this.#home.state === 'closing') this.close()
  }

  /** Stops all tries. Each thread whose values the gauge does not count answers the REVOKE behind its last value. */
  close(): void {
    const { core, chan, peers } = this.#home
    this.gauge?.close()
    for (const peer of peers!.all) {
      if (!this.#isUncounted(peer) || peer.revoking || peer === peers!.formerProxy) continue
      peer.revoking = true
      core.channels.sendToPeer(peer.thread, chan.key!, REVOKE, 0, 0, peer.incarnation)
    }
  }
  /** After `close`: true if a value may still come. */
  get awaitsValues(): boolean {
    return this.#inTransit > 0 || this.#home.peers!.all.some(peer => this.#isUncounted(peer) && peer.revoking)
  }
  #isUncounted({ watchesRoom, thread }: ChannelPeer): boolean {
    return watchesRoom || (this.isInexact && thread < FIRST_REMOTE_THREAD)
  }
}
