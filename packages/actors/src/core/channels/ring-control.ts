// Moves a channel's buffer between its home and a ring in shared memory. The home does both, and a peer only leaves.
//
// A channel has a ring from the moment that its first end leaves its thread, unless way-choice.ts decides otherwise. Any
// thread can seal the ring. The home then takes the values back, and opens a new ring as soon as it may.
// A ring stays open while the home moves between its threads, and they keep their ports.
//
// Invariants:
// - While a ring is open, the home has no values, waiters, credit or loans, and the gauge counts no slot.
// - The waiters of a sealed ring queue at the home again. The home serves none until all have, or for
//   WAITER_REQUEUE_TIMEOUT_MS, and then restores their order of arrival.
import { WAKE } from '../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { Alarm } from '../timers.ts'
import type { Chan } from './channel.ts'
import type { Home } from './home.ts'
import { MAX_VALUES_TO_MOVE } from './placement.ts'
import { encoded } from './packed-value.ts'
import { Carrier, retain } from './value.ts'
import type { Wait, WaitQueue } from './waiter.ts'
import { chooseBufferLocation, type ReasonToMoveBufferToHeap, MAX_VALUES_TO_MOVE_TO_HEAP } from './way-choice.ts'
import { Port } from './ring/port.ts'
import type { Requeued, RingHold, RingLocation, Rings } from './ring/rings.ts'
import { RECEIVERS, SENDERS, SENIOR_AFTER_MS } from './ring/seats.ts'

/** A channel's shared-memory ring starts with slots for at most this many values. */
const FIRST_CELLS = 1024
/** A small capacity gets spare cells, for the values that `trySend` sends to waiting receivers. */
const MIN_CELLS = 64
/** An overflow policy exceeds the capacity for a moment. Without spare cells, each such ring would grow by a whole slab. */
const SPARE_CELLS_FOR_OVERFLOW = 32
/** A ring that has carried fewer values did not pay, so the delay before the next one doubles, up to MAX_DELAY_MS. */
const MIN_USEFUL_VALUES = 256
const MAX_DELAY_MS = 1_000
const WAITER_REQUEUE_TIMEOUT_MS = 50
/** A home that has received this many of its own values in a row gives up its ring. The number doubles each time. */
const FIRST_LOCAL_VALUES = 256

export class RingControl {
  /** True while the home waits for its credit, in order to open a ring. */
  isOpening = false
  readonly #home: Home
  #isWanted = false
  #delayMs = 0
  #timer: Alarm | undefined = undefined
  #stayTimer: Alarm | undefined = undefined
  /** How many values must leave the buffer before the rest fit into a ring. */
  #misfits = 0
  /** How many values must still be received before the channel's buffer is copied to shared memory again. */
  #receivesUntilSharedMemoryRetry: number
  #localValuesToSeal = FIRST_LOCAL_VALUES
  /** After a seal: the threads whose waiters have yet to queue at the home, and the function that ends the wait for them. */
  #awaited: { readonly threads: Set<number>; readonly cancelTimer: () => void } | undefined = undefined
  #awaitsSenders = false
  /** True if the channel has been closed, but the senders that waited before must get the free slots first. */
  isClosePending = false

