// A channel's home holds its buffer and wait queues. All operations on the channel are serialized on the home's thread.
//
// While the buffer is in a ring (ring/), the home only keeps track of its peers.
//
// Invariants, as in Go's chan.go:
// - No receiver waits while a value is available to it, and no sender waits while there is room.
// - buffer.count + granted <= capacity, where `granted` is the credit of other threads (peers.ts). Only a `trySend` on
//   another node (room.ts), and a value that a stopped receiver returns, can exceed that.
// - Values and waiters are both served in FIFO order.
// - A case of a select is chosen before it is completed (claims.ts). A case that another home has claimed is skipped
//   and retried later. A case whose select has completed leaves the queue.
import { EndsParcel } from '../frames/frame.ts'
import { withTimeout } from '../timeout.ts'
import { RingQueue } from '../turns/queues/ring-queue.ts'
import type { Chan, ChannelOverflow } from './channel.ts'
import { goneError } from './errors.ts'
import { discard, type HeldValue, isDetached, takeOffered, withEndsDecoded } from './value.ts'
import { type Loan, stopPrefetches } from './remote/loans.ts'
import type { ChannelPeers } from './remote/peers.ts'
import { CAN_RECEIVE, CAN_SEND, DRAINED, IS_DRAINED, NOTHING, RECEIVES, SENDS } from './way.ts'
import type { NextValuesForTryReceive } from './preview.ts'
import type { Room } from './remote/room.ts'
import type { RingControl } from './ring-control.ts'
import { choose, choosePair, type Waiter, WaitQueue } from './waiter.ts'
import type { ChannelThread } from './thread.ts'

/**
 * How often in a row a channel retries at once to complete a select that another channel has locked. Later retries wait
 * for a timer.
 */
const MAX_IMMEDIATE_RETRIES = 8
/** How long receivers wait for the value that a stopped one returns. Its thread may be blocked. */
const MAX_PAUSE_MS = 250
const RETURNED_AFTER_END =
  'a stopped receiver has returned a value to this closed channel, but its other receivers may have got its end; receive again to get the value'

export class Home {
  readonly chan: Chan
  readonly core: ChannelThread
  readonly capacity: number
  readonly overflow: ChannelOverflow
  readonly buffer = new RingQueue<HeldValue>(0)
  readonly senders = new WaitQueue()
  readonly receivers = new WaitQueue()
  /** In 'closing', new sends are refused, but values may still arrive: for reserved buffer space, or from `loans`. */
  state: 'open' | 'closing' | 'closed' = 'open'
  /** The buffer slots reserved for senders on other threads (their credit), which lets them send without waiting. */
  granted = 0
  /** The other threads that hold an end of the channel; undefined if there are none. */
  peers: ChannelPeers | undefined = undefined
  /** The loops with `prefetch` that may give values back; undefined if there are none. */
  loans: Loan[] | undefined = undefined
  /** Set while there are peers, if the channel has a buffer. */
  room: Room | undefined = undefined
  /** Moves the buffer into a ring and back. Set together with `room`, if the channel can have a ring. */
  ringControl: RingControl | undefined = undefined
  /** Until `received` reaches this count, the buffered values include some already copied to shared memory. */
  endOfValuesCopiedToSharedMemory = 0
  /** True if the buffered values were copied to shared memory a second time, for a thread that polls the channel. */
  wasRecopiedToSharedMemory = false
  /** A copy of the next values in shared memory, so that `tryReceive` on other threads of the process can take them. */
  preview: NextValuesForTryReceive | undefined = undefined
  /** The numbers of sends and receives by code on this thread, used to decide which thread should hold the channel. */
  sent = 0
  received = 0
  /** After a thread loss: the error for receivers if no sender is left, and for senders if no receiver is left. */
  noSender: Error | undefined = undefined
  noReceiver: Error | undefined = undefined
  /** The flags of `readiness` that some peer must be notified of. */
  awaitedFlags = 0
  /** While this is positive, receivers get neither values nor the end, since an earlier value is on its way back. */
  pauses = 0
  /** True while new senders must wait, because earlier ones are on their way back from a ring. */
  areSendersPaused = false
  /** The receivers that are on their way back from a ring. An overflow policy keeps one more value for each. */
  returningReceivers = 0
  /** How many values at the front of the buffer have returned since the latest pause began. */
  #returned = 0
  #hasEndedReceiver = false
  /**
   * How many confirmations of values sent to other threads are pending. The channel cannot end while one may return.
   */
  #pendingDeliveryConfirmations = 0
  #isRetryScheduled = false
  /** How often in a row this channel has retried to complete waiting selects that another channel had locked. */
  #retries = 0

