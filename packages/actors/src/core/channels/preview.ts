// Lets `tryReceive` on another thread of this process find the values of a channel that has no ring. After its operations, the
// home of such a channel copies the next values into a small ring, the preview. The originals stay in its buffer, or with their
// waiting senders.
//
// Invariants:
// - The home ends the preview before it changes or takes a value or a sender. It then removes those that tries have taken.
//   Only a send into the buffer keeps the preview, and extends it, so that the earlier values never go out of sight.
// - A preview that has no room for a value is sealed, so a try that has emptied it knows that it cannot reach the next one.
// - The value of a select is alone in its preview, and a try holds the select's claim while it takes that value. The
//   senders behind it get the next preview.
import { birthOf, type ChannelKey, keyOf, serialOf } from '../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { Alarm } from '../timers.ts'
import type { Chan } from './channel.ts'
import { valueUnreachableError } from './errors.ts'
import type { Home } from './home.ts'
import { MAX_VALUES_TO_MOVE } from './placement.ts'
import { Gauge } from './ring/gauge.ts'
import type { RingHold, RingBufferKeyAndCapacity } from './ring/rings.ts'
import { RECEIVERS } from './ring/seats.ts'
import { type HeldValue, isDetached, packable } from './value.ts'
import type { Waiter } from './waiter.ts'
import { NOTHING } from './way.ts'

/** If a channel is used this soon after its next values were copied to shared memory, the next copy waits DELAY_MS. */
const MIN_INTERVAL_MS = 0.5
const DELAY_MS = 2
/** If a buffered value is still out of sight this long after it was due, a blocked thread holds it, and a try throws. */
const MAX_LATENESS_MS = 100
/** The initial number of slots in the shared-memory copy of a channel's next values. A huge backlog gets no more. */
const INITIAL_SHARED_COPY_SLOTS = 64
/** The shared-memory copy of a channel's next values takes no further value once it has this many bytes. */
const MAX_SHARED_COPY_BYTES = 4 * 2 ** 20
/** A large shared-memory copy of values that `tryReceive` does not empty delays the next by 1 ms per this much. */
const COPY_TO_SHARED_MEMORY_PER_MS = { values: 64, bytes: 2 ** 18 }

/** Returns the key under which a channel's preview (its next values in shared memory) is listed. No channel has it. */
const sharedCopyKeyAndCapacityOf = (key: ChannelKey): RingBufferKeyAndCapacity => ({
  key: keyOf(birthOf(key) + 2 ** 16, serialOf(key)),
  capacity: MAX_VALUES_TO_MOVE,
})

interface SharedCopyOfNextValues {
  readonly hold: RingHold
  readonly gauge: Gauge
  /** For each previewed value: its waiting sender, unless it is buffered, and the channel ends that its copy pins. */
  readonly values: { readonly sender: Waiter | undefined; readonly pins: ChannelKey[] }[]
  publishedAt: number
  bytes: number
  /** 'whole' if all values that a try may take have been copied, and 'partial' if one did not fit. */
  state: 'filling' | 'whole' | 'partial'
}

const hasTryReceiveTakenValues = ({ hold, values }: SharedCopyOfNextValues): boolean => hold.ring.count < values.length

