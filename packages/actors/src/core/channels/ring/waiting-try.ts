// The word in shared memory through which a channel's home answers a `tryReceive` that blocks its thread. That thread
// reads no frames meanwhile.
//
// Invariants:
// - Each thread has one word. It is 0, or the ticket of the thread's waiting try plus the state of its latest question.
// - Only that thread stores a ticket, and only a home that was asked with this ticket stores an answer.
import type { Platform } from '../../platform.ts'
import { WAITING_TRIES } from './arena.ts'

const ASKED = 0
const IS_EMPTY = 1
const HAS_VALUES = 2
const STATES = 3
const TICKET_STEP = 4
const MAX_TICKET = 2 ** 30
/** How long a home leaves its buffer alone for the try that it has answered. Its next operation would hide the values. */
const MAX_HANDOVER_MS = 5

export class WaitingTries {
  readonly #words: Int32Array
  readonly #platform: Platform
  readonly #own: number
  #ticket = 0

  constructor(words: Int32Array, platform: Platform) {
    this.#words = words
    this.#platform = platform
    this.#own = WAITING_TRIES + platform.thread
  }

  /** Returns the ticket of the try that waits on `thread`, or 0. */
  ticketOf(thread: number): number {
    return Atomics.load(this.#words, WAITING_TRIES + thread) & ~STATES
  }
  nextTicket(): number {
    return (this.#ticket = (this.#ticket % MAX_TICKET) + TICKET_STEP)
  }
  /** Shows that this thread's try waits for an answer, or with 0 that it has ended. Either lets an earlier answer's home go on. */
  show(ticket: number): void {
    Atomics.store(this.#words, this.#own, ticket + ASKED)
    Atomics.notify(this.#words, this.#own)
  }
  /** Blocks until the home has answered, or for `ms`. */
  awaitAnswer(ticket: number, ms: number): 'none' | 'empty' | 'values' {
    this.#platform.blockWhile!(this.#words, this.#own, ticket + ASKED, ms)
    const state = Atomics.load(this.#words, this.#own) & STATES
    return state === ASKED ? 'none' : state === IS_EMPTY ? 'empty' : 'values'
  }

  /** Answers the try of another thread, unless that has ended. If there are values, waits for it to take one. */
  answer(thread: number, ticket: number, hasValues: boolean): void {
    const at = WAITING_TRIES + thread
    const answer = ticket + (hasValues ? HAS_VALUES : IS_EMPTY)
    if (Atomics.compareExchange(this.#words, at, ticket + ASKED, answer) !== ticket + ASKED) return
    Atomics.notify(this.#words, at)
    if (hasValues) this.#platform.blockWhile!(this.#words, at, answer, MAX_HANDOVER_MS)
  }
}
