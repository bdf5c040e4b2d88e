// The slots of a remote channel's buffer that this thread may fill without waiting for the home. There are three sources:
//
// - credit, which the home has reserved for this thread (peers.ts);
// - the gauge, if the home is in this process, has no ring, and some thread uses `trySend` (ring/gauge.ts);
// - the home's last report, which only a `trySend` without a gauge relies on (room.ts).
//
// Invariant: a `send` gets no slot while an earlier one waits at the home, and a try leaves a slot for each of those.
import { type ChannelKey, PUT, PUT_BY_GAUGE, PUT_BY_REPORT } from '../../frames/channel-frame.ts'
import { FIRST_REMOTE_THREAD } from '../../platform.ts'
import { Gauge } from '../ring/gauge.ts'

/** The most free slots that a home reports to its peers. No buffer holds that many values. */
export const MAX_ROOM: number = 2 ** 28
/** Reduces a sum of the counts in reports to a small signed number, since those wrap at 30 bits. */
export const wrappedTries = (count: number): number => (count << 2) >> 2

type RemoteBuffer = Readonly<{ key: ChannelKey; capacity: number; overflow: string; homeThread: number }>

export class SendSlots {
  readonly #entry: RemoteBuffer
  readonly #gauges: Int32Array | undefined
  readonly sealRing: () => number
  credit = 0
  /** The number of this thread's sends that wait at the home. */
  waiting = 0
  gauge: Gauge | undefined = undefined
  /** The slots taken by report, and how many the home of `#limitEpoch` has last allowed in all. */
  #tries = 0
  #limit: number
  #limitEpoch = -1

  constructor(entry: RemoteBuffer, gauges: Int32Array | undefined, sealRing: () => number) {
    this.#entry = entry
    this.#gauges = gauges
    this.sealRing = sealRing
    this.#limit = Math.min(entry.capacity, MAX_ROOM)
  }

  /** Takes a slot, and returns the operation that fills it. Returns undefined if there is none. */
  tryReserve(isTry: boolean): number | undefined {
    if (this.#entry.overflow !== 'wait') return this.#reserveBeyondCapacity()
    if (isTry) this.findGauge()?.markPolled()
    else if (this.waiting > 0) return undefined
    if (this.credit > 0 && this.waiting === 0) {
      this.credit--
      return PUT
    }
    const gauge = this.findGauge()
    if (gauge?.isPolled === true)
      return gauge.take(1, this.#entry.capacity - this.waiting, this) ? PUT_BY_GAUGE : undefined
    if (!isTry || !this.knowsRoom || wrappedTries(this.#limit - this.#tries) <= this.waiting) return undefined
    this.#tries = wrappedTries(this.#tries + 1)
    return PUT_BY_REPORT
  }
  /** With an overflow policy, only a close refuses a value. The gauge counts it, so that no new ring lets others overtake. */
  #reserveBeyondCapacity(): number | undefined {
    const gauge = this.findGauge()
    if (gauge === undefined) return PUT
    return gauge.take(1, Infinity, this) ? PUT_BY_GAUGE : undefined
  }
  /** Undoes a `tryReserve` whose value could not be sent. */
  giveBack(op: number): void {
    if (op === PUT_BY_GAUGE) this.gauge!.giveBack()
    else if (op === PUT_BY_REPORT) this.#tries = wrappedTries(this.#tries - 1)
    else if (this.#entry.overflow === 'wait') this.credit++
  }
  takeCredit(): number {
    const { credit } = this
    this.credit = 0
    return credit
  }
  roomReported(limit: number, epoch: number): void {
    if (epoch < this.#limitEpoch) return
    this.#limit = limit
    this.#limitEpoch = epoch
  }

  /** True if a try that gets no slot has found the buffer full. Otherwise only the home can tell. */
  get knowsRoom(): boolean {
    return this.#entry.capacity > 0 && this.#entry.overflow === 'wait'
  }
  findGauge(): Gauge | undefined {
    const { capacity, homeThread, key } = this.#entry
    if (capacity > 0 && homeThread < FIRST_REMOTE_THREAD) this.gauge ??= Gauge.find(this.#gauges, key)
    return this.gauge
  }
}
