// One thread's use of a channel whose buffer is a ring. The thread performs its own operations and keeps its own waiters.
// Other threads only wake it, with a WAKE frame, when its waiters should try again.
//
// Invariants:
// - No value or slot is on its way to a waiter. So a waiter is withdrawn, and a select is decided, without a message.
// - While values or slots are available, as many parked threads have been woken, earliest first, or have a timer.
// - A thread's waiters are served in order, and none ahead of a senior waiter of another thread that answers (seats.ts).
// - The home's port also serves the operations that other threads had sent to the home before they found the ring.
// - Whatever the ring cannot do seals it. The home then takes its values and waiters back (../ring-control.ts).
import { WAKE } from '../../frames/channel-frame.ts'
import { Alarm } from '../../timers.ts'
import type { Cell } from '../../turns/cell.ts'
import { MovedBytes, refusingMoved } from '../../values/transfer.ts'
import type { Chan } from '../channel.ts'
import { closedError, goneError } from '../errors.ts'
import { MAX_VALUES_TO_MOVE } from '../placement.ts'
import { CAN_RECEIVE, CAN_SEND, DRAINED, IS_DRAINED, NOTHING, type SendMethodName, type ChannelAccess } from '../way.ts'
import type { ChannelThread } from '../thread.ts'
import { discard, type HeldValue, hold, isDetached, packable, release, retain, WHOLE_VALUE_ONLY } from '../value.ts'
import { type Wait, type Waiter, WaitQueue } from '../waiter.ts'
import { log2 } from './arena.ts'
import type { Scratch } from './encoding.ts'
import { shouldMoveChannelToReceiver, shouldMoveChannelToSender, shouldMoveChannelToWaiter } from './placement.ts'
import { PACKED_WITH_ENDS, type Ring, type RingOutcome, type Takers } from './ring.ts'
import type { RingHold, Rings } from './rings.ts'
import { OVERDUE_AFTER_MS, RECEIVERS, type Seats, SENDERS, type Side } from './seats.ts'

/**
 * A wake-up costs many times as much as a value. So a thread that is woken in a burst naps when it parks again: it is then
 * woken for a share of the buffer or when its partner pauses, and otherwise by its own timer after this long.
 */
const NAP_MS = 2
/** How long a waiting sender or receiver sleeps while all other cores are busy, as each wake-up then displaces work. */
const SLEEP_WHEN_CORES_BUSY_MS = 8
/** That share, by side. Senders are woken earlier, so that they refill the buffer before its receivers run out. */
const SHARE_TO_WAKE = [0.75, 0.5] as const
const MIN_CAPACITY_FOR_NAPS = 16
const MAX_UNCHECKED_OPERATIONS = 32
/** After a poll for an answer has failed, the next ones are skipped. Their number doubles with each failure, up to this. */
const MAX_SKIPPED_POLLS = 1024
/** A blocked send or receive that others overtake for this long in total is queued on the channel's owning thread. */
const MAX_WAITER_STARVATION_MS = 50
/** The delay before a select that another channel has claimed is tried again. */
const CLAIM_RETRY_MS = 1
/** Placement is checked whenever the number of values that a thread has received in a row doubles from this many. */
const MIN_RECEIVED_IN_A_ROW = 16
const SENDS_PER_PLACEMENT_CHECK = 64
const WAITS_PER_PLACEMENT_CHECK = 16

/** Why a queue's waiters were not all served. 'behind': there is a senior waiter, or no value or slot. */
type Obstacle = 'none' | 'behind' | 'claimed'

const isCase = ({ claimAt, local }: Waiter): boolean => claimAt >= 0 || local !== undefined

/** The waiters of one side, which their thread shows in its seat. */
class PortQueue extends WaitQueue {
  readonly #port: Port
  readonly side: Side
  count = 0
  hasTried = false
  isServing = false
  naps = false
  /** The number of receivers that are cases of a select. They never nap, or a later event could win ahead of their value. */
  selects = 0
  /** Waits that must not overtake earlier ones of this thread, which the home is about to serve. */
  held: WaitQueue | undefined = undefined
  constructor(port: Port, side: Side) {
    super()
    this.#port = port
    this.side = side
  }
  override remove(waiter: Waiter): void {
    super.remove(waiter)
    this.count--
    this.#port.onRemoved(this, waiter)
  }
}

