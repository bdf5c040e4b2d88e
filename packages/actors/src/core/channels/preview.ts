// Lets `tryReceive` on another thread of this process find the values of a channel that has no ring. After its operations, the
// home of such a channel copies the next values into a small ring, the preview. The originals stay in its buffer, or with their
// waiting senders.
//
// Invariants:
// - The home ends the preview before it changes or takes a value or a sender. It then removes those that tries have taken.
//   Only a send into the buffer keeps the preview, and extends it, so that the earlier values never go out of sight.
// - A full preview is closed, and one whose next value fits into no preview is sealed. So a try that has emptied it knows
//   that there is another value.
// - The value of a select is alone in its preview, and a try holds the select's claim while it takes that value. The
//   senders behind it get the next preview.
// - A home that moves within its process leaves a preview of its buffer behind, until it has arrived.
import { birthOf, type ChannelKey, keyOf, serialOf } from '../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { Alarm } from '../timers.ts'
import type { Home } from './home.ts'
import { type PackedValue, unpackValue } from './packed-value.ts'
import { MAX_VALUES_TO_MOVE } from './placement.ts'
import { Gauge } from './ring/gauge.ts'
import type { RingHold, RingBufferKeyAndCapacity, RingLocation } from './ring/rings.ts'
import type { ChannelThread } from './thread.ts'
import { isDetached, packable } from './value.ts'
import type { Waiter } from './waiter.ts'

/** If a channel is used this soon after its next values were copied to shared memory, the next copy waits DELAY_MS. */
const MIN_INTERVAL_MS = 0.5
const DELAY_MS = 2
/** The initial number of slots in the shared-memory copy of a channel's next values. A huge backlog gets no more. */
const INITIAL_SHARED_COPY_SLOTS = 64
/** A preview takes no further value once it has reached one of its limits. */
type PreviewLimits = Readonly<{ values: number; bytes: number }>
const USUAL_LIMITS: PreviewLimits = { values: Infinity, bytes: 4 * 2 ** 20 }
/** A preview that is ahead of its time may be needed for each try, so it is small. */
const EARLY_LIMITS: PreviewLimits = { values: INITIAL_SHARED_COPY_SLOTS, bytes: 2 ** 18 }
/** No home can renew the preview that one has left behind. */
const LEFT_BEHIND_LIMITS: PreviewLimits = { values: Infinity, bytes: 64 * 2 ** 20 }
/** The home's own receives are followed by early previews until the delays that those have skipped add up to this. */
const MAX_SKIPPED_DELAY_MS = 20
/** A large shared-memory copy of values that `tryReceive` does not empty delays the next by 1 ms per this much. */
const COPY_TO_SHARED_MEMORY_PER_MS = { values: 64, bytes: 2 ** 18 }

/** Returns the key under which a channel's preview (its next values in shared memory) is listed. No channel has it. */
export const sharedCopyKeyAndCapacityOf = (key: ChannelKey): RingBufferKeyAndCapacity => ({
  key: keyOf(birthOf(key) + 2 ** 16, serialOf(key)),
  capacity: MAX_VALUES_TO_MOVE,
})

/** A preview has all values that a try may take, or as many as its limits allow, or ends at one that cannot be shared. */
type PreviewExtent = 'whole' | 'full' | 'misfit'

interface SharedCopyOfNextValues {
  readonly hold: RingHold
  readonly gauge: Gauge
  /** For each previewed value: its waiting sender, unless it is buffered, and the channel ends that its copy pins. */
  readonly values: { readonly sender: Waiter | undefined; readonly pins: ChannelKey[] }[]
  readonly limits: PreviewLimits
  publishedAt: number
  bytes: number
  state: 'filling' | PreviewExtent
}

const hasTryReceiveTakenValues = ({ hold, values }: SharedCopyOfNextValues): boolean => hold.ring.count < values.length
const delayAfter = (values: number, bytes: number): number =>
  MIN_INTERVAL_MS + values / COPY_TO_SHARED_MEMORY_PER_MS.values + bytes / COPY_TO_SHARED_MEMORY_PER_MS.bytes

