// Tracks the replicated groups that have no majority, as reported by this node's replicas, for `system.health()`.
//
// Invariant: a report expires unless its replica repeats it, so a replica that is lost with its thread leaves no stale
// entry.
import type { ReplicaHealth } from '../../hosting/nodes/data-hosts.ts'
import { MAJORITY_REPORT_TTL_MS, type MajorityReport } from '../../hosting/nodes/group-majority.ts'

/**
 * The maximum number of replica groups without a quorum that `system.health()` lists. A node may have thousands, and a
 * probe's answer should stay small.
 */
const MAX_LISTED_GROUPS = 100

export class GroupHealth {
  /** This node's last count of the cluster's replicas. It holds until the next one. */
  replicas: ReplicaHealth | undefined
  /** For each replica group that has reported a lost quorum: the time in ms at which that report expires. */
  readonly #expiries = new Map<string, number>()

  note({ group, hasMajority }: MajorityReport, now: number): void {
    if (hasMajority) this.#expiries.delete(group)
    else this.#expiries.set(group, now + MAJORITY_REPORT_TTL_MS)
  }
  withoutMajority(now: number): string[] {
    const groups: string[] = []
    for (const [group, expiresAt] of this.#expiries) {
      if (expiresAt <= now) this.#expiries.delete(group)
      else if (groups.push(group) === MAX_LISTED_GROUPS) break
    }
    return groups.toSorted()
  }
}
