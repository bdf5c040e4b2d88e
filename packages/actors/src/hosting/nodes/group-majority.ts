// Lets a host report to `system.health()` that one of its groups has no majority.
//
// Invariant: the report is sent like a system event, from any thread, but programs cannot listen to it.
import { receiver, type Sends } from '../host.ts'

export const MAJORITY_REPORT = '~majority'
/**
 * A health report that a replica group lacks its majority expires after this time, so the reporter must repeat it
 * sooner.
 */
export const MAJORITY_REPORT_TTL_MS = 30_000

export interface MajorityReport {
  readonly group: string
  readonly hasMajority: boolean
}

/** Lists a group in `system.health().groupsWithoutMajority` of this node for 30 s, or takes it off that list. */
export function reportMajority(by: Sends, group: string, hasMajority: boolean): void {
  receiver(by).core.emit(MAJORITY_REPORT, { group, hasMajority } satisfies MajorityReport)
}
