// Backoff and logging for requests to JetStream that keep failing.
//
// Invariants:
// - A lasting failure is always logged: a refusal at once, and a missing response after a grace period.
// - The same reason is logged again only every REMINDER_MS.
import type { Diagnosis } from './refusals.ts'
import { backoffMs } from '../client/backoff.ts'

const FIRST_DELAY_MS = 50
/** The backoff limits. A restored link is noticed within a second, whereas a refusal usually waits for an operator. */
const MAX_DELAY_MS = { unanswered: 1_000, refused: 5_000, permanent: 5_000 } as const
const REMINDER_MS = 300_000
/** The maximum number of failure texts that a FailureLog remembers. They may all differ if they contain numbers. */
const MAX_REASONS = 100

/** Logs each failure text once, and again after REMINDER_MS. A thread's writers share one log, as they fail alike. */
export class FailureLog {
  readonly #log: (text: string) => void
  readonly #loggedAt = new Map<string, number>()

  constructor(log: (text: string) => void) {
    this.#log = log
  }
  report(text: string, now: number): void {
    if (now < (this.#loggedAt.get(text) ?? -Infinity) + REMINDER_MS) return
    if (this.#loggedAt.size >= MAX_REASONS) this.#loggedAt.clear()
    this.#loggedAt.set(text, now)
    this.#log(text)
  }
  /** Forgets a failure that has ended, so that it is logged at once if it recurs. */
  forget(text: string): void {
    this.#loggedAt.delete(text)
  }
}

/** Tracks the backoff and the logging of consecutive JetStream failures, for one task that writes or reads events. */
export class Retries {
  readonly #log: FailureLog
  readonly #graceMs: number
  #failures = 0
  #firstFailureAt = 0
  #reported: string | undefined

  /** `graceMs` is how long requests may go unanswered before that is logged. */
  constructor(log: FailureLog, graceMs: number) {
    this.#log = log
    this.#graceMs = graceMs
  }
  /** Records a failure, logs it if that is due, and returns the ms to wait before the next attempt. */
  failed(kind: Diagnosis['kind'], text: string, now = performance.now()): number {
    if (this.#failures === 0) this.#firstFailureAt = now
    if (kind !== 'unanswered' || now - this.#firstFailureAt >= this.#graceMs) {
      this.#reported = text
      this.#log.report(text, now)
    }
    const delay = backoffMs(FIRST_DELAY_MS, this.#failures++, MAX_DELAY_MS[kind])
    return delay * (1 - Math.random() / 4) // jitter, so that thousands of writers do not retry together
  }
  succeeded(): void {
    if (this.#reported !== undefined) this.#log.forget(this.#reported)
    this.#reported = undefined
    this.#failures = 0
  }
}