export class NextValuesForTryReceive {
  readonly #home: Home
  readonly #timer = new Alarm(() => {
    this.#home.core.channels.duePreviews.delete(this)
    this.#publish()
  })
  #nextCopyToSharedMemoryAt = 0
  #skippedDelaysEndAt = 0
  #sharedCopyOfNextValues: SharedCopyOfNextValues | undefined = undefined

  constructor(home: Home) {
    this.#home = home
  }
  /** Ends the shared-memory copy of the channel's next values. Call it before each operation of the owning thread. */
  interrupt(): void {
    if (this.#sharedCopyOfNextValues !== undefined) this.#dropSharedCopyOfValues(this.#sharedCopyOfNextValues)
    if (this.#timer.slot >= 0) return
    const { timers, platform, channels } = this.#home.core
    timers.set(this.#timer, Math.max(this.#nextCopyToSharedMemoryAt, platform.now() + DELAY_MS))
    if (this.#home.capacity > 0) channels.duePreviews.add(this)
    this.copyToSharedMemorySoon()
  }
  /** Withdraws the shared-memory copy of the channel's next values, but only if a `tryReceive` has taken some. */
  dropSharedCopyIfValuesTaken(): void {
    if (this.#sharedCopyOfNextValues !== undefined && hasTryReceiveTakenValues(this.#sharedCopyOfNextValues))
      this.interrupt()
  }
  /** Ends the preview, unless a send can only add to the buffer that it shows. */
  beforeSend(): void {
    const shown = this.#sharedCopyOfNextValues
    const hasWaiters = (this.#home.senders.first ?? this.#home.receivers.first) !== undefined
    if (shown === undefined || shown.state === 'filling' || hasWaiters || hasTryReceiveTakenValues(shown))
      this.interrupt()
  }
  /** Shows a value that has entered the buffer at once, as its sender may go on to block this thread. */
  afterSend(): void {
    if (this.#sharedCopyOfNextValues?.state === 'whole') this.#extend(this.#sharedCopyOfNextValues)
    else if (
      this.#sharedCopyOfNextValues === undefined &&
      this.#home.core.platform.now() >= this.#nextCopyToSharedMemoryAt
    )
      this.#publish()
  }
  /** Shows the remaining values to polling threads at once, as the receiver may go on to block this thread. */
  afterReceive(): void {
    if (!this.#isPolled()) return
    const now = this.#home.core.platform.now()
    if (this.#skippedDelaysEndAt > now + MAX_SKIPPED_DELAY_MS) return
    this.publishNow()
    const shown = this.#sharedCopyOfNextValues
    if (shown?.limits !== EARLY_LIMITS) return
    this.#skippedDelaysEndAt = Math.max(this.#skippedDelaysEndAt, now) + delayAfter(shown.values.length, shown.bytes)
  }
  #isPolled(): boolean {
    return this.#home.room?.gauge?.hasPollingPeer === true
  }
  /** Copies the next values to shared memory after this operation, before a channel end being sent can be polled. */
  copyToSharedMemorySoon(): void {
    const { platform, channels } = this.#home.core
    if (platform.now() >= this.#nextCopyToSharedMemoryAt) channels.entries.deferCopyToRingBuffer(() => this.#publish())
  }
  /** Shows the buffer to a try that waits for it. Ahead of its time, a preview is small, so that its cost is constant. */
  publishNow(): void {
    const { buffer, core } = this.#home
    const isEarly = core.platform.now() < this.#nextCopyToSharedMemoryAt
    if (buffer.count > 0) this.#publish(true, isEarly ? EARLY_LIMITS : USUAL_LIMITS)
  }
  /** True if tries have taken all values of the preview. */
  get isEmptied(): boolean {
    return this.#sharedCopyOfNextValues?.hold.ring.count === 0
  }
  /** True if a move would keep tries waiting while it copies many bytes. The next values serve as a sample. */
  isTooLargeToMove(): boolean {
    if (!this.#isPolled()) return false
    this.publishNow()
    const shown = this.#sharedCopyOfNextValues
    if (shown === undefined || shown.state === 'whole' || shown.values.length === 0) return false
    return (shown.bytes / shown.values.length) * this.#home.buffer.count > USUAL_LIMITS.bytes
  }
  /** Answers the FLUSH of a try that waits on `thread` (try-receive.ts). */
  answerTry(thread: number, ticket: number): void {
    const { buffer, chan, core } = this.#home
    this.dropSharedCopyIfValuesTaken()
    this.publishNow()
    core.channels.ensureRings().waitingTries.answer(thread, ticket, buffer.count > 0 || chan.way.kind === 'ring')
  }
  /**
   * Shows the buffer of a home that is about to move with the `packed` values. The caller retires the returned ring once
   * the home has arrived.
   */
  leaveBehind(packed: readonly PackedValue[]): RingHold | undefined {
    if (packed.length === 0) return undefined
    // With the same bytes in both copies, a channel end in a value is pinned once, whichever copy is received.
    for (const [index, value] of packed.entries()) this.#home.buffer.replace(index, unpackValue(value))
    this.#publish(true, this.#isPolled() ? LEFT_BEHIND_LIMITS : USUAL_LIMITS)
    this.#home.core.channels.fullPreviews.delete(this)
    const hold = this.#sharedCopyOfNextValues?.hold
    this.#sharedCopyOfNextValues = undefined
    return hold
  }
  /** A try cannot wait for a pause of the receivers to end, so a preview that `isUrgent` ignores one. */
  #publish(isUrgent = false, limits = USUAL_LIMITS): void {
    const { chan, core, buffer, senders, peers, preview, pauses } = this.#home
    if (
      preview !== this ||
      chan.home !== this.#home ||
      chan.way.kind === 'ring' ||
      this.#sharedCopyOfNextValues !== undefined
    )
      return
    if ((chan.broken ?? core.channels.closed) !== undefined || (pauses > 0 && !isUrgent)) return
    if (buffer.count === 0 && senders.first === undefined) return
    if (peers!.entry.pins === 0 && !peers!.all.some(({ thread }) => thread < FIRST_REMOTE_THREAD)) return
    const entry = sharedCopyKeyAndCapacityOf(chan.key!)
    const gauge = Gauge.open(core.platform.gauges, entry.key, 0)
    const hold = gauge && core.channels.ensureRings().create(entry, INITIAL_SHARED_COPY_SLOTS)
    if (hold === undefined) return gauge?.release()
    if (this.#timer.slot >= 0) core.timers.clear(this.#timer)
    core.channels.duePreviews.delete(this)
    const shown: SharedCopyOfNextValues = {
      hold,
      gauge: gauge!,
      values: [],
      limits,
      publishedAt: core.platform.now(),
      bytes: 0,
      state: 'filling',
    }
    this.#extend((this.#sharedCopyOfNextValues = shown))
    shown.publishedAt = core.platform.now() // the time for copying must not count as a pause
    if (this.#sharedCopyOfNextValues === shown) gauge!.lend(hold.seats.address, core.platform.thread, 0)
  }
  #extend(shown: SharedCopyOfNextValues): void {
    shown.state = 'filling'
    shown.state = this.#copyNextValuesToSharedMemory(shown)
    if (this.#sharedCopyOfNextValues !== shown) return
    if (shown.state === 'misfit') shown.hold.ring.seal()
    if (shown.state !== 'full') return
    shown.hold.ring.close()
    this.#home.core.channels.fullPreviews.add(this)
  }
  #copyNextValuesToSharedMemory(shown: SharedCopyOfNextValues): PreviewExtent {
    const { core, buffer, senders } = this.#home
    const { hold, values } = shown
    const { entries, rings } = core.channels
    const scratch = rings!.outgoing
    let sender = buffer.count === 0 ? senders.first : undefined
    try {
      for (; sender !== undefined || values.length < buffer.count; sender = sender?.next) {
        const value = sender === undefined ? buffer.at(values.length) : sender.value
        const isSelect = sender !== undefined && (sender.claimAt >= 0 || sender.local !== undefined)
        if (isSelect && values.length > 0) return 'whole'
        const isFull =
          shown.bytes >= shown.limits.bytes ||
          values.length === shown.limits.values ||
          (values.length === INITIAL_SHARED_COPY_SLOTS && buffer.count > MAX_VALUES_TO_MOVE)
        if (isFull) return 'full'
        if (sender?.needsHold || isDetached(value)) return 'misfit'
        sender?.local?.publish()
        scratch.encode(core, packable(value))
        shown.bytes += scratch.end - scratch.start
        // Encoding runs the user's codecs, which may have used the channel and so withdrawn this shared-memory copy.
        if (this.#sharedCopyOfNextValues !== shown || scratch.refersToShared || hold.ring.push(scratch, 0) !== 'ok') {
          entries.undo()
          return 'misfit'
        }
        values.push({ sender, pins: entries.take() })
        if (!isSelect) continue
        hold.seats.setWaitingSelectId(sender!.claimAt, sender!.claimWord)
        return 'whole'
      }
      return 'whole'
    } catch {
      return 'misfit' // A receiver on this thread may not need the codec that has failed.
    } finally {
      scratch.clear()
    }
  }

  #dropSharedCopyOfValues({ hold, gauge, values, publishedAt, bytes }: SharedCopyOfNextValues): void {
    const home = this.#home
    this.#sharedCopyOfNextValues = undefined
    const nextCount = home.buffer.count > MAX_VALUES_TO_MOVE ? INITIAL_SHARED_COPY_SLOTS : values.length
    this.#nextCopyToSharedMemoryAt = publishedAt + delayAfter(nextCount, bytes)
    home.core.channels.fullPreviews.delete(this)
    gauge.unlist()
    gauge.release()
    const taken = values.splice(0, values.length - hold.ring.abandon())
    home.core.channels.rings!.retire(hold)
    if (taken.length > 0 && values.length === 0) this.#nextCopyToSharedMemoryAt = 0
    if (taken[0]?.sender === undefined) home.removeFirst(taken.length)
    for (const { sender } of taken) {
      if (sender === undefined) home.ringControl?.onValueTaken()
      if (sender?.queue !== home.senders) continue
      home.senders.remove(sender)
      sender.accepted()
    }
    // Releasing a channel end inside a value may free this very channel, so wait until its operation has ended.
    for (const key of values.flatMap(({ pins }) => pins))
      void Promise.resolve().then(() => home.core.channels.entries.unpin(key))
    if (taken.length > 0) home.settle()
  }
}

/** Ends the preview that a home has left behind on its former thread. Returns how many values tries have taken from it. */
export function withdrawLeftPreview({ channels }: ChannelThread, key: ChannelKey, location: RingLocation): number {
  return channels.ensureRings().withdrawAt(sharedCopyKeyAndCapacityOf(key), location)
}
