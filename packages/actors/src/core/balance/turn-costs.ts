// Estimates the duration and the messages of each handler's turns, from this thread's measurements or from those of
// other threads, and collects the evidence that a handler computes.
//
// Invariants:
// - One slow batch does not mark a handler as slow, because garbage collection or the operating system can interrupt
//   any turn. The estimate is the smaller of the last two samples, unless the last is very long and there are few
//   shorter ones.
// - A handler computes from the time that its gains add up to a proof, until its losses have used them up.
import type { Cell } from '../turns/cell.ts'
import type { Mailbox } from '../turns/queues/mailbox.ts'
import { METHOD_SHIFT } from '../frames/message.ts'
import { gainApart, PROOF_MS } from './cost-model.ts'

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
/**
 * V8 interprets the code behind a handler's first messages. Those turns are no evidence, unless they are too long for
 * that to explain them.
 */
const COLD_MESSAGES = 2_000
const COLD_MESSAGE_MS = 0.1
/** Each sample with a loss leaves this part of the evidence, so that rare slow turns never add up to a proof. */
const EVIDENCE_DECAY = 15 / 16
/** After a move that did not pay, its handler needs this many times as much evidence, up to the maximum. */
const PROOF_GROWTH = 8
const MAX_PROOF_MS = 10_000

export class TurnCost {
  readonly protocol: number
  readonly method: number
  /** The expected duration of one turn; 0 until the handler is measured. */
  ms = 0
  /** The messages of one turn: the one that it handles, those that it sends, and all their replies. */
  messages = 1
  isKnown = false
  /** True while there is proof that the handler's work is worth more than the price of its messages. */
  computes = false
  /** The handler's batches are not timed before this time. */
  sampleAt = 0
  /** True once an attempt was made to run the unmeasured handler's first turn on an idle thread, in case it is long. */
  hasHadTrial = false
  /** True if an actor has ever had children after running this handler, so the handler probably spawns more work. */
  spawns = false
  /** How many more times the thread tries to divide a new spawn tree of this handler (branches.ts). */
  earlyChances = 0
  /** The turn duration that all threads were last told; 0 unless they were told that the handler computes. */
  announcedMs = 0
  #coldMessages = COLD_MESSAGES
  #evidenceMs = 0
  #proofMs = PROOF_MS
  #lastSampleMs = 0
  #lastMessages = 1
  #shorterSamples = 0

  constructor(protocol: number, method: number) {
    this.protocol = protocol
    this.method = method
  }

  /** Returns what one turn gains on another thread than its partners. */
  gainMs(priceMs?: number): number {
    return gainApart(this.ms, this.messages, priceMs)
  }

  /** Records a batch of `turns`, with the mean duration and the mean number of messages of one. */
  record(sampleMs: number, messages: number, turns: number): void {
    const isVeryLong = sampleMs >= MIN_CERTAIN_TURN_MS
    const isCertain = isVeryLong && this.#shorterSamples < MAX_SAMPLES_TO_OVERRULE
    const counts = isCertain || sampleMs <= this.#lastSampleMs
    this.ms = counts ? sampleMs : this.#lastSampleMs
    this.messages = counts ? messages : this.#lastMessages
    this.#shorterSamples = isVeryLong ? 0 : Math.min(this.#shorterSamples + 1, MAX_SAMPLES_TO_OVERRULE)
    this.#lastSampleMs = sampleMs
    this.#lastMessages = messages
    this.isKnown = true
    const isCold = this.#coldMessages > 0 && this.gainMs(COLD_MESSAGE_MS) < 0
    this.#coldMessages = Math.max(0, this.#coldMessages - messages * turns)
    if (!isCold || this.computes) this.#weigh(this.gainMs() * turns)
  }
  #weigh(gainMs: number): void {
    const evidenceMs = this.#evidenceMs * (gainMs < 0 ? EVIDENCE_DECAY : 1) + gainMs
    this.#evidenceMs = Math.max(0, Math.min(evidenceMs, this.#proofMs))
    this.computes = this.computes ? evidenceMs > 0 : evidenceMs >= this.#proofMs
  }
  /** Replaces the estimates with those that another thread has proven. */
  adopt(ms: number, messages: number): void {
    this.ms = this.#lastSampleMs = ms
    this.messages = this.#lastMessages = messages
    this.isKnown = true
    this.sampleAt = 0
    this.computes = this.gainMs() > 0
    this.announcedMs = this.computes ? ms : 0
    this.#evidenceMs = this.computes ? this.#proofMs : 0
  }

  /** Notes that a move for this handler has paid. */
  confirm(): void {
    this.#proofMs = PROOF_MS
  }
  /** Notes that a move for this handler has not paid. The moves that rested on one proof count as one. */
  refute(): void {
    if (this.computes) this.#proofMs = Math.min(this.#proofMs * PROOF_GROWTH, MAX_PROOF_MS)
    this.computes = false
    this.#evidenceMs = this.announcedMs = 0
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
  /** Records this handler as the most recently measured one of its behavior, for `latest`. */
  setLatest(cost: TurnCost): void {
    this.#latest[cost.protocol] = cost
  }
  /** Returns a behavior's most recently measured handler, so a slow handler that ran only at startup is ignored. */
  latest(protocol: number): TurnCost | undefined {
    return this.#latest[protocol]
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
