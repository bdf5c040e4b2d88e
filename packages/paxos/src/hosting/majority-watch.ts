// Detects that a replica's group has no majority, for `system.health()`.
//
// Invariants:
// - The majority must be missing for several election timeouts, so an election or a joint start raises no alarm.
// - The report is repeated while it holds, because it expires otherwise.
import { DEFAULTS } from '../log/replica-events.ts'

const GRACE_ELECTION_TIMEOUTS = 2
const REPEAT_AFTER_MS = 5_000

export class MajorityWatch {
  readonly #graceMs: number
  #missingSince = Infinity
  #reportedAt: number | undefined = undefined

  constructor(electionTimeout: number = DEFAULTS.electionTimeout) {
    this.#graceMs = GRACE_ELECTION_TIMEOUTS * electionTimeout
  }
  /**
   * Records whether the group has a majority. Returns true if the caller should update the health report now: the
   * majority has been missing for a while, or is back.
   */
  observe(hasMajority: boolean, now: number): boolean {
    const reportedAt = this.#reportedAt
    if (hasMajority) {
      this.#missingSince = Infinity
      this.#reportedAt = undefined
      return reportedAt !== undefined
    }
    this.#missingSince = Math.min(this.#missingSince, now)
    if (now < (reportedAt === undefined ? this.#missingSince + this.#graceMs : reportedAt + REPEAT_AFTER_MS))
      return false
    this.#reportedAt = now
    return true
  }
}
