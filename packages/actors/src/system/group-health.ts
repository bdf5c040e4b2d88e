// Which replicated groups have no majority, as the replicas on this node report it: for `system.health()`.
//
// Invariant: a report counts only for a while, and a replica repeats it. So a replica that is lost with its thread leaves
// nothing behind.
import { MAJORITY_REPORT_TTL_MS, type MajorityReport } from '../hosting/group-majority.ts'

/** A node may have thousands of keys without a majority, and a probe's answer should stay small. */
const MAX_LISTED_GROUPS = 100

export class GroupHealth {
  /** When each report expires, in ms. */
  readonly #lacking = new Map<string, number>()

  note({ group, hasMajority }: MajorityReport, now: number): void {
    if (hasMajority) this.#lacking.delete(group)
    else this.#lacking.set(group, now + MAJORITY_REPORT_TTL_MS)
  }
  withoutMajority(now: number): string[] {
    const groups: string[] = []
    for (const [group, expiresAt] of this.#lacking) {
      if (expiresAt <= now) this.#lacking.delete(group)
      else if (groups.push(group) === MAX_LISTED_GROUPS) break
    }
    return groups.toSorted()
  }
}
