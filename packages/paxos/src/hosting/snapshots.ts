// The snapshots that a replica takes beside those that shorten its log: when its group is idle, when it ends, and for
// another replica. A restart from such a snapshot replays no call, so new code finds the state that was answered.
//
// Invariants: a large state is written less often, so that a group with pauses between its calls is not kept busy with
// snapshots. A state that cannot be stored costs a warning, and the log stays.
import type { Sealed } from '@troupe/actors/hosting'
import type { Replica } from '../log/replica.ts'
import type { ReplicaEffect } from '../log/replica-events.ts'
import { Budget } from './budget.ts'

/** A group is idle when no handler has changed it for so long. */
const IDLE_AFTER_MS = 250
/** A deadline that is missed by so much shows a stalled thread, behind which calls may wait. */
const STALL_MS = 50
/** These snapshots take 5 % of the time at most, after a burst of one second. */
const [SNAPSHOT_MS_PER_MS, SNAPSHOT_MS_BURST] = [0.05, 1_000]
/** The least that a byte is taken to cost, for the disk's sake. */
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
  /** After each step. An entry that runs no handler needs a snapshot too, but does not postpone one. */
  noteProgress(lastTurn: number, now: number): void {
    const { decided } = this.#replica
    if (lastTurn !== this.#lastTurn) this.#hasStalled = false
    if (lastTurn !== this.#lastTurn || (decided !== this.#decided && this.#idleAt === Infinity))
      this.#idleAt = now + IDLE_AFTER_MS
    this.#lastTurn = lastTurn
    this.#decided = decided
  }
  /** Sets the next deadline; Infinity waits for more progress. */
  postpone(until: number): void {
    this.#idleAt = until
  }
  isAffordable(now: number): boolean {
    return this.#budget.allows(now)
  }
  /** Counts other work that an idle group causes. */
  charge(ms: number): void {
    this.#budget.spend(ms, this.#now())
  }
  /** Gives no effect if nothing has been decided since the last snapshot, or if the state is not verified or not storable. */
  take(): ReplicaEffect<Sealed, Sealed>[] {
    const since = this.#now()
    const effects = this.#replica.snapshot()
    if (effects.length === 0) return effects
    const { bytes } = this.#replica.lastSnapshot!.state as Sealed
    this.charge(Math.max(this.#now() - since, bytes.length * MIN_MS_PER_BYTE))
    return effects
  }
}
