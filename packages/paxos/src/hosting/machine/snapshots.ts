// Schedules the snapshots that a replica takes apart from log compaction: when its group is idle, when it stops, and
// for another replica. A restart from such a snapshot replays no call, so new code finds the state that callers saw.
//
// Invariants:
// - A large state is written less often, so snapshots do not keep a group with intermittent calls busy.
// - A state that cannot be stored causes a warning, and the log is kept.
import type { Sealed } from '@troupe/actors/hosting'
import type { Replica } from '../../log/replica.ts'
import type { ReplicaEffect } from '../../log/replica-events.ts'
import { Budget } from './budget.ts'

/** A group counts as idle when no handler has changed it for this long. */
const IDLE_AFTER_MS = 250
/**
 * If the deadline of an idle snapshot is missed by this much, the thread was stalled and calls may be waiting, so the
 * snapshot is postponed once.
 */
const STALL_MS = 50
/** The fraction of elapsed time that a replica may spend on snapshots other than those for log compaction. */
const SNAPSHOT_MS_PER_MS = 0.05
/** The ms that a replica may spend on snapshots in one burst, before the rate limit SNAPSHOT_MS_PER_MS applies. */
const SNAPSHOT_MS_BURST = 1_000
/** The minimum ms charged to the snapshot time budget per byte of a snapshot, which limits the load on the disk. */
const MIN_MS_PER_BYTE = 0.000_01

export class Snapshots {
  readonly #replica: Replica<Sealed, Sealed>
  readonly #now: () => number
  readonly #budget = new Budget(SNAPSHOT_MS_PER_MS, SNAPSHOT_MS_BURST)
  #idleAt = Infinity
  #hasStalled = false
  #lastTurn = -1
  #decided = -1

  constructor(replica: Replica<Sealed, Sealed>, now: () => number) {
    this.#now = now
    this.#replica = replica
  }
  /** When the next snapshot of an idle group is due; Infinity if nothing has happened since the last one. */
  get deadline(): number {
    return Math.max(this.#idleAt, this.#budget.availableAt)
  }
  /** Whether the group is idle, and a snapshot is due. After a stall, it first lets the waiting calls arrive. */
  isDue(now: number): boolean {
    if (now < this.deadline) return false
    this.#hasStalled = !this.#hasStalled && now - this.deadline > STALL_MS
    if (this.#hasStalled) this.#idleAt = now + STALL_MS
    return !this.#hasStalled
  }
  /**
   * Updates, after each step, when the group will count as idle and take a snapshot. An entry that runs no handler
   * needs a snapshot too, but does not postpone one.
   */
  noteProgress(lastTurn: number, now: number): void {
    const { decided } = this.#replica
    if (lastTurn !== this.#lastTurn) this.#hasStalled = false
    if (lastTurn !== this.#lastTurn || (decided !== this.#decided && this.#idleAt === Infinity))
      this.#idleAt = now + IDLE_AFTER_MS
    this.#lastTurn = lastTurn
    this.#decided = decided
  }
  /** Sets when the next snapshot of an idle group is due. With Infinity, none is due until another entry is applied. */
  postpone(until: number): void {
    this.#idleAt = until
  }
  isAffordable(now: number): boolean {
    return this.#budget.allows(now)
  }
  /** Charges `ms` to the time budget for snapshots, for a snapshot or related work such as hashing the state. */
  charge(ms: number): void {
    this.#budget.spend(ms, this.#now())
  }
  /**
   * Takes a snapshot. Returns no effects if nothing was decided since the last one, or the state is unverified or
   * unstorable.
   */
  take(): ReplicaEffect<Sealed, Sealed>[] {
    const since = this.#now()
    const effects = this.#replica.snapshot()
    if (effects.length === 0) return effects
    const { bytes } = this.#replica.lastSnapshot!.state as Sealed
    this.charge(Math.max(this.#now() - since, bytes.length * MIN_MS_PER_BYTE))
    return effects
  }
}
