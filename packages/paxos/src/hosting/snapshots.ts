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
const [SNAPSHOT_BYTES_PER_MS, SNAPSHOT_BYTES_BURST] = [5_000, 16 * 2 ** 20]

export class Snapshots {
  readonly #replica: Replica<Sealed, Sealed>
  readonly #onFailure: (reason: string) => void
  readonly #budget = new Budget(SNAPSHOT_BYTES_PER_MS, SNAPSHOT_BYTES_BURST)
  #idleAt = Infinity
  #lastTurn = -1
  #decided = -1
  #hasFailed = false

  constructor(replica: Replica<Sealed, Sealed>, onFailure: (reason: string) => void) {
    this.#replica = replica
    this.#onFailure = onFailure
  }
  /** When the next snapshot of an idle group is due; Infinity if nothing has happened since the last one. */
  get deadline(): number {
    return Math.max(this.#idleAt, this.#budget.availableAt)
  }
  /** After each step. An entry that runs no handler needs a snapshot too, but does not postpone one. */
  noteProgress(lastTurn: number, now: number): void {
    const { decided } = this.#replica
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
  /** Gives no effect if nothing has been decided since the last snapshot, or if the state is not verified. */
  take(now: number): ReplicaEffect<Sealed, Sealed>[] {
    try {
      const effects = this.#replica.snapshot()
      if (effects.length > 0) this.#budget.spend((this.#replica.lastSnapshot!.state as Sealed).bytes.length, now)
      return effects
    } catch (error) {
      if (!this.#hasFailed) this.#onFailure(error instanceof Error ? error.message : String(error))
      this.#hasFailed = true
      return []
    }
  }
}