  constructor(home: Home) {
    this.#home = home
    this.#receivesUntilSharedMemoryRetry = Math.min(
      home.endOfValuesCopiedToSharedMemory - home.received,
      home.buffer.count,
    )
  }
  get #rings(): Rings {
    return this.#home.core.channels.ensureRings()
  }

  // ── opening ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Opens the first ring. The caller is in the middle of encoding an end, so values and waiters follow a moment later. */
  start(): void {
    const { buffer, senders, receivers } = this.#home
    if (buffer.count === 0 && (senders.first ?? receivers.first) === undefined) this.tryOpen()
    else this.#home.core.channels.entries.deferCopyToRingBuffer(() => this.tryOpen())
  }
  /** Opens a ring soon, because another thread uses the channel. */
  request(): void {
    this.#isWanted = true
    if ((this.#timer !== undefined && this.#timer.slot >= 0) || !this.#canOpen()) return
    const { timers, platform } = this.#home.core
    timers.set((this.#timer ??= new Alarm(() => this.tryOpen())), platform.now() + this.#delayMs)
  }
  /** Call this when something has ended that may have prevented a ring. */
  retry(): void {
    if (this.isOpening) this.tryOpen()
    else if (this.#isWanted) this.request()
  }
  onValueTaken(): void {
    if (this.#misfits > 0 && --this.#misfits === 0) this.retry()
    if (this.#receivesUntilSharedMemoryRetry > 0 && --this.#receivesUntilSharedMemoryRetry === 0) this.retry()
  }
  /** Call this when the home moves away, or has no peers any more. */
  stop(): void {
    this.#home.ringControl = undefined
    this.#home.endOfValuesCopiedToSharedMemory = this.#home.received + this.#receivesUntilSharedMemoryRetry
    this.#endWait()
    this.#closeIfPending()
    for (const timer of [this.#timer, this.#stayTimer]) if (timer !== undefined) this.#home.core.timers.clear(timer)
  }

  #canOpen(): boolean {
    const home = this.#home
    const { chan, senders, receivers } = home
    if (home.ringControl !== this || chan.way.kind === 'ring') return false
    const peers = home.peers!
    const hasEarlyFrames = peers.all.some(({ early }) => Boolean(early?.size))
    const hasDoubts = (peers.departedSides | peers.doubtedSides | peers.strayEnds) !== 0 || home.room!.isInexact
    const error = home.noSender ?? home.noReceiver ?? chan.broken ?? chan.producerError
    const way = chooseBufferLocation(
      'home',
      [
        this.#misfits > 0 && 'misfit',
        this.#receivesUntilSharedMemoryRetry > 0 &&
          (home.wasRecopiedToSharedMemory || home.room!.gauge?.hasPollingPeer !== true) &&
          'copiedBacklog',
        peers.all.some(({ thread }) => thread >= FIRST_REMOTE_THREAD) && 'otherNode',
        (hasEarlyFrames || peers.hasOwnFramesInTransit || home.state === 'closing') && 'inTransit',
        (home.pauses > 0 || home.loans !== undefined) && 'returnedValue',
        (peers.placement.leaving || home.core.channels.closed !== undefined) && 'leaving',
        (error !== undefined || hasDoubts || chan.stream?.needsHome === true) && 'failure',
        (senders.first?.wasOvertaken === true || receivers.first?.wasOvertaken === true) && 'overtaken',
      ],
      home.buffer.count,
    )
    return way === 'ring'
  }
  /** Returns true if the channel has a ring afterwards. */
  tryOpen(): boolean {
    const home = this.#home
    const { chan, capacity, room } = home
    if (this.#canOpen()) home.preview?.interrupt()
    this.#isWanted = true
    this.isOpening = this.#canOpen() && home.granted > 0
    if (this.isOpening) home.peers!.revoke()
    if (this.isOpening || !this.#canOpen() || !room!.isSettled) return chan.port !== undefined
    if ([...home.senders, ...home.receivers].some(waiter => waiter.needsHold)) return false
    const spareCells = home.overflow === 'wait' ? 0 : SPARE_CELLS_FOR_OVERFLOW
    const cells = Math.max(Math.min(capacity, FIRST_CELLS) + spareCells, MIN_CELLS)
    const hold = this.#rings.create(home.peers!.entry, cells)
    if (hold !== undefined && this.#fill(hold) && room!.lend(hold.seats.address)) return this.#use(hold)
    hold?.ring.abandon()
    if (hold !== undefined) this.#rings.retire(hold)
    this.#delayNext()
    return false
  }
  /** Copies the buffer into a ring that nobody knows yet. Returns false if that is not possible. */
  #fill({ ring }: RingHold): boolean {
    const { buffer, core, state } = this.#home
    const scratch = this.#rings.outgoing
    let index = 0
    try {
      // Ends are pinned when they are encoded, so they stay encoded, whatever becomes of the ring.
      for (let at = 0; at < buffer.count; at++)
        if (buffer.at(at) instanceof Carrier) buffer.replace(at, encoded(core, buffer.at(at)))
      if (!this.#canOpen()) return false // a user's codec has used the channel
      for (; index < buffer.count; index++) {
        scratch.encode(core, buffer.at(index))
        if (scratch.refersToShared || ring.push(scratch, 0) !== 'ok') break
      }
    } catch {
      core.channels.entries.undo() // The receiver on this thread may not need the codec that has failed.
    }
    scratch.clear()
    // Count this copy of the buffer to shared memory towards the limit on copying, even if it ends up unused.
    this.#home.wasRecopiedToSharedMemory = this.#receivesUntilSharedMemoryRetry > 0
    this.#receivesUntilSharedMemoryRetry = index - MAX_VALUES_TO_MOVE_TO_HEAP
    if (index < buffer.count) this.#misfits = index + 1
    else if (state === 'closed') ring.close()
    return this.#misfits === 0
  }
  #use(hold: RingHold): true {
    const { chan, core, buffer, room, receivers, senders } = this.#home
    this.#home.removeFirst(buffer.count)
    room!.publish()
    this.#watch(hold)
    const port = (chan.way = new Port(chan, this.#rings, hold))
    const since = core.platform.now() - SENIOR_AFTER_MS
    for (const waiter of receivers.takeAll()) port.add(waiter, false, since)
    for (const waiter of senders.takeAll()) port.add(waiter, true, since)
    port.settleBoth()
    return true
  }
  #watch(hold: RingHold): void {
    const { chan } = this.#home
    if (chan.capacity > FIRST_CELLS) hold.shrink = () => chan.requestBufferMoveToHeap('oversized')
    this.#rings.sweepLater(hold)
  }
  #delayNext(): void {
    this.#delayMs = Math.min(MAX_DELAY_MS, 2 * this.#delayMs || 1)
  }

  // ── moving ──────────────────────────────────────────────────────────────────────────────────────────────────

  /** Waits out the home's minimum stay with a timer, because no further frame may come while the channel has a ring. */
  considerMoveAfterStay(): void {
    const { core, peers } = this.#home
    const { staysUntil } = peers!.placement
    if (core.platform.now() >= staysUntil) peers!.considerMove()
    else core.timers.set((this.#stayTimer ??= new Alarm(() => this.considerMoveAfterStay())), staysUntil)
  }
  /** False if the channel's ring has a large backlog, has never been used by `thread`, or serves other threads' waiters. */
  canMoveTo(thread: number): boolean {
    const { chan, peers } = this.#home
    if (chan.port === undefined) return true
    const { ring, seats } = chan.port.hold
    return ring.count <= MAX_VALUES_TO_MOVE && peers!.waiters.isEmpty && seats.threads.includes(thread)
  }
  /** Makes `thread` the home of the ring, if there is one. This thread goes on using it as a peer. */
  handOver(thread: number): RingLocation | undefined {
    const { chan, peers } = this.#home
    const hold = chan.port?.hold
    if (hold === undefined) return undefined
    peers!.entry.ringHold = hold
    hold.shrink = undefined
    hold.seats.home = thread
    return [hold.seats.address, hold.owner]
  }
  /** Takes charge of the ring that has come with the home. It stays open only if this thread was still using it. */
  takeOver(location: RingLocation): void {
    const { chan, core, peers } = this.#home
    const wasInUse = chan.port !== undefined
    const { hold } = chan.port ?? this.#rings.rejoin(chan, peers!.entry, location)
    peers!.entry.ringHold = undefined
    this.#watch(hold)
    // Nobody has taken the values back if a thread has ended during the move.
    const hasLostThread = hold.seats.threads.some(thread => core.peers.hasLost(thread))
    if (hasLostThread) chan.requestBufferMoveToHeap('threadEnded')
    else if (!wasInUse || hold.ring.state === 'sealed') chan.requestBufferMoveToHeap('sealed')
  }

  // ── taking back ─────────────────────────────────────────────────────────────────────────────────────────────

  /** Gives up the ring if the home's thread only passes values to itself, which is faster in its own heap. */
  noteLocalUse(valuesInARow: number): void {
    if (valuesInARow < this.#localValuesToSeal || this.#home.room!.gauge!.hasPollingPeer) return
    this.#localValuesToSeal *= 2
    this.#isWanted = false
    this.#home.chan.requestBufferMoveToHeap('localUse')
  }
  /** Seals the ring, and moves its values and this thread's waiters to the home. */
  takeBack(port: Port): void {
    const home = this.#home
    const { core, buffer } = home
    const { ring } = port.hold
    const { receivers, senders } = port.detach()
    const scratch = this.#rings.remaining
    ring.empty(scratch, () => buffer.push(retain(scratch.borrow(core))))
    home.room!.takeBack(buffer.count)
    this.#receivesUntilSharedMemoryRetry = Math.min(this.#receivesUntilSharedMemoryRetry - ring.received, buffer.count)
    for (const waiter of receivers) home.receivers.add(waiter)
    for (const waiter of senders) home.senders.add(waiter)
    this.#dismissSeats(port.hold, receivers.length + senders.length > 0)
    if (ring.received + buffer.count < MIN_USEFUL_VALUES) this.#delayNext()
    else this.#delayMs = 0
    const { isClosed } = ring
    this.#rings.retire(port.hold)
    if (isClosed && home.state === 'open') home.close()
    else home.settle()
    this.retry()
  }
  /** Notes how each thread has used the ring, wakes the others so that they leave it, and awaits those with waiters. */
  #dismissSeats({ seats }: RingHold, hasOwnWaiters: boolean): void {
    const home = this.#home
    const { core, chan, peers } = home
    const parked = new Set<number>()
    for (const seat of seats.all) {
      const thread = seats.threadIn(seat)
      const [received, sent] = [seats.hasTried(seat, RECEIVERS), seats.hasTried(seat, SENDERS)]
      if (seat === seats.own) {
        home.received += Number(received)
        home.sent += Number(sent)
        // Otherwise this thread may have left the ring as a peer, so that its waiters are on their way like any others.
        if (hasOwnWaiters) continue
      }
      for (const peer of peers!.all.filter(peer => peer.thread === thread)) {
        peer.received ||= received
        peer.sent ||= sent
      }
      if (core.peers.hasLost(thread)) continue
      if (seat !== seats.own) core.channels.sendToPeer(thread, chan.key!, WAKE, 0, 0, 0)
      this.#awaitsSenders ||= seats.isParked(seat, SENDERS)
      if (seats.isParked(seat, RECEIVERS) || seats.isParked(seat, SENDERS)) parked.add(thread)
    }
    if (parked.size === 0) return
    this.#awaited = { threads: parked, cancelTimer: core.later(WAITER_REQUEUE_TIMEOUT_MS, () => this.#resume()) }
    home.pauses++
    home.areSendersPaused = true
    home.returningReceivers = seats.takers
  }

  /** Returns true if the home will close once the senders of a sealed ring are back. */
  deferClose(): boolean {
    return (this.isClosePending ||= this.#awaitsSenders && this.#home.buffer.count < this.#home.capacity)
  }
  #closeIfPending(): void {
    if (!this.isClosePending) return
    this.isClosePending = false
    if (this.#home.state === 'open') this.#home.close()
  }

  /** Handles REQUEUED. */
  onRequeued(thread: number, ringId: number, requeued: Requeued): void {
    const { chan, peers } = this.#home
    if (chan.port?.hold.seats.ringId === ringId) chan.requestBufferMoveToHeap('sealed')
    if (this.#awaited === undefined) return
    for (const [ticket, arrival] of requeued) {
      const waiter = peers!.waiters.get(thread, ticket)
      if (waiter !== undefined) waiter.arrival = arrival
    }
    this.stopAwaiting(thread)
  }
  stopAwaiting(thread: number): void {
    const threads = this.#awaited?.threads
    if (threads?.delete(thread) === true && threads.size === 0) this.#resume()
  }
  #resume(): void {
    const home = this.#home
    this.#endWait()
    sortByArrival(home.receivers)
    sortByArrival(home.senders)
    home.settle()
    home.dropExcess()
    this.#closeIfPending()
    home.peers?.considerMove()
    this.retry()
  }
  #endWait(): void {
    if (this.#awaited === undefined) return
    const home = this.#home
    this.#awaited.cancelTimer()
    this.#awaited = undefined
    this.#awaitsSenders = false
    home.pauses--
    home.areSendersPaused = false
    home.returningReceivers = 0
  }
}

/** Waiters that were never in the ring have come after those that were. */
function sortByArrival(queue: WaitQueue): void {
  const { early = [], late = [] } = Object.groupBy(queue.takeAll(), ({ arrival }) =>
    arrival === undefined ? 'late' : 'early',
  )
  for (const waiter of [...early.toSorted((a, b) => (a.arrival! - b.arrival!) | 0), ...late]) queue.add(waiter)
}

export function moveBufferToHeapIfNeeded(chan: Chan, port: Port, reason: ReasonToMoveBufferToHeap): void {
  if (chooseBufferLocation('ring', [reason], port.ring.count) === 'home') leaveRing(chan, port)
}
/** Seals a channel's ring. The home takes its values back, and any other thread sends its waits to the home. */
function leaveRing(chan: Chan, port: Port): void {
  if (chan.home !== undefined) return chan.home.ringControl!.takeBack(port)
  const { core, proxy } = chan
  const { ring, seats } = port.hold
  const { ringId } = seats
  ring.seal()
  proxy!.closed ||= ring.isClosed
  const { receivers, senders } = port.detach()
  core.channels.rings!.retireHoldOf(proxy!.entry)
  const waits = [...receivers, ...senders] as Wait[]
  for (const wait of waits) chan.reenter(wait)
  const arrivals: Requeued = waits.flatMap(({ ticket, arrival }) => (arrival === undefined ? [] : [[ticket, arrival]]))
  core.channels.rings!.reportThreadLeftRingBuffer(proxy!.entry, ringId, core.platform.thread, arrivals)
}