export class NextValuesForTryReceive {
  readonly #home: Home
  readonly #timer = new Alarm(() => {
    this.#publish()
    if (this.#home.chan.home === this.#home && this.#timer.slot < 0) this.#home.room?.setPreviewDue(undefined)
  })
  #nextCopyToSharedMemoryAt = 0
  #sharedCopyOfNextValues: SharedCopyOfNextValues | undefined = undefined

  constructor(home: Home) {
    this.#home = home
  }
  /** Ends the shared-memory copy of the channel's next values. Call it before each operation of the owning thread. */
  interrupt(): void {
    if (this.#sharedCopyOfNextValues !== undefined) this.#dropSharedCopyOfValues(this.#sharedCopyOfNextValues)
    if (this.#timer.slot >= 0) return
    const { timers, platform } = this.#home.core
    timers.set(this.#timer, Math.max(this.#nextCopyToSharedMemoryAt, platform.now() + DELAY_MS))
    this.#home.room?.setPreviewDue(this.#timer.due)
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
  /** Copies the next values to shared memory after this operation, before a channel end being sent can be polled. */
  copyToSharedMemorySoon(): void {
    const { platform, channels } = this.#home.core
    if (platform.now() >= this.#nextCopyToSharedMemoryAt) channels.entries.deferCopyToRingBuffer(() => this.#publish())
  }
  #publish(): void {
    const { chan, core, buffer, senders, peers, preview, pauses } = this.#home
    if (
      preview !== this ||
      chan.home !== this.#home ||
      chan.way.kind === 'ring' ||
      this.#sharedCopyOfNextValues !== undefined
    )
      return
    if ((chan.broken ?? core.channels.closed) !== undefined || pauses > 0) return
    if (buffer.count === 0 && senders.first === undefined) return
    if (peers!.entry.pins === 0 && !peers!.all.some(({ thread }) => thread < FIRST_REMOTE_THREAD)) return
    const entry = sharedCopyKeyAndCapacityOf(chan.key!)
    const gauge = Gauge.open(core.platform.gauges, entry.key, 0)
    const hold = gauge && core.channels.ensureRings().create(entry, INITIAL_SHARED_COPY_SLOTS)
    if (hold === undefined) return gauge?.release()
    if (this.#timer.slot >= 0) core.timers.clear(this.#timer)
    this.#home.room?.setPreviewDue(undefined)
    const shown: SharedCopyOfNextValues = {
      hold,
      gauge: gauge!,
      values: [],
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
    shown.state = this.#copyNextValuesToSharedMemory(shown) ? 'whole' : 'partial'
    if (this.#sharedCopyOfNextValues === shown && shown.state === 'partial') shown.hold.ring.seal()
  }
  /** Copies the channel's next values into shared memory. False if it stops at a value that does not fit there. */
  #copyNextValuesToSharedMemory(shown: SharedCopyOfNextValues): boolean {
    const { core, buffer, senders } = this.#home
    const { hold, values } = shown
    const { entries, rings } = core.channels
    const scratch = rings!.outgoing
    let sender = buffer.count === 0 ? senders.first : undefined
    try {
      for (; sender !== undefined || values.length < buffer.count; sender = sender?.next) {
        const value = sender === undefined ? buffer.at(values.length) : sender.value
        const isSelect = sender !== undefined && (sender.claimAt >= 0 || sender.local !== undefined)
        if (isSelect && values.length > 0) return true
        const isFull =
          shown.bytes >= MAX_SHARED_COPY_BYTES ||
          (values.length === INITIAL_SHARED_COPY_SLOTS && buffer.count > MAX_VALUES_TO_MOVE)
        if (isFull || sender?.needsHold || isDetached(value)) return false
        sender?.local?.publish()
        scratch.encode(core, packable(value))
        shown.bytes += scratch.end - scratch.start
        // Encoding runs the user's codecs, which may have used the channel and so withdrawn this shared-memory copy.
        if (this.#sharedCopyOfNextValues !== shown || scratch.refersToShared || hold.ring.push(scratch, 0) !== 'ok') {
          entries.undo()
          return false
        }
        values.push({ sender, pins: entries.take() })
        if (!isSelect) continue
        hold.seats.setWaitingSelectId(sender!.claimAt, sender!.claimWord)
        return true
      }
      return true
    } catch {
      return false // A receiver on this thread may not need the codec that has failed.
    } finally {
      scratch.clear()
    }
  }

  #dropSharedCopyOfValues({ hold, gauge, values, publishedAt, bytes }: SharedCopyOfNextValues): void {
    const home = this.#home
    this.#sharedCopyOfNextValues = undefined
    const nextCount = home.buffer.count > MAX_VALUES_TO_MOVE ? INITIAL_SHARED_COPY_SLOTS : values.length
    this.#nextCopyToSharedMemoryAt =
      publishedAt +
      MIN_INTERVAL_MS +
      nextCount / COPY_TO_SHARED_MEMORY_PER_MS.values +
      bytes / COPY_TO_SHARED_MEMORY_PER_MS.bytes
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

/** Takes the next value that is in shared memory, or returns NOTHING. Throws if the next value is out of reach. */
export function takeValueFromSharedCopy(chan: Chan): HeldValue {
  // A pending receive of this thread must get the next value, so `tryReceive` must not overtake it.
  if (chan.countRemoteWaits(false) > 0) return NOTHING
  const { core, proxy } = chan
  const { gauge } = proxy!.slots
  if (takeFromPreview(chan) || (gauge?.isLent === true && takeFromSealedRing(chan, gauge)))
    return core.channels.rings!.incoming.borrow(core)
  if (gauge !== undefined && gauge.previewLatenessMs(core.platform.now()) > MAX_LATENESS_MS)
    throw valueUnreachableError(chan.id, 'thread')
  return NOTHING
}
function takeFromPreview(chan: Chan): boolean {
  const { claims, channels, platform } = chan.core
  const entry = sharedCopyKeyAndCapacityOf(chan.proxy!.key)
  const gauge = Gauge.find(platform.gauges, entry.key)
  if (gauge === undefined) return false
  const rings = channels.ensureRings()
  const outcome = rings.withListedRing(entry, gauge, ({ ring, seats }) => {
    const { claim } = seats
    const holds = claim !== undefined && ring.received === 0
    if (holds && claims.hold(...claim) !== 'won') return 'blocked'
    const outcome = ring.pop(rings.incoming, 0)
    if (holds && outcome === 'ok') claims.chooseHeld(...claim)
    else if (holds) claims.release(...claim)
    // A sealed buffer that is still published means that the next value did not fit: a withdrawal unpublishes first.
    return outcome === 'sealed' && gauge.ringOf(entry.key) !== seats.address ? 'blocked' : outcome
  })
  if (outcome !== 'ok' && outcome !== 'sealed') return false
  chan.proxy!.reportTryReceive()
  if (outcome === 'sealed') throw valueUnreachableError(chan.id, 'thread')
  return true
}
/** A sealed ring keeps its values until the home runs again. An open one needs a port, which wakes the waiting senders. */
function takeFromSealedRing({ core, proxy }: Chan, gauge: Gauge): boolean {
  const rings = core.channels.ensureRings()
  const take = ({ ring, seats }: RingHold): boolean =>
    ring.state === 'sealed' && ring.pop(rings.incoming, seats.waiters(RECEIVERS)) === 'ok'
  return rings.withListedRing(proxy!.entry, gauge, take) === true
}
