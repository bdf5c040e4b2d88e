// Lets `tryReceive` on another thread of this process find the values of a channel that has no ring. After its operations, the
// home of such a channel copies the next values into a small ring, the preview. The originals stay in its buffer, or with their
// waiting senders.
//
// Invariants:
// - The home ends the preview before it changes or takes a value or a sender. It then removes those that tries have taken.
// - A preview that has no room for a value is sealed, so a try that has emptied it knows that it cannot reach the next one.
// - The value of a select is alone in its preview, and a try holds the select's claim while it takes that value. The
//   senders behind it get the next preview.
import { birthOf, type ChannelKey, keyOf, serialOf } from '../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import { Alarm } from '../timers.ts'
import type { Chan } from './channel.ts'
import { unreachableError } from './errors.ts'
import type { Home } from './home.ts'
import { MAX_VALUES_TO_MOVE } from './placement.ts'
import { Gauge } from './ring/gauge.ts'
import type { RingHold, RingName } from './ring/rings.ts'
import { type HeldValue, isDetached, packable } from './value.ts'
import type { Waiter } from './waiter.ts'
import { NOTHING } from './way.ts'

/** Operations that follow a preview sooner than this get the next one only from a timer, after DELAY_MS. */
const MIN_INTERVAL_MS = 0.5
const DELAY_MS = 2
/** The initial number of slots in the shared-memory copy of a channel's next values. A huge backlog gets no more. */
const FIRST_CELLS = 64
/** The shared-memory copy of a channel's next values takes no further value once it has this many bytes. */
const MAX_BYTES = 4 * 2 ** 20
/** A large preview that no try empties delays the next by 1 ms for each so many values and bytes, to limit the copying. */
const PER_MS = { values: 64, bytes: 2 ** 18 }

/** Returns the key under which a channel's preview (its next values in shared memory) is listed. No channel has it. */
const previewOf = (key: ChannelKey): RingName => ({
  key: keyOf(birthOf(key) + 2 ** 16, serialOf(key)),
  capacity: MAX_VALUES_TO_MOVE,
})

interface Shown {
  readonly hold: RingHold
  readonly gauge: Gauge
  /** For each previewed value: its waiting sender, unless it is buffered, and the channel ends that its copy pins. */
  readonly values: { readonly sender: Waiter | undefined; readonly pins: ChannelKey[] }[]
}

export class Preview {
  readonly #home: Home
  readonly #timer = new Alarm(() => this.#show())
  #nextAt = 0
  #shown: Shown | undefined = undefined