  constructor(chan: Chan) {
    this.chan = chan
    this.core = chan.core
    this.capacity = chan.capacity
    this.overflow = chan.overflow
  }

  #hasRoom(): boolean {
    return this.buffer.count + this.granted < this.capacity
  }
  /** Like `#hasRoom`, but keeps other threads from taking the slot. */
  #takeRoom(): boolean {
    return this.buffer.count + this.granted < this.capacity && this.room?.take(1) !== false
  }

  // ── non-blocking operations ─────────────────────────────────────────────────────────────────────────────────

  /** Flags (way.ts) for the operations that would not block. Slots lent to other threads count as free if revocable. */
  get readiness(): number {
    const { state, buffer, chan } = this
    if (chan.way.kind === 'ring') return chan.way.readiness
    if (state === 'closed' && buffer.count === 0 && this.pauses === 0 && !this.#isAwaitingDeliveryConfirmation())
      return CAN_RECEIVE | CAN_SEND | IS_DRAINED
    const canReceive = buffer.count > 0 || this.senders.first !== undefined
    const canSend = state !== 'open' || buffer.count < this.capacity || !this.blocked
    return (canReceive ? CAN_RECEIVE : 0) | (canSend ? CAN_SEND : 0)
  }

  /** Whether a send would have to wait. */
  get blocked(): boolean {
    return this.receivers.first === undefined && !this.#hasRoom() && this.overflow === 'wait'
  }

  /**
   * Sends a value without waiting: hands it to a receiver, buffers it, or applies the overflow policy. Returns false if
   * the sender must wait.
   */
  place(value: HeldValue, hasSlot = false, isTry = false): boolean {
    this.preview?.beforeSend()
    // Hand the value straight to a receiver only if no earlier value waits. One can wait despite queued receivers, if
    // those are selects that other channels have locked.
    const isNext = this.senders.first === undefined && this.buffer.count === 0
    const receiver = isNext ? this.#take(this.receivers, isTry) : undefined
    if (receiver !== undefined) {
      if (hasSlot) this.room?.publish()
      receiver.deliver(takeOffered(value))
      return true
    }
    const mayDrop = this.overflow !== 'wait'
    if (mayDrop ? this.#keepsNewValue() : hasSlot || ((isTry || !this.areSendersPaused) && this.#takeRoom())) {
      this.buffer.push(takeOffered(value))
      this.room?.publish()
      if (this.receivers.first !== undefined) this.settle()
      else if (this.awaitedFlags !== 0) this.peers?.announceReadiness()
      if (mayDrop) this.dropExcess()
      this.preview?.afterSend()
      return true
    }
    if (!mayDrop) {
      if (this.granted > 0) this.peers!.revoke()
      return false
    }
    discard(this.core, takeOffered(value)) // a value that is dropped at once still counts as sent
    this.chan.dropped('overflow')
    this.room?.publish()
    return true
  }
  #keepsNewValue(): boolean {
    if (this.overflow === 'dropOldest') return this.capacity > 0
    return this.buffer.count < this.capacity + this.returningReceivers
  }
  /** With `dropOldest`, drops the oldest values until the rest fit into the buffer. */
  dropExcess(): void {
    const limit = this.capacity + this.returningReceivers
    if (this.overflow !== 'dropOldest' || this.buffer.count <= limit) return
    this.preview?.interrupt() // tries may have made room
    while (this.buffer.count > limit) {
      discard(this.core, this.buffer.shift())
      this.ringControl?.onValueTaken()
      this.chan.dropped('overflow')
    }
    this.room?.publish()
  }

  /** Accepts a value from a sender on another thread that had reserved a buffer slot in advance, so it always fits. */
  redeem(value: HeldValue): void {
    this.granted--
    this.accept(value)
  }
  /** Accepts a value whose sender has been told that it is sent. */
  accept(value: HeldValue): void {
    this.place(value, true)
    if (this.senders.first !== undefined && this.#hasRoom()) this.settle()
    this.#finishClosing()
  }
  /** Reserves a slot as credit for this thread itself. Returns false if there is none. */
  reserve(): boolean {
    if (this.overflow === 'wait' && !this.#takeRoom()) return false
    this.granted++
    this.room?.publish()
    return true
  }

  /** Takes the next value without waiting, or returns NOTHING or DRAINED. A poll cannot wait for a pause to end. */
  get(isTry = false, isPoll = false): HeldValue | typeof NOTHING | typeof DRAINED {
    this.preview?.interrupt()
    const { buffer } = this
    if (this.pauses > 0 && !(isPoll && buffer.count > 0)) return NOTHING
    if (buffer.count > 0) {
      const value = buffer.shift()
      if (this.#returned > 0) this.#returned--
      this.ringControl?.onValueTaken()
      if (this.senders.first !== undefined) this.#admit()
      this.peers?.grantCredit()
      this.room?.publish()
      if (this.awaitedFlags !== 0) this.peers?.announceReadiness()
      return value
    }
    if (this.state === 'closed' && (isPoll || !this.#isAwaitingDeliveryConfirmation())) {
      this.#hasEndedReceiver = true
      return DRAINED
    }
    const sender = this.state === 'open' ? this.#takeSender(isTry) : undefined
    if (sender === undefined) return NOTHING
    const value = takeOffered(sender.value)
    sender.accepted()
    return value
  }

  /** Removes the first `count` values of the channel's buffer, which other threads have taken through shared memory. */
  removeFirst(count: number): void {
    this.#returned = Math.max(0, this.#returned - count)
    for (; count > 0; count--) this.buffer.shift()
  }
  /** Takes back the value of a stopped receiver, ahead of later values, even if the channel is full or closed. */
  putBack(value: HeldValue): void {
    const { buffer, core, chan } = this
    chan.requestBufferMoveToHeap('returnedValue')
    // Nobody expects further values from a producer that its reader has cancelled.
    const mayBeMissed = (this.#hasEndedReceiver || this.peers?.hasSentEnd) && !chan.stream?.status.isCancelled
    if (mayBeMissed) core.channels.warnOnce(chan.key!, RETURNED_AFTER_END)
    buffer.insert(this.overflow === 'wait' ? this.#returned++ : 0, value)
    if (this.state === 'closed') this.peers?.retractEnd()
    this.settle()
    this.dropExcess()
  }
  /** Makes receivers wait for a `putBack`. Returns the function that lets them go on. */
  pauseReceivers(): () => void {
    if (this.pauses++ === 0) this.#returned = 0
    const { promise, resolve } = Promise.withResolvers<void>()
    void withTimeout(this.core, MAX_PAUSE_MS, promise).then(() => {
      if (--this.pauses === 0 && this.chan.home === this) this.settle()
      this.ringControl?.retry()
    })
    return resolve
  }

  // ── waiters ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Queues a waiter, and matches it at once if possible. */
  enter(waiter: Waiter, sends: boolean): void {
    if (this.chan.way.kind === 'ring') return this.chan.way.queue(waiter, sends)
    ;(sends ? this.senders : this.receivers).add(waiter)
    this.settle()
  }

  /** Completes all waiters that can proceed. */
  settle(): void {
    this.preview?.interrupt()
    const { buffer } = this
    let madeProgress = true
    while (madeProgress) {
      madeProgress = this.#admit()
      while (buffer.count > 0) {
        const receiver = this.#take(this.receivers)
        if (receiver === undefined) break
        madeProgress = true
        const value = buffer.shift()
        if (this.#returned > 0) this.#returned--
        this.ringControl?.onValueTaken()
        if (this.senders.first === undefined) this.room?.publish()
        receiver.deliver(value)
      }
    }
    if (buffer.count === 0 && this.state === 'open' && this.pauses === 0) this.#pair()
    if (this.state !== 'open') this.#endWaiters()
    this.#failUnservable()
    if (this.granted > 0 && this.senders.first !== undefined) this.peers!.revoke()
    else this.peers?.grantCredit()
    this.room?.publish()
    this.peers?.waiters.letGo()
    if (this.awaitedFlags !== 0) this.peers?.announceReadiness()
    if (!this.#isRetryScheduled) this.#retries = 0
  }

  /** Fails the waiting receivers if no sender is left, and the reverse, unless a possible match is still queued. */
  #failUnservable(): void {
    const { noReceiver, senders, receivers, buffer } = this
    // A stream whose producer has died stays open, because other code may still send or close.
    const noSender = this.noSender ?? (this.state === 'open' ? this.chan.stream?.orphanError : undefined)
    const awaitsReturns =
      this.pauses + this.#pendingDeliveryConfirmations > 0 || (this.loans !== undefined && this.state !== 'open')
    if (noSender !== undefined && buffer.count === 0 && !awaitsReturns) this.#fail(receivers, senders, noSender)
    if (noReceiver !== undefined) this.#fail(senders, receivers, noReceiver)
  }
  #fail(queue: WaitQueue, partners: WaitQueue, error: Error): void {
    for (const waiter of [...queue]) {
      // Failing one waiter may have removed other cases of its select.
      if (waiter.queue !== queue || ![...partners].every(other => waiter.isWith(other))) continue
      const outcome = choose(waiter, this.core)
      if (outcome !== 'busy') queue.remove(waiter)
      if (outcome === 'won') waiter.fail(error)
      else if (outcome === 'gone') discard(this.core, waiter.value)
    }
  }

  /** Moves the values of waiting senders into free buffer space. Returns true if it moved any. */
  #admit(): boolean {
    let any = false
    while (this.state === 'open' && !this.areSendersPaused && this.senders.first !== undefined && this.#takeRoom()) {
      const sender = this.#takeSender()
      if (sender === undefined) break
      any = true
      this.buffer.push(takeOffered(sender.value))
      this.room?.publish()
      sender.accepted()
    }
    return any
  }

  /**
   * Dequeues the first blocked send or receive that this channel may complete. Skips cases of selects that another
   * channel has locked. A try cannot wait, so it also skips a select that holds up the queue.
   */
  #take(queue: WaitQueue, isTry = false): Waiter | undefined {
    if (this.pauses > 0 && queue === this.receivers && !isTry) return undefined
    let next: Waiter | undefined
    for (let waiter = queue.first; waiter !== undefined; waiter = next) {
      next = waiter.next
      const outcome = choose(waiter, this.core)
      if (outcome === 'busy') {
        if (waiter.holdsUpQueue && !isTry) return undefined
        if (!waiter.asked) this.scheduleRetry()
        continue
      }
      queue.remove(waiter)
      if (outcome === 'won') return waiter
      discard(this.core, waiter.value)
    }
    return undefined
  }

  /**
   * Dequeues the first blocked sender that still has its value. A sender fails if its zero-copy bytes were given away
   * while it waited.
   */
  #takeSender(isTry = false): Waiter | undefined {
    for (;;) {
      const sender = this.#take(this.senders, isTry)
      if (sender === undefined || !isDetached(sender.value)) return sender
      sender.fail(goneError())
    }
  }

  /** Hands values directly from waiting senders to waiting receivers while the buffer is empty. */
  #pair(): void {
    let next: Waiter | undefined
    for (let sender = this.senders.first; sender !== undefined; sender = next) {
      next = sender.next
      if (isDetached(sender.value)) {
        if (choose(sender, this.core) === 'won') sender.fail(goneError())
        continue
      }
      const receiver = this.#partner(sender)
      if (receiver === undefined && sender.claimAt >= 0 && sender.holdsUpQueue) return
      if (receiver === undefined) continue
      this.senders.remove(sender)
      this.receivers.remove(receiver)
      const value = takeOffered(sender.value)
      sender.accepted()
      receiver.deliver(value)
      next = this.senders.first // completing the pair may have changed the queue
    }
  }

  #partner(sender: Waiter): Waiter | undefined {
    let next: Waiter | undefined
    for (let receiver = this.receivers.first; receiver !== undefined; receiver = next) {
      next = receiver.next
      if (sender.isWith(receiver)) continue
      const outcome = choosePair(sender, receiver, this.core)
      if (outcome === 'won') return receiver
      if (outcome === 'busy') {
        if (receiver.holdsUpQueue) return undefined
        if (!sender.asked && !receiver.asked) this.scheduleRetry()
      } else if (outcome === sender) {
        this.senders.remove(sender)
        discard(this.core, sender.value)
        return undefined
      } else {
        this.receivers.remove(outcome)
      }
    }
    return undefined
  }

  /**
   * Schedules another attempt to match selects that other channels had claimed: at first on the next event loop
   * iteration, later after 1 ms, because claims by other nodes last longer.
   */
  scheduleRetry(soon = ++this.#retries < MAX_IMMEDIATE_RETRIES): void {
    if (this.#isRetryScheduled) return
    this.#isRetryScheduled = true
    if (soon) void this.core.platform.yieldToEventLoop().then(() => this.#retry())
    else this.core.later(1, () => this.#retry())
  }
  #retry(): void {
    this.#isRetryScheduled = false
    if (this.chan.home === this) this.settle()
  }

  // ── closing ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Closes the channel, after the senders that have waited in its ring have got the free slots. */
  closeAfterSenders(): void {
    if (this.ringControl?.deferClose() !== true) this.close()
  }
  /** Closes the channel for sends. Buffered values, and values in transit to reserved slots, can still be received. */
  close(): void {
    this.state = 'closing'
    this.peers?.closed()
    this.room?.close()
    if (this.granted > 0) this.peers!.revoke()
    this.#finishClosing()
    this.settle()
  }
  #finishClosing(): void {
    if (this.state !== 'closing' || this.granted > 0 || this.loans !== undefined || this.room?.awaitsValues === true)
      return
    this.state = 'closed'
    this.#endWaiters()
    if (this.awaitedFlags !== 0) this.peers?.announceReadiness()
  }

  /** Ends the waiting senders of a closed channel, and the waiting receivers once it is drained. */
  #endWaiters(): void {
    for (let sender = this.#take(this.senders); sender !== undefined; sender = this.#take(this.senders)) sender.ended()
    if (this.buffer.count > 0) return
    if (this.state !== 'closed') return stopPrefetches(this)
    if (this.#isAwaitingDeliveryConfirmation()) return
    for (let waiter = this.#take(this.receivers); waiter !== undefined; waiter = this.#take(this.receivers)) {
      this.#hasEndedReceiver = true
      waiter.ended()
    }
  }
  /** True until the threads that got a drained channel's last values have confirmed them. Asks them if need be. */
  #isAwaitingDeliveryConfirmation(): boolean {
    if (this.peers === undefined || this.peers.served.size === 0) return this.#pendingDeliveryConfirmations > 0
    this.#pendingDeliveryConfirmations++
    void withTimeout(this.core, MAX_PAUSE_MS, this.peers.confirmValuesDelivered()).then(() => {
      if (--this.#pendingDeliveryConfirmations === 0 && this.chan.home === this) this.settle()
    })
    return true
  }
  /** Clears the errors for the `sides` that have got a new holder. */
  joined(sides: number): void {
    if ((sides & SENDS) !== 0) this.noSender = undefined
    if ((sides & RECEIVES) !== 0) this.noReceiver = undefined
  }
  /** Fails all current and future waiters, because the channel is lost. */
  break(error: Error): void {
    this.noSender = this.noReceiver = error
    this.granted = 0
    const noPartners = new WaitQueue()
    this.#fail(this.senders, noPartners, error)
    this.#fail(this.receivers, noPartners, error)
  }

  /** Frees buffer slots that another thread had reserved and did not use, and serves the waiting senders. */
  reclaim(amount: number): void {
    this.granted -= amount
    this.#finishClosing()
    this.settle()
  }
}

/**
 * Soon decodes the buffered values that contain channel ends. An encoded end keeps its channel in memory until it is decoded,
 * and the values of a channel that is garbage collected never would be.
 */
export function decodeBufferedEnds(home: Home): void {
  const { buffer, chan, core } = home
  chan.requestBufferMoveToHeap('unshared')
  if (buffer.count === 0) return
  void Promise.resolve().then(() => {
    home.preview?.interrupt() // or a try would decode the same ends again
    for (let index = 0; index < buffer.count && chan.home === home; index++) {
      const value = buffer.at(index)
      if (value instanceof EndsParcel) buffer.replace(index, withEndsDecoded(core, value))
    }
  })
}
