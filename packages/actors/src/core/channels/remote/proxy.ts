// This thread's proxy for a channel whose home is on another thread.
//
// Invariants:
// - Frames have sequence numbers, so the home applies them in order even if they take different routes during a move.
// - A send that gets a slot (send-slots.ts) completes at once. Any other waits for the home's answer.
// - Credit that stays unused is returned, because other threads may need it.
// - `routes` lists the earlier homes that may still be forwarding frames. If one of them is lost, the frames may be
//   too.
import * as frame from '../../frames/channel-frame.ts'
import type { ChannelKey } from '../../frames/channel-frame.ts'
import type { Channels } from '../channels.ts'
import type { ChannelEntry } from './entries.ts'
import { type HeldValue, packable } from '../value.ts'
import { MovedBytes } from '../../values/transfer.ts'
import { TimerNode } from '../../timers.ts'
import type { Chan, ChannelOverflow } from '../channel.ts'
import type { Port } from '../ring/port.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import { valueUnreachableError } from '../errors.ts'
import { tryReceiveWithinProcess } from '../try-receive.ts'
import { CAN_RECEIVE, CAN_SEND, NOTHING } from '../way.ts'
import { RemoteReadiness } from './readiness.ts'
import { SendSlots } from './send-slots.ts'
import type { Wait } from '../waiter.ts'
import type { ChannelThread } from '../thread.ts'
import { wakeFlushes } from './send-order.ts'

/** A remote sender returns its credit (buffer space reserved for it) after not using it for this long. */
const CREDIT_IDLE_MS = 1
/** The minimum interval between two requests by a polling thread that a channel's buffer move to it. */
const MOVE_REQUEST_INTERVAL_MS = 1
const BLIND_POLL =
  'a try cannot reach a channel on another node, except to send into its buffer; use send or receive with a deadline, or select with after(1)'

export class Proxy extends TimerNode {
  readonly core: ChannelThread
  readonly key: ChannelKey
  readonly overflow: ChannelOverflow
  /** This thread's record of the channel, which says where the home is. */
  readonly entry: ChannelEntry
  /** Distinguishes this proxy from earlier proxies of this thread for the same channel. */
  readonly incarnation: number
  /** The number of frames sent to the thread that holds the channel, modulo 2^32: the next frame's sequence number. */
  sent = 0
  closed = false
  routes: number[] = []
  /** Undefined until a select or a poll needs it. */
  readiness: RemoteReadiness | undefined = undefined
  readonly slots: SendSlots
  /** True if values that this thread has sent with credit, which the gauge does not count, may still be on their way. */
  hasUncountedValues = false
  #hasUsedCredit = false
  #lastMoveRequestAt = -Infinity
  #isTryReceiveReportScheduled = false
  /** True if `tryReceive` could not reach a value on another node, and this thread has not waited for one since. */
  #hasTryReceiveMissedValue = false
  #isWatchingRoom = false
  #hasAbandoned = false
  #hasSentClose = false
  /** The value of `sent` after the latest flush, and the start of each flush that has no answer yet. */
  #flushedTo = 0
  readonly #flushes: { readonly at: number }[] = []
  /** True if the channel is broken for this thread. The proxy then sends no more frames. */
  #isBroken = false

  constructor(channels: Channels, entry: ChannelEntry) {
    super()
    this.core = channels.core
    this.key = entry.key
    this.overflow = entry.overflow
    this.entry = entry
    const sealRing = (): number => channels.ensureRings().sealRingBufferAndCountValues(entry, this.slots.gauge!)
    this.slots = new SendSlots(entry, this.core.platform.gauges, sealRing)
    this.incarnation = channels.nextIncarnation()
  }

  #post(op: number, ticket: number, value?: HeldValue, wait?: Wait): boolean {
    if (this.#isBroken) return false
    const { channels } = this.core
    const posted = channels.post(this, op, ticket, value, wait)
    if (posted) this.sent = (this.sent + 1) | 0
    return posted
  }

