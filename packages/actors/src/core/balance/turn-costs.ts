// Estimates the duration of each handler's turns, from this thread's measurements or from those of other threads.
//
// Invariant: one slow batch does not mark a handler as slow, because garbage collection or the operating system can
// interrupt any turn. The estimate is the smaller of the last two samples, unless the last is very long and there are
// few shorter ones.
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/mailbox.ts'
import { METHOD_SHIFT } from '../frames/message.ts'

/**
 * A single turn this long marks its handler as slow, because waiting for a second sample would waste more than a
 * needless move.
 */
const MIN_CERTAIN_TURN_MS = 10
/**
 * After this many consecutive shorter turns of a handler, one very long turn is put down to an interruption, such as
 * garbage collection, and does not raise the handler's estimated duration.
 */
const MAX_SAMPLES_TO_OVERRULE = 64

export class TurnCost {
  readonly protocol: number
  readonly method: number
  /** The expected duration of one turn; 0 until the handler is measured. */
  ms = 0
  isKnown = false
  /** True once an attempt was made to run the unmeasured handler's first turn on an idle thread, in case it is long. */
  hasHadTrial = false
  /** True if an actor has ever had children after running this handler, so the handler probably spawns more work. */
  spawns = false
  /** The estimated turn duration that was last broadcast to the other threads, to detect when it has changed much. */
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
  /** Replaces this handler's estimated turn duration with the one that another thread has measured. */
  adopt(ms: number): void {
    this.ms = this.announcedMs = this.#lastSampleMs = ms
    this.isKnown = true
  }
}

export class TurnCosts {
  /** The estimated turn cost of each handler, indexed by protocol number and method number, which all threads share. */
  readonly #costs: (TurnCost | undefined)[][] = []
  readonly #latest: (TurnCost | undefined)[] = []

  of(protocol: number, method: number): TurnCost {
    return ((this.#costs[protocol] ??= [])[method] ??= new TurnCost(protocol, method))
  }
  /** Returns the estimated turn duration of the handler that will process the next message in `queue`. */
  ofNext(cell: Cell, queue: Mailbox): TurnCost {
    return this.of(cell.loaded!.protocol.number, queue.peek() >> METHOD_SHIFT)
  }
  /** Resets the estimates of all handlers of a protocol to 0, until they are measured again. */
  reset(protocol: number): void {
    this.#costs[protocol]?.forEach(cost => cost?.adopt(0))
  }
  /** Records this handler as the most recently measured one of its behavior, for `latestMs`. */
  setLatest(cost: TurnCost): void {
    this.#latest[cost.protocol] = cost
  }
  /**
   * Returns the estimated turn duration of a behavior's most recently measured handler, so a slow handler that ran only
   * at startup is ignored.
   */
  latestMs(protocol: number): number {
    return this.#latest[protocol]?.ms ?? 0
  }
}

/** The queue that holds the work of an actor; undefined if the actor has none, or cannot begin a turn. */
export function pendingQueue({ status, mailbox, extra }: Cell): Mailbox | undefined {
  if (status !== 'running' && status !== 'placed') return undefined
  if (mailbox !== undefined && mailbox.count > 0) return mailbox
  if (extra === undefined) return undefined
  if (extra.interleavedQueue?.count) return extra.interleavedQueue
  if (extra.systemQueue?.count) return extra.systemQueue
  return extra.interleavedSystemQueue?.count ? extra.interleavedSystemQueue : undefined
}
