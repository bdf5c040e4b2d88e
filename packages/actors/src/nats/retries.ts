// Back-off for requests to JetStream that keep failing, and the lines that the log gets meanwhile.
//
// Invariants: no failure lasts in silence, and none floods the log. A refusal is logged at once, a missing answer once it
// has lasted. The same reason is then logged again only as a reminder.
import type { Diagnosis } from './refusals.ts'

const FIRST_DELAY_MS = 50
/** A line that is back is noticed within a second. A refusal usually waits for an operator. */
const MAX_DELAY_MS = { unanswered: 1_000, refused: 5_000, permanent: 5_000 } as const
const REMINDER_MS = 300_000
/** Reasons with numbers in them may all differ. */
const MAX_REASONS = 100

/** Logs each text once, and again as a reminder. All writers of a thread share one, as they fail alike. */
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
  /** That failure is over, so it is news if it comes back. */
  forget(text: string): void {
    this.#loggedAt.delete(text)
  }
}

/** The failures in a row of one writer or feeder. */
export class Retries {
  readonly #log: FailureLog
  readonly #graceMs: number
  #failures = 0
  #firstFailureAt = 0
  #reported: string | undefined

  /** `graceMs`: for how long answers may be missing before the log says so. */
  constructor(log: FailureLog, graceMs: number) {
    this.#log = log
    this.#graceMs = graceMs
  }
  /** Returns the ms to wait before the next attempt. */
  failed(kind: Diagnosis['kind'], text: string, now = performance.now()): number {
    if (this.#failures === 0) this.#firstFailureAt = now
    if (kind !== 'unanswered' || now - this.#firstFailureAt >= this.#graceMs) {
      this.#reported = text
      this.#log.report(text, now)
    }
    const delay = Math.min(FIRST_DELAY_MS * 2 ** this.#failures++, MAX_DELAY_MS[kind])
    return delay * (1 - Math.random() / 4) // thousands of writers must not retry in step
  }
  succeeded(): void {
    if (this.#reported !== undefined) this.#log.forget(this.#reported)
    this.#reported = undefined
    this.#failures = 0
  }
}