  constructor(home: Home) {
    this.#home = home
  }
  /** Ends the shared-memory copy of the channel's next values. Call it before each operation of the owning thread. */
  interrupt(): void {
    if (this.#shown !== undefined) this.#end(this.#shown)
    if (this.#timer.slot >= 0) return
    const { timers, platform } = this.#home.core
    timers.set(this.#timer, Math.max(this.#nextAt, platform.now() + DELAY_MS))
    this.showSoon()
  }
  /** Ends a preview from which tries have taken values. A try that has missed leaves it for the next. */
  endIfUsed(): void {
    if (this.#shown !== undefined && this.#shown.hold.ring.received > 0) this.interrupt()
  }
  /** Shows the values once the running operation has ended, and ahead of the first try on an end that is being encoded. */
  showSoon(): void {
    const { platform, channels } = this.#home.core
    if (platform.now() >= this.#nextAt) channels.entries.copySoon(() => this.#show())
  }
  #show(): void {
    const { chan, core, buffer, senders, peers, preview, pauses } = this.#home
    if (preview !== this || chan.home !== this.#home || chan.way.kind === 'ring' || this.#shown !== undefined) return
    if ((chan.broken ?? core.channels.closed) !== undefined || pauses > 0) return
    if (buffer.count === 0 && senders.first === undefined) return
    if (peers!.entry.pins === 0 && !peers!.all.some(({ thread }) => thread < FIRST_REMOTE_THREAD)) return
    const entry = previewOf(chan.key!)
    const gauge = Gauge.open(core.platform.gauges, entry.key, 0)
    const hold = gauge && core.channels.ensureRings().create(entry, FIRST_CELLS)
    if (hold === undefined) return gauge?.release()
    if (this.#timer.slot >= 0) core.timers.clear(this.#timer)
    const shown = (this.#shown = { hold, gauge: gauge!, values: [] })
    const isWhole = this.#fill(shown)
    if (this.#shown !== shown) return
    if (!isWhole) hold.ring.seal()
    gauge!.lend(hold.seats.address, core.platform.thread, 0)
  }
  /** Copies the channel's next values into shared memory. False if it stops at a value that does not fit there. */
  #fill(shown: Shown): boolean {
    const { core, buffer, senders } = this.#home
    const { hold, values } = shown
    const { entries, rings } = core.channels
    const scratch = rings!.outgoing
    let sender = buffer.count === 0 ? senders.first : undefined
    let bytes = 0
    try {
      for (; sender !== undefined || values.length < buffer.count; sender = sender?.next) {
        const value = sender === undefined ? buffer.at(values.length) : sender.value
        const isSelect = sender !== undefined && (sender.claimAt >= 0 || sender.local !== undefined)
        if (isSelect && values.length > 0) return true
        const isFull = bytes >= MAX_BYTES || (values.length === FIRST_CELLS && buffer.count > MAX_VALUES_TO_MOVE)
        if (isFull || sender?.needsHold || isDetached(value)) return false
        sender?.local?.publish()
        scratch.encode(core, packable(value))
        bytes += scratch.end - scratch.start
        // Encoding runs the user's codecs, which may have used the channel and so ended this preview.
        if (this.#shown !== shown || scratch.refersToShared || hold.ring.push(scratch, 0) !== 'ok') {
          entries.undo()
          return false
        }
        values.push({ sender, pins: entries.take() })
        if (!isSelect) continue
        hold.seats.setClaim(sender!.claimAt, sender!.claimWord)
        return true
      }
      return true
    } catch {
      return false // A receiver on this thread may not need the codec that has failed.
    } finally {
      scratch.clear()
      this.#nextAt = core.platform.now() + MIN_INTERVAL_MS + values.length / PER_MS.values + bytes / PER_MS.bytes
    }
  }

  #end({ hold, gauge, values }: Shown): void {
    const home = this.#home
    const { entries, rings } = home.core.channels
    this.#shown = undefined
    gauge.unlist()
    gauge.release()
    const taken = values.splice(0, values.length - hold.ring.abandon())
    rings!.retire(hold)
    if (taken.length > 0 && values.length === 0) this.#nextAt = 0
    if (taken[0]?.sender === undefined) home.removeFirst(taken.length)
    for (const { sender } of taken) {
      if (sender === undefined) home.ringControl?.onValueTaken()
      if (sender?.queue !== home.senders) continue
      home.senders.remove(sender)
      sender.accepted()
    }
    // Unpinning a channel end may free this very channel, so defer that until its current operation has ended.
    for (const key of values.flatMap(({ pins }) => pins)) void Promise.resolve().then(() => entries.unpin(key))
    if (taken.length > 0) home.settle()
  }
}

/** Takes the next value that the owning thread has put into shared memory, or NOTHING. Throws if it is out of reach. */
export function takePreviewed(chan: Chan): HeldValue {
  const { core, proxy } = chan
  const { claims, channels, platform } = core
  const entry = previewOf(proxy!.key)
  const gauge = Gauge.find(platform.gauges, entry.key)
  // A pending receive of this thread must get the next value, so `tryReceive` must not overtake it.
  if (gauge === undefined || chan.countRemoteWaits(false) > 0) return NOTHING
  const rings = channels.ensureRings()
  const outcome = rings.withListed(entry, gauge, ({ ring, seats }) => {
    const { claim } = seats
    const holds = claim !== undefined && ring.received === 0
    if (holds && claims.hold(...claim) !== 'won') return 'blocked'
    const outcome = ring.pop(rings.incoming, 0)
    if (holds && outcome === 'ok') claims.chooseHeld(...claim)
    else if (holds) claims.release(...claim)
    // A ring that is sealed but still listed means that the next value did not fit. An ended preview is unlisted first.
    return outcome === 'sealed' && gauge.ringOf(entry.key) !== seats.address ? 'blocked' : outcome
  })
  if (outcome !== 'ok' && outcome !== 'sealed') return NOTHING
  proxy!.reportTry()
  if (outcome === 'sealed') throw unreachableError(chan.id, 'thread')
  return rings.incoming.borrow(core)
}