export class Port implements ChannelAccess<Wait> {
  readonly kind = 'ring'
  readonly hold: RingHold
  readonly ring: Ring
  readonly #seats: Seats
  readonly #chan: Chan
  readonly #core: ChannelThread
  readonly #rings: Rings
  readonly #receivers = new PortQueue(this, RECEIVERS)
  readonly #senders = new PortQueue(this, SENDERS)
  #timer: Alarm | undefined = undefined
  /** The receiver for which a value is being taken, and which the seat no longer counts as a taker. */
  #taking: Waiter | undefined = undefined
  /** The binary logarithm of the values received in a row, when placement was last checked. */
  #checkedDoublings = 0
  #sendsUntilCheck = SENDS_PER_PLACEMENT_CHECK
  #receiveWaits = 0
  #skippedPolls = 0
  #nextSkippedPolls = 1
  #isOwing = false
  /** When this port last woke a thread, and the thread's count of pauses at that time. */
  #wokeAt = -Infinity
  #wokeAtPause = -1
  /** True if code on this thread has sent since the last receive, and has not had to wait. */
  #isFeeding = false

  constructor(chan: Chan, rings: Rings, hold: RingHold) {
    this.hold = hold
    this.ring = hold.ring
    this.#seats = hold.seats
    this.#chan = chan
    this.#core = chan.core
    this.#rings = rings
  }
  /** Call this after anything that may have sealed the ring. A port that is detached must not touch it. */
  #isAttached(): boolean {
    return this.#chan.way === this
  }

  // ── operations that do not wait ─────────────────────────────────────────────────────────────────────────────

  put(value: unknown, owner: Cell | undefined): HeldValue {
    const mayDrop = this.#chan.overflow !== 'wait'
    const reserved = this.#reserved(this.#senders, false)
    if (!this.#hasRoom(reserved, 'send')) return mayDrop ? this.#chan.way.put(value, owner) : hold(this.#core, value)
    const scratch = this.#rings.outgoing
    scratch.encode(this.#core, value)
    const outcome = this.#push(scratch, reserved)
    const unsent = outcome === 'ok' ? NOTHING : scratch.keep(this.#core)
    this.#afterPush(outcome)
    // With an overflow policy, a sender must not wait, so the channel's next way gets the value at once.
    return mayDrop && unsent !== NOTHING ? this.#chan.way.put(release(this.#core, unsent, undefined), owner) : unsent
  }
  /** Sends a value if the shared-memory buffer has room. A `trySend` may overtake senders that are already waiting. */
  offer(value: unknown, call: SendMethodName, owner: Cell | undefined): boolean {
    const core = this.#core
    const reserved = this.#reserved(this.#senders, call === 'trySend')
    // As in Go, a waiting receiver makes a try succeed even if the buffer is full of values for other waiting receivers.
    const takers = call === 'trySend' ? this.#seats : undefined
    if (!this.#hasRoom(reserved, call, takers))
      return this.#chan.way !== this && this.#chan.way.offer(value, call, owner)
    const scratch = this.#rings.outgoing
    if (value instanceof MovedBytes) {
      value.check()
      scratch.encode(core, value.bytes)
    } else if (typeof value !== 'object') scratch.encode(core, value)
    else refusingMoved(WHOLE_VALUE_ONLY, () => scratch.encode(core, value))
    const outcome = this.#push(scratch, reserved, takers)
    if (outcome !== 'ok') this.#dropEncoded(scratch)
    else if (value instanceof MovedBytes) value.discard()
    this.#afterPush(outcome)
    if (outcome === 'closed') throw closedError(this.#chan.id, call)
    return outcome === 'ok' || (this.#chan.way !== this && this.#chan.way.offer(value, call, owner))
  }
  #hasRoom(reserved: number, call: SendMethodName, takers?: Takers): boolean {
    if (this.#chan.way !== this) return false
    const room = this.#chan.overflow === 'wait' ? this.ring.room(reserved, takers) : this.ring.state
    if (room === 'closed') throw closedError(this.#chan.id, call)
    if (room === 'sealed') this.#chan.requestBufferMoveToHeap('sealed')
    return room === 'ok'
  }
  #push(scratch: Scratch, reserved: number, takers?: Takers): RingOutcome {
    // The value's getters and codecs may have used the channel.
    if (this.#chan.way !== this) return 'sealed'
    const { overflow } = this.#chan
    if (overflow !== 'wait') reserved = -this.#allowedExcess()
    // A value that is dropped at once needs no copy, and must not seal the ring if it could not enter it.
    if (overflow === 'dropNewest' && this.ring.room(reserved) === 'blocked') return this.#dropNewest(scratch)
    if (scratch.refersToShared) return 'sealed'
    const outcome = this.ring.push(scratch, reserved, overflow === 'wait' ? takers : undefined)
    if (outcome === 'blocked' && overflow === 'dropNewest') return this.#dropNewest(scratch)
    if (outcome !== 'ok') return outcome
    this.#sendsUntilCheck--
    if (scratch.hasEnds) this.#core.channels.entries.begin()
    if (!this.hold.needsSweep) this.#rings.sweepLater(this.hold)
    this.#isFeeding = this.#rings.hasSent = true
    if (overflow === 'dropOldest') this.#dropOldest()
    return outcome
  }
  /** `dropOldest` sends before it drops, so that no receiver finds the buffer empty in between. */
  #allowedExcess(): number {
    return this.#chan.overflow === 'dropOldest' ? Infinity : this.#seats.takers
  }
  #dropNewest(scratch: Scratch): 'ok' {
    this.#dropEncoded(scratch)
    this.#chan.dropped('overflow')
    return 'ok'
  }
  /** Drops the oldest values, until the rest fit into the buffer or have waiting receivers. */
  #dropOldest(): void {
    const { ring } = this
    const scratch = this.#rings.remaining
    while (ring.pop(scratch, this.#chan.capacity + this.#seats.takers, true) === 'ok') {
      if (scratch.tag === PACKED_WITH_ENDS) discard(this.#core, scratch.borrow(this.#core))
      this.#chan.dropped('overflow')
    }
    ring.freeTaken() // a ring that is never full would keep a block for each of its cells
  }
  #dropEncoded(scratch: Scratch): void {
    scratch.clear()
    this.#core.channels.entries.undo()
  }
  #afterPush(outcome: RingOutcome): void {
    if (this.#chan.way !== this) return
    if (outcome === 'sealed') this.#chan.requestBufferMoveToHeap('sealed')
    else if (this.#seats.mayNeedWaking(RECEIVERS)) this.#wake(this.#receivers, false)
    if (this.#sendsUntilCheck <= 0) this.#checkSenderPlacement()
  }
  #checkSenderPlacement(): void {
    const { proxy } = this.#chan
    this.#sendsUntilCheck = SENDS_PER_PLACEMENT_CHECK
    if (this.#isAttached() && proxy !== undefined && shouldMoveChannelToSender(this.hold, proxy.entry))
      this.#requestChannelMove()
  }
  /** Returns false if the home stays for its backlog, as it does without a ring. Those values then outlive this thread. */
  #requestChannelMove(): boolean {
    if (this.ring.count > MAX_VALUES_TO_MOVE) return false
    this.#chan.proxy!.requestHome()
    return true
  }

  get(isTry: boolean, isPoll: boolean): HeldValue {
    const chan = this.#chan
    const reserved = this.#reserved(this.#receivers, isPoll)
    if (isPoll && chan.way === this && chan.proxy !== undefined) this.#notePoll()
    const scratch = this.#rings.incoming
    const outcome = chan.way === this ? this.ring.pop(scratch, reserved) : 'blocked'
    if (outcome === 'sealed') chan.requestBufferMoveToHeap('sealed')
    if (outcome === 'closed') return DRAINED
    if (outcome !== 'ok') return chan.way.kind === 'local' ? chan.way.get(isTry, isPoll) : NOTHING
    if (this.ring.receivedInARow === 1) {
      // Drops end each run of a slow receiver, which never waits. So its runs count towards the home, as waits do.
      if (chan.overflow === 'dropOldest') this.#noteReceiveWait()
      else this.#noteReceiver()
    }
    let value = scratch.borrow(this.#core)
    // Serving this thread's waiters may use the scratch again.
    if (this.#senders.first !== undefined) value = retain(value)
    if (this.#seats.mayNeedWaking(SENDERS)) this.#wake(this.#senders, false)
    if (this.ring.receivedInARow % MIN_RECEIVED_IN_A_ROW === 0) this.#checkPlacement()
    return value
  }
  /** Once several threads receive, the senders check placement, because they may have sent all their values already. */
  #noteReceiver(): void {
    const seats = this.#seats
    if (!seats.noteReceiver()) return
    for (const seat of seats.all) {
      if (seat === seats.own) this.#checkSenderPlacement()
      else if (seats.hasTried(seat, SENDERS)) this.#post(seats.threadIn(seat), false)
    }
  }
  #noteReceiveWait(): void {
    const { proxy } = this.#chan
    this.#noteReceiver()
    if (proxy === undefined || ++this.#receiveWaits % WAITS_PER_PLACEMENT_CHECK !== 0) return
    if (shouldMoveChannelToWaiter(this.hold, proxy.entry, this.#receiveWaits)) this.#requestChannelMove()
  }
  /** A thread that polls gets the home. Its tries then stay exact if the ring is sealed, and outlive other workers. */
  #notePoll(): void {
    this.#chan.proxy!.slots.findGauge()?.notePollingPeer()
    this.#requestChannelMove()
  }
  /**
   * Polls the ring for a moment, if this thread has just sent to another one, which may answer at once. That is several
   * times as quick as a wake-up. Returns true if `get` should be tried again.
   */
  awaitAnswer(): boolean {
    const { platform } = this.#core
    if (!this.#rings.hasSent || this.#seats.parkedThreads(RECEIVERS) > 0 || this.#skippedPolls-- > 0) return false
    this.#rings.pause()
    if (!this.#isAttached()) return true
    const hasAnswer = platform.spinUntil?.(() => this.ring.available(false) > 0) === true
    this.#skippedPolls = hasAnswer ? 0 : this.#nextSkippedPolls
    this.#nextSkippedPolls = hasAnswer ? 1 : Math.min(MAX_SKIPPED_POLLS, 2 * this.#nextSkippedPolls)
    return hasAnswer
  }
  /** The home belongs on the only receiving thread, which needs no ring if it is also the only sending one. */
  #checkPlacement(): void {
    const { home, proxy } = this.#chan
    const { receivedInARow, ownInARow } = this.ring
    if (log2(receivedInARow) === this.#checkedDoublings || !this.#isAttached()) return
    this.#checkedDoublings = log2(receivedInARow)
    if (home !== undefined) return home.ringControl!.noteLocalUse(ownInARow)
    if (shouldMoveChannelToReceiver(this.hold, proxy!.entry) && !this.#requestChannelMove()) this.#checkedDoublings = 0
  }
  /** True if a receiver should first let a sender on its thread fill the buffer, as other threads may run out of values. */
  shouldYieldToSender(): boolean {
    if (!this.#isFeeding || this.#core.platform.afterMicrotasks === undefined) return false
    this.#isFeeding = false
    return this.#isAttached() && this.#seats.haveOthersTried(RECEIVERS)
  }

  /** Returns how many values or slots a new operation must leave to waiters: all of them if it must queue. */
  #reserved(queue: PortQueue, isTry: boolean): number {
    const { side } = queue
    if (!queue.hasTried) this.#noteTry(queue)
    const remoteWaits = this.#chan.remoteWaits?.size ? this.#chan.countRemoteWaits(side === SENDERS) : 0
    if (this.#seats.parkedThreads(side) === 0 && remoteWaits === 0 && queue.held === undefined) return 0
    if (queue.first !== undefined) this.#settle(queue)
    if (!this.#isAttached()) return 0
    if (isTry) return this.#seats.waiters(side) + remoteWaits
    if (queue.first !== undefined || remoteWaits > 0 || queue.held !== undefined) return Infinity
    return this.#slotsReservedForEarlierWaiters(side, undefined)
  }
  /**
   * Counts the buffer slots kept for earlier waiters. Unresponsive threads never get all, or they would block others.
   */
  #slotsReservedForEarlierWaiters(side: Side, arrival: number | undefined): number {
    const reserved = this.#seats.countSlotsKeptForOlderWaiters(side, arrival, this.#core.platform.now())
    return reserved === Infinity ? reserved : Math.min(reserved, this.#chan.capacity >> 1)
  }
  #noteTry(queue: PortQueue): void {
    queue.hasTried = true
    this.#seats.noteTry(queue.side)
  }

  /** Flags (way.ts) for the channel operations that would not block. */
  get readiness(): number {
    const { ring } = this
    const isDrained = ring.isClosed && ring.count === 0
    const canSend = this.#chan.overflow !== 'wait' || ring.available(true) > 0
    return (ring.available(false) && CAN_RECEIVE) | (canSend ? CAN_SEND : 0) | (isDrained ? IS_DRAINED : 0)
  }

  close(mayBeClosed: boolean): void {
    // A send that was not awaited gets its slot, if there is one, whoever waits elsewhere.
    this.#serve(this.#senders, false)
    // So do the waiting sends of other threads, which only the home can admit before it closes.
    const mayClose = this.#isAttached() && (this.#seats.parkedThreads(SENDERS) === 0 || this.ring.room(0) !== 'ok')
    const outcome = mayClose ? this.ring.close() : 'sealed'
    if (outcome === 'sealed') this.#chan.requestBufferMoveToHeap(mayClose ? 'sealed' : 'order')
    if (outcome === 'ok') this.settleBoth()
    else if (outcome === 'sealed' || !mayBeClosed) this.#chan.accessViaOwnerThread().close(mayBeClosed)
  }

  // ── waiters ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Queues a blocked send or receive. If earlier ones wait on the channel's owning thread, it goes there too. */
  enter(wait: Wait): void {
    const queue = wait.sends ? this.#senders : this.#receivers
    if (!queue.hasTried) this.#noteTry(queue)
    if (queue.held !== undefined) queue.held.add(wait)
    else if (this.#chan.countRemoteWaits(wait.sends) === 0) this.queue(wait, wait.sends)
    else if (this.ring.available(wait.sends) === 0) this.#chan.accessViaOwnerThread().enter(wait)
    else (queue.held = new WaitQueue()).add(wait)
  }
  /** Queues the held waits, if the home has answered all waits before them. */
  releaseHeld(): void {
    for (const queue of [this.#receivers, this.#senders]) {
      const { held, side } = queue
      if (held === undefined || this.#chan.countRemoteWaits(side === SENDERS) > 0) continue
      queue.held = undefined
      while (held.first !== undefined) {
        const wait = held.first as Wait
        held.remove(wait)
        this.#chan.reenter(wait)
      }
    }
  }
  get hasHeld(): boolean {
    return (this.#receivers.held ?? this.#senders.held) !== undefined
  }
  queue(waiter: Waiter, sends: boolean): void {
    this.add(waiter, sends, this.#core.platform.now())
    if (sends) this.#isFeeding = false
    else this.#noteReceiveWait()
    this.#settle(sends ? this.#senders : this.#receivers)
  }
  /** Queues a waiter without trying to serve it. */
  add(waiter: Waiter, sends: boolean, since: number): void {
    const queue = sends ? this.#senders : this.#receivers
    waiter.arrival = this.#seats.nextArrival()
    waiter.since = since | 0
    queue.add(waiter)
    if (!sends) this.#seats.addTakers(1)
    const isSelect = !sends && isCase(waiter)
    if (isSelect) queue.selects++
    this.#seats.show(queue.side, ++queue.count, queue.first!)
    if (queue.count === 1) this.#rings.parkedQueues++
    if (queue.count === 1 || (isSelect && this.#seats.isNapping(this.#seats.own, RECEIVERS))) this.#park(queue)
  }
  #park(queue: PortQueue): void {
    const naps = queue.naps && queue.selects === 0
    this.#seats.park(queue.side, naps)
    if (!naps) return
    const { platform } = this.#core
    // A timer is due up to a millisecond late.
    this.#checkBy(platform.now() + (platform.isCrowded?.() === true ? SLEEP_WHEN_CORES_BUSY_MS : NAP_MS) - 1)
  }
  onRemoved(queue: PortQueue, waiter: Waiter): void {
    if (queue.side === RECEIVERS && waiter !== this.#taking) {
      this.#seats.addTakers(-1)
      if (this.#chan.overflow === 'dropOldest') this.#dropOldest()
    }
    if (queue.side === RECEIVERS && isCase(waiter)) queue.selects--
    if (queue.first !== undefined) return this.#seats.show(queue.side, queue.count, queue.first)
    this.#rings.parkedQueues--
    if (this.#seats.unpark(queue.side) && !queue.isServing) this.#wake(queue, true)
  }
  /** Ends the use of the ring. Returns the waiters, which the seat goes on showing until the home has them all. */
  detach(): { receivers: Waiter[]; senders: Waiter[] } {
    this.#chan.way = this.#chan.accessViaOwnerThread()
    if (this.#timer !== undefined) this.#core.timers.clear(this.#timer)
    const takeAll = (queue: PortQueue): Waiter[] => {
      if (queue.first !== undefined) this.#rings.parkedQueues--
      const waiters = [...queue.takeAll(), ...(queue.held?.takeAll() ?? [])]
      queue.held = undefined
      return waiters
    }
    return { receivers: takeAll(this.#receivers), senders: takeAll(this.#senders) }
  }

  settleBoth(): void {
    this.#settle(this.#senders)
    this.#settle(this.#receivers)
  }
  /** Serves this thread's waiters as far as possible, and wakes the threads whose turn is next. */
  #settle(queue: PortQueue): void {
    if (this.#isAttached()) this.#wake(queue, true, this.#serve(queue))
  }
  #serve(queue: PortQueue, yieldsToSeniors = true): Obstacle {
    if (queue.isServing) return 'none'
    let obstacle: Obstacle = 'none'
    queue.isServing = true
    // This thread's waiters on the other side may make way for more.
    for (let count = Infinity; queue.count > 0 && queue.count < count && this.#isAttached();) {
      count = queue.count
      obstacle = this.#serveInOrder(queue, yieldsToSeniors)
      if (queue.count < count) this.#wake(queue.side === SENDERS ? this.#receivers : this.#senders, false)
    }
    queue.isServing = false
    if (this.ring.receivedInARow >= MIN_RECEIVED_IN_A_ROW) this.#checkPlacement()
    if (this.#sendsUntilCheck <= 0) this.#checkSenderPlacement()
    if (obstacle === 'claimed') this.#checkBy(this.#core.platform.now() + CLAIM_RETRY_MS)
    return obstacle
  }
  #serveInOrder(queue: PortQueue, yieldsToSeniors: boolean): Obstacle {
    const { side } = queue
    let obstacle: Obstacle = 'none'
    for (let waiter = queue.first; waiter !== undefined && this.#isAttached();) {
      const hasRivals = yieldsToSeniors && this.#seats.parkedThreads(side) > 1
      const reserved = hasRivals ? this.#slotsReservedForEarlierWaiters(side, waiter.arrival) : 0
      if (reserved === Infinity) return 'behind'
      const outcome = side === SENDERS ? this.#admit(queue, waiter, reserved) : this.#deliver(queue, waiter)
      if (outcome === 'blocked') return obstacle === 'none' ? 'behind' : obstacle
      if (outcome === 'sealed') this.#chan.requestBufferMoveToHeap('sealed')
      if (outcome === 'claimed') obstacle = outcome
      waiter = outcome === 'claimed' ? waiter.next : queue.first
    }
    return obstacle
  }
  #deliver(queue: PortQueue, waiter: Waiter): RingOutcome | 'claimed' {
    if (this.ring.available(false) === 0) return 'blocked'
    const claim = this.#claim(queue, waiter)
    if (claim !== 'held') return claim
    const scratch = this.#rings.incoming
    // One taker too many would let a try overfill the buffer. One too few would make an overflow policy drop a value.
    this.#taking = this.#chan.overflow === 'wait' ? waiter : undefined
    if (this.#taking !== undefined) this.#seats.addTakers(-1)
    const outcome = this.ring.pop(scratch, 0)
    if (outcome === 'ok' && this.ring.receivedInARow === 1) this.#noteReceiver()
    const isComplete = this.#endClaim(queue, waiter, outcome)
    if (!isComplete && this.#taking !== undefined) this.#seats.addTakers(1)
    this.#taking = undefined
    if (!isComplete) return outcome
    if (outcome === 'ok') waiter.deliver(scratch.borrow(this.#core))
    else waiter.ended()
    return outcome
  }
  #admit(queue: PortQueue, waiter: Waiter, reserved: number): RingOutcome | 'claimed' {
    let outcome = this.ring.room(reserved)
    if (outcome === 'blocked' || outcome === 'sealed') return outcome
    const scratch = this.#rings.outgoing
    let failure: Error | undefined
    try {
      if (isDetached(waiter.value)) throw goneError()
      scratch.encode(this.#core, outcome === 'ok' ? packable(waiter.value) : undefined)
    } catch (error) {
      failure = error as Error
    }
    // A user's codec may have ended the wait.
    const claim = waiter.queue === queue ? this.#claim(queue, waiter) : 'ok'
    if (claim === 'held' && outcome === 'ok' && failure === undefined) outcome = this.#push(scratch, reserved)
    const isComplete = claim === 'held' && this.#endClaim(queue, waiter, outcome)
    this.#dropEncoded(scratch)
    if (!isComplete) return claim === 'held' ? outcome : claim
    if (failure !== undefined) waiter.fail(failure)
    else if (outcome === 'ok') waiter.accepted()
    else waiter.ended()
    return outcome
  }
  /** Keeps other channels from choosing a waiter's select. 'ok' means that the select had ended, and the waiter is removed. */
  #claim(queue: PortQueue, waiter: Waiter): 'held' | 'claimed' | 'ok' {
    const { claimAt, claimWord, local } = waiter
    const claim = claimAt >= 0 ? this.#core.claims.hold(claimAt, claimWord) : local?.settled === true ? 'gone' : 'won'
    if (claim !== 'gone') return claim === 'won' ? 'held' : 'claimed'
    queue.remove(waiter)
    discard(this.#core, waiter.value)
    return 'ok'
  }
  /** Returns true if the outcome completes the waiter, which then has left its queue. */
  #endClaim(queue: PortQueue, waiter: Waiter, outcome: RingOutcome): boolean {
    const { claimAt, claimWord, local } = waiter
    if (outcome === 'blocked' || outcome === 'sealed') {
      if (claimAt >= 0) this.#core.claims.release(claimAt, claimWord)
      return false
    }
    if (claimAt >= 0) this.#core.claims.chooseHeld(claimAt, claimWord)
    else if (local !== undefined) local.settled = true
    queue.remove(waiter)
    return true
  }

  // ── wake-ups ────────────────────────────────────────────────────────────────────────────────────────────────

  /** Wakes a parked thread for each value or slot, earliest first. Unless it `isUrgent`, one that naps may have to wait. */
  #wake(queue: PortQueue, isUrgent: boolean, obstacle?: Obstacle): void {
    const { side } = queue
    const seats = this.#seats
    let withNapping = true
    while (this.#isAttached() && seats.parkedThreads(side) > (obstacle === undefined ? 0 : Math.min(1, queue.count))) {
      const now = this.#core.platform.now()
      const seat = seats.nextToWake(side, now, withNapping, obstacle === undefined || obstacle === 'behind')
      // Later threads are woken when this one has been served, or has lost its precedence.
      if (seat < 0) return
      if (seat === seats.own && obstacle === 'behind') return this.#checkBy(seats.overdueAt)
      const available = this.ring.available(side === SENDERS)
      if (available <= seats.wokenThreads) return available > 0 ? this.#checkBy(seats.overdueAt) : undefined
      const isNapping = !isUrgent && seats.isNapping(seat, side)
      const missing = SHARE_TO_WAKE[side] * this.#chan.capacity - available
      if (isNapping && missing > 0) {
        if (!this.#isOwing) this.#rings.owe(this)
        this.#isOwing = true
        // Other threads fill or empty the buffer, too.
        seats.putOff(seat, side, Math.min(2 * MAX_UNCHECKED_OPERATIONS, missing) >> 1)
        if (seats.parkedThreads(side) === 1) return
        withNapping = false
        continue
      }
      const isBurst = this.#noteWakeUp(now) || isNapping
      if (seat === seats.own) {
        queue.naps = isBurst
        obstacle = this.#serve(queue)
      } else if (seats.tryWake(seat, side, now)) this.#post(seats.threadIn(seat), isBurst)
    }
  }
  /** Returns true if the wake-up continues a burst. */
  #noteWakeUp(now: number): boolean {
    const isBurst = now - this.#wokeAt < NAP_MS && this.#wokeAtPause === this.#rings.pauses
    this.#wokeAt = now
    this.#wokeAtPause = this.#rings.pauses
    return isBurst && this.#chan.capacity >= MIN_CAPACITY_FOR_NAPS
  }
  #post(thread: number, isBurst: boolean): void {
    const { channels, peers } = this.#core
    if (!peers.hasLost(thread)) channels.sendToPeer(thread, this.#chan.key!, WAKE, Number(isBurst), 0, 0)
  }
  wakeNapping(): void {
    this.#isOwing = false
    this.#wake(this.#receivers, true)
    this.#wake(this.#senders, true)
  }

  /** Handles WAKE. */
  onWake(isBurst: boolean): void {
    if (this.ring.state === 'sealed') return this.#chan.requestBufferMoveToHeap('sealed')
    this.#answer(this.#senders, isBurst)
    this.#answer(this.#receivers, isBurst)
    if (this.#senders.hasTried) this.#checkSenderPlacement()
  }
  #answer(queue: PortQueue, isBurst: boolean): void {
    const { first, side } = queue
    if (first === undefined) return
    const waitedMs = this.#seats.msSinceWoken(side, this.#core.platform.now())
    if (waitedMs < 0) return
    queue.naps = isBurst
    this.#park(queue)
    this.#settle(queue)
    if (waitedMs < OVERDUE_AFTER_MS || queue.first !== first || this.ring.available(side === SENDERS) > 0) return
    // A thread that is always late could be overtaken for ever. The home serves its waiter without it.
    if ((first.missedTurnMs += waitedMs) < MAX_WAITER_STARVATION_MS) return
    first.wasOvertaken = true
    this.#chan.requestBufferMoveToHeap('overtaken')
  }
  #checkBy(time: number): void {
    if (time === Infinity || !this.#isAttached()) return
    const timer = (this.#timer ??= new Alarm(() => this.#onTimer()))
    if (timer.slot < 0 || timer.due > time) this.#core.timers.set(timer, time)
  }
  #onTimer(): void {
    for (const queue of [this.#senders, this.#receivers]) {
      if (!this.#isAttached()) return
      if (queue.first !== undefined && this.#seats.isNapping(this.#seats.own, queue.side)) {
        queue.naps = this.ring.available(queue.side === SENDERS) > 0
        this.#park(queue)
      }
      this.#settle(queue)
    }
  }
}
