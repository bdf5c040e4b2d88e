// Publishes the faults and dead letters of a replicated actor, as a plain actor's are published.
//
// Every replica and every replay runs each call, but users want each report once. So a replica keeps its reports until
// it leads, and drops those that another leader or an earlier incarnation has published.
//
// Invariant: a report is lost or repeated only if the leader is killed between a call and its checksum.
import type { ActorId, Context } from '@troupe/actors'
import { deadLetter } from '@troupe/actors/hosting'
import { announce } from '@troupe/actors/internal'

export type ActorReport =
  | { readonly kind: 'fault'; readonly method: string; readonly error: unknown }
  | { readonly kind: 'deadLetter'; readonly method: string; readonly reason: 'unknown' | 'unreadable' | 'lost' }
  /** Stored timers or watches call these handlers, which this code lacks. */
  | { readonly kind: 'missingHandlers'; readonly methods: readonly string[] }

/**
 * The most faults and dead letters that a follower keeps to publish if it becomes leader. Only a long replay without
 * checksums has more.
 */
const MAX_KEPT_REPORTS = 1_000
const NO_REPORTS: readonly ActorReport[] = []

export class ReportQueue {
  /** Returns true if this replica leads and has caught up. */
  readonly #isAuthor: () => boolean
  #queued: { readonly slot: number; readonly report: ActorReport }[] = []
  #reportedUpTo = 0

  constructor(isAuthor: () => boolean) {
    this.#isAuthor = isAuthor
  }
  /** Queues a fault or dead letter for publication. `slot` is that of the log entry that caused it. */
  add(slot: number, report: ActorReport): void {
    if (this.#isAuthor() || (!this.wasReported(slot) && this.#queued.length < MAX_KEPT_REPORTS))
      this.#queued.push({ slot, report })
  }
  wasReported(slot: number): boolean {
    return slot <= this.#reportedUpTo
  }
  /**
   * Drops the queued faults and dead letters up to a slot, because a checksum shows that a leader has published them.
   */
  markReported(upTo: number): void {
    this.#reportedUpTo = Math.max(this.#reportedUpTo, upTo)
    if (this.#queued.length > 0) this.#queued = this.#queued.filter(({ slot }) => slot > upTo)
  }
  /** Drops all queued faults and dead letters, because another replica leads and publishes them itself. */
  clear(): void {
    if (this.#queued.length > 0) this.#queued = []
  }
  /** Removes and returns the faults and dead letters that this replica has to publish as system events. */
  take(): readonly ActorReport[] {
    if (this.#queued.length === 0 || !this.#isAuthor()) return NO_REPORTS
    return this.#queued.splice(0).map(({ report }) => report)
  }
}

/**
 * Publishes a replicated actor's faults and dead letters as events of this node's system. `key` is its entity key, or
 * empty if it is not sharded.
 */
export function publish(
  ctx: Pick<Context, 'lookup'>,
  group: string,
  key: string,
  reports: readonly ActorReport[],
): void {
  const about = { actor: group as ActorId, ...(key !== '' && { key }) }
  for (const report of reports) {
    if (report.kind === 'fault') {
      const { method, error } = report
      announce(ctx, 'fault', { ...about, method, error, decision: 'resume' })
    } else if (report.kind === 'deadLetter') deadLetter(ctx, group, report.method, report.reason, undefined, about.key)
    else announce(ctx, 'log', { ...about, level: 'warn', text: missingText(group, report.methods), data: undefined })
  }
}
function missingText(group: string, methods: readonly string[]): string {
  const names = methods.map(name => `'${name}'`).join(', ')
  return `${group}: its stored timers or watches call ${names}, but this code has no such handler. Each such call becomes a dead letter: keep the handler under its old name`
}
