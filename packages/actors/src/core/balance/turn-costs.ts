// How long a turn of each handler takes, as one thread has measured it or has been told.
//
// Invariant: one slow batch does not make a handler count as slow, because garbage collection or the operating system
// can interrupt any turn. The estimate is the smaller of the last two samples, unless the last one is very long and
// little else is known.
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/mailbox.ts'
import { METHOD_SHIFT } from '../frames/message.ts'

/** A turn of this length counts at once: to wait for a second one would waste more than a needless move does. */
const MIN_CERTAIN_TURN_MS = 10
/** After this many samples in a row that were not so long, a long one is more likely to be an interruption. */
const MAX_SAMPLES_TO_OVERRULE = 64

export class TurnCost {
  readonly protocol: number
  readonly method: number
  /** The expected time of one turn; 0 while nothing is known. */
  ms = 0
  isKnown = false
  /** Whether the handler's first turn has had its chance to run on another thread. */
  hasHadTrial = false
  /** Whether a batch has ever left its actor with children. */
  spawns = false
  /** The value of `ms` that the other threads were told last. */
  announcedMs = 0
  #lastSampleMs = 0
  #shorterSamples = 0

  constructor(protocol: number, method: number) {
    this.protocol = protocol
    this.method = method
  }

  record(sampleMs: number): void {
    const isVeryLong = sampleMs >= MIN_CERTAIN_TURN_MS
    const isCertain = isVeryLong && this.#shorterSamples < MAX_SAMPLES_TO_OVERRULE
    this.ms = isCertain ? sampleMs : Math.min(sampleMs, this.#lastSampleMs)
    this.#shorterSamples = isVeryLong ? 0 : Math.min(this.#shorterSamples + 1, MAX_SAMPLES_TO_OVERRULE)
    this.#lastSampleMs = sampleMs
    this.isKnown = true
  }
  /** Takes over the estimate of another thread. */
  adopt(ms: number): void {
    this.ms = this.announcedMs = this.#lastSampleMs = ms
    this.isKnown = true
  }
}

export class TurnCosts {
  /** By the numbers of protocol and method, which all threads share. */
  readonly #costs: (TurnCost | undefined)[][] = []
  readonly #latest: (TurnCost | undefined)[] = []

  of(protocol: number, method: number): TurnCost {
    return ((this.#costs[protocol] ??= [])[method] ??= new TurnCost(protocol, method))
  }
  /** The cost of the handler that the oldest message in one of the actor's queues is for. */
  ofNext(cell: Cell, queue: Mailbox): TurnCost {
    return this.of(cell.loaded!.protocol.number, queue.peek() >> METHOD_SHIFT)
  }
  /** Takes all handlers of a protocol to be short, until they are measured again. */
  reset(protocol: number): void {
    this.#costs[protocol]?.forEach(cost => cost?.adopt(0))
  }
  /** Notes that a handler has just been measured, here or on another thread. */
  setLatest(cost: TurnCost): void {
    this.#latest[cost.protocol] = cost
  }
  /** What the turns of a protocol take at present, in ms. A slow handler that ran only at the start does not count. */
  latestMs(protocol: number): number {
    return this.#latest[protocol]?.ms ?? 0
  }
}

/** The queue that holds the work of an actor; undefined if the actor has none, or cannot begin a turn. */
export function pendingQueue({ status, mailbox, extra }: Cell): Mailbox | undefined {
  if (status !== 'running' && status !== 'placed') return undefined
  if (mailbox !== undefined && mailbox.count > 0) return mailbox
  if (extra === undefined) return undefined
  if (extra.aside?.count) return extra.aside
  if (extra.side?.count) return extra.side
  return extra.sideAside?.count ? extra.sideAside : undefined
}