  /** Registers this thread as a user of a remote channel, after it received a sender or receiver from thread `via`. */
  register(via: number): void {
    this.#post(frame.GREET, via)
  }
  /**
   * Tells the channel's thread that this thread no longer uses it (BYE). Returns false, and sends nothing, if the
   * channel was lost with a thread. Only a thread of a node that ends has a `report` (sides.ts).
   */
  leave(report?: number): boolean {
    if (this.slot >= 0) this.core.timers.clear(this)
    this.slots.credit = 0 // BYE gives back all reserved buffer space
    return report === undefined ? this.#post(frame.BYE, 0) : this.#post(frame.DEPART, report)
  }

  /** Tells the home that no code on this thread uses the channel. Returns false if it cannot. */
  reportIdle(): boolean {
    return this.#post(frame.IDLE, 0)
  }

  /** Stops the proxy because the channel is broken for this thread. */
  quit(): void {
    if (this.slot >= 0) this.core.timers.clear(this)
    this.slots.credit = 0
    this.#isBroken = true
    wakeFlushes(this.entry)
  }

  /** Returns a port if the home has opened a ring that this thread can use. */
  joinRing(chan: Chan): Port | undefined {
    const gauge = this.slots.gauge ?? this.slots.findGauge()
    if (gauge?.isLent !== true || this.#isBroken || this.entry.proxy !== this) return undefined
    // This thread may join the ring only once its earlier frames have taken effect at the home.
    if (this.#hasSentClose || chan.stream?.needsHome === true || this.awaitsLateValue()) return undefined
    // The gauge has not counted the values that another node may still be forwarding.
    if (this.routes.some(thread => thread >= FIRST_REMOTE_THREAD)) return undefined
    this.#hasAbandoned = this.hasUncountedValues = false
    return this.core.channels.ensureRings().join(chan, this.entry, gauge)
  }

  // ── send ────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Sends a value without waiting, if it gets a slot or the channel drops on overflow. Throws NotSendable. */
  put(value: unknown, isTry = false): boolean {
    const { slots } = this
    // The slot is taken before the value is encoded, which may run user code that also sends.
    const op = slots.tryReserve(isTry)
    if (op === undefined) {
      this.closed ||= slots.gauge?.isPolled === true && slots.gauge.isClosed
      return false
    }
    try {
      // Other values than transferred bytes need no copy, because they are encoded at once.
      const isPosted = this.#post(
        op,
        0,
        typeof value === 'object' && value instanceof MovedBytes ? value.take() : value,
      )
      if (!isPosted && this.overflow !== 'wait' && !this.#isBroken) this.#dropForFullQueue(op)
    } catch (error) {
      slots.giveBack(op)
      if (slots.gauge !== undefined) this.revoked() // the home must learn that no value is on its way
      throw error
    }
    if (op === frame.PUT) this.#hasUsedCredit = this.hasUncountedValues = true
    else if (op === frame.PUT_BY_REPORT) this.#isWatchingRoom = true
    return true
  }
  #dropForFullQueue(op: number): void {
    const { core, slots } = this
    slots.giveBack(op)
    if (slots.gauge?.isClosed === true) this.revoked() // the close may wait for the slot
    core.deadLetters.add(core.channels.idOf(this.key), 'send', 'full')
  }
  /** Asks a home on another node for reports, so that even the first `trySend` knows of the values in its buffer. */
  watchRoom(): void {
    if (this.#isWatchingRoom || this.entry.homeThread < FIRST_REMOTE_THREAD || !this.slots.knowsRoom) return
    this.#isWatchingRoom = true
    this.#post(frame.WATCH_ROOM, 0)
  }

  /** Queues a blocked send or receive on the other thread, which holds the channel's buffer. Throws NotSendable. */
  enter(wait: Wait): void {
    const { value } = wait
    this.await(wait)
    this.#hasTryReceiveMissedValue &&= wait.sends
    if (wait.sends) this.#post(frame.SEND, wait.ticket, packable(value), wait)
    else this.#post(frame.RECEIVE, wait.ticket, undefined, wait)
  }
  /** Gives a blocked send or receive a ticket: the id by which the reply from the channel's thread finds it. */
  await(wait: Wait): void {
    this.core.channels.ticket(wait)
    if (wait.sends) this.slots.waiting++
    // The value of a plain send waits at the home, and comes back with it (`Channels.redeem`). A select may enter again.
    if (wait.selection === undefined) wait.value = undefined
  }
  withdraw(ticket: number): void {
    this.#post(frame.WITHDRAW, ticket)
  }
  get canPrefetch(): boolean {
    if (this.#isBroken || this.readiness?.isDrained === true || this.core.channels.closed !== undefined) return false
    return this.entry.homeThread >= FIRST_REMOTE_THREAD
  }
  /** Lets the home answer the receive that enters next with up to `count` values. */
  prefetch(count: number): void {
    this.#post(frame.PREFETCH, count)
  }
  refill(ticket: number): void {
    this.#post(frame.REFILL, ticket)
  }
  /** Announces that the receiver with this ticket was stopped, so that the home waits for a value that it has sent. */
  abandon(ticket: number): void {
    if (this.#post(frame.ABANDON, ticket)) this.#hasAbandoned = true
  }
  /** Returns a value to the home. False if the home is lost. */
  putBack(value: HeldValue): boolean {
    return this.#post(frame.PUT_BACK, 0, packable(value))
  }
  /** True if a value for a stopped receiver may still arrive. A thread that ends polls this before it unregisters. */
  awaitsLateValue(): boolean {
    return this.#hasAbandoned && !this.flush()()
  }
  /** Answers a remote channel's request to lock one of this thread's selects: `op` is HELD (locked) or BUSY. */
  answer(op: number, ticket: number): void {
    this.#post(op, ticket)
  }

  close(mayBeClosed = false): void {
    this.closed = this.#hasSentClose = true
    this.#post(mayBeClosed ? frame.CLOSE_IF_OPEN : frame.CLOSE, this.slots.takeCredit())
  }

  /** Handles the home's CLOSED frame, which says that the channel is closed. */
  onClosed(): void {
    this.closed = true
    this.#hasSentClose = false
  }

  /** Takes a value for `tryReceive`, or returns NOTHING. Throws if the owning thread may have one out of reach. */
  poll(chan: Chan): HeldValue {
    this.slots.findGauge()?.notePollingPeer()
    this.slots.gauge?.markPolled() // from now on, the gauge counts the values that this process sends
    if (this.entry.homeThread < FIRST_REMOTE_THREAD) return tryReceiveWithinProcess(chan)
    if (this.readiness?.isReportedReady(CAN_RECEIVE) !== true) return NOTHING
    // The channel's owner does not report that a value has been taken, so forget its last report and await a new one.
    this.readiness.reset()
    this.#hasTryReceiveMissedValue = !this.#hasTryReceiveMissedValue
    if (!this.#hasTryReceiveMissedValue) throw valueUnreachableError(chan.id, 'node')
    this.core.channels.warnOnce(this.key, BLIND_POLL)
    return NOTHING
  }
  /** Tells the channel's owner that `tryReceive` has used the values in shared memory. More can be taken meanwhile. */
  reportTryReceive(): void {
    if (this.#isTryReceiveReportScheduled) return
    this.#isTryReceiveReportScheduled = true
    void Promise.resolve().then(() => {
      this.#isTryReceiveReportScheduled = false
      this.#lastMoveRequestAt = -Infinity
      if (this.entry.proxy === this) this.requestHome()
    })
  }
  /** Handles a `trySend` or `tryReceive` that has failed. Warns if later sends cannot succeed either. */
  missed(sends: boolean): void {
    if (sends && this.slots.knowsRoom) return
    this.requestHome()
    const { readiness } = this
    if (this.entry.homeThread < FIRST_REMOTE_THREAD || readiness === undefined || readiness.isDrained) return
    if (!sends || this.closed || this.slots.credit > 0 || this.overflow !== 'wait') return
    if (readiness.isReportedReady(CAN_SEND)) this.core.channels.warnOnce(this.key, BLIND_POLL)
  }
  /**
   * Asks for the home to move to this thread, which is its only receiver or polls it. For a poll, a ring does as well.
   */
  requestHome(): void {
    const now = this.core.platform.now()
    if (now - this.#lastMoveRequestAt < MOVE_REQUEST_INTERVAL_MS) return
    this.#lastMoveRequestAt = now
    this.ensureReadiness().subscribe() // the home may never come, and the poll must still see a close
    this.#post(frame.WANT, 0)
  }
  ensureReadiness(): RemoteReadiness {
    return (this.readiness ??= new RemoteReadiness(this.core, probe => void this.#post(frame.PROBE, probe)))
  }

  // ── credit ──────────────────────────────────────────────────────────────────────────────────────────────────

  credited(amount: number): void {
    this.slots.credit += amount
    this.#hasUsedCredit = true
    if (this.slot < 0) this.core.timers.set(this, this.core.platform.now() + CREDIT_IDLE_MS)
  }
  revoked(): void {
    this.#post(frame.RETURN, this.slots.takeCredit())
  }
  /**
   * Timer callback: gives back the buffer space reserved in a remote channel if no send has used it since the last
   * check.
   */
  fire(): void {
    if (this.slots.credit === 0) return
    if (this.#hasUsedCredit) this.core.timers.set(this, this.core.platform.now() + CREDIT_IDLE_MS)
    else this.#post(frame.RETURN, this.slots.takeCredit())
    this.#hasUsedCredit = false
  }

  /** Returns a function that is true once the home has applied all frames so far, or never will. */
  flush(): () => boolean {
    const { platform } = this.core
    const flushes = this.#flushes
    if (this.sent !== this.#flushedTo && this.#post(frame.FLUSH, 0)) flushes.push({ at: platform.now() })
    this.#flushedTo = this.sent
    const latest = flushes.at(-1)!
    return () => this.#isBroken || !flushes.includes(latest)
  }
  /** Asks the home to show its buffer, and to answer the waiting try with this ticket (try-receive.ts). */
  requestPreview(ticket: number): void {
    if (this.#post(frame.FLUSH, ticket)) this.#flushes.push({ at: this.core.platform.now() })
    this.#flushedTo = this.sent
  }
  flushed(): void {
    this.#flushes.shift()
    wakeFlushes(this.entry)
  }
  /** When the oldest flush without an answer was sent. */
  get unansweredSince(): number | undefined {
    return this.#isBroken ? undefined : this.#flushes[0]?.at
  }

  // ── the home moves ──────────────────────────────────────────────────────────────────────────────────────────

  moved(to: number, epoch: number): void {
    const { entry, core } = this
    // A home changes its node only when that one leaves, so the old route may be gone. The new home is there already.
    const isNewNode = core.threadIds.node(to) !== core.threadIds.node(entry.homeThread)
    if (!isNewNode) this.#post(frame.SWITCHED, epoch)
    this.routes.push(entry.homeThread)
    this.readiness?.reset()
    this.slots.gauge = undefined // a drain releases it
    entry.homeThread = to
    entry.epoch = epoch
    if (isNewNode) this.#post(frame.SWITCHED, epoch)
  }
  /**
   * Records that all frames sent through the channel's previous threads have arrived, so the death of one of those
   * threads no longer breaks the channel.
   */
  settled(epoch: number): void {
    if (epoch === this.entry.epoch) this.routes.length = 0
  }
}
