// Notices that the work of a key which nobody calls is overdue: a timer, a tell or an undecided entry. A quiescent
// follower gets no heartbeats, so this is how it finds out that its leader has stalled.
//
// Invariant: work that stays overdue, such as a tell to an actor that is down, causes ever fewer suspicions.
import type { Sealed } from '@troupe/actors/hosting'
import type { Replica } from '../../log/replica.ts'
import { DEFAULTS } from '../../log/replica-events.ts'
import type { GroupMachine } from '../machine/machine.ts'

const MAX_PATIENCE_MS = 30_000

export class PendingWork {
  readonly #replica: Replica<Sealed, Sealed>
  readonly #machine: GroupMachine
  readonly #timeoutMs: number
  #decided = -1
  #dueAt = Infinity
  /** When to call `isOverdue` next. */
  deadline = Infinity

  constructor(replica: Replica<Sealed, Sealed>, machine: GroupMachine, timeoutMs = DEFAULTS.electionTimeout) {
    this.#replica = replica
    this.#machine = machine
    this.#timeoutMs = timeoutMs
  }
  /** Returns the ms until the key needs a leader even if it is not called. */
  dueIn(now: number): number {
    const { due, outgoing } = this.#machine
    if (outgoing.length > 0 || this.#replica.hasUndecided) return 0
    return due === Infinity ? due : Math.max(0, due - this.#replica.logTime(now))
  }
  /** Moves the deadline if the log has changed. Call it after each step. */
  update(now: number): void {
    const { decided, hasUndecided } = this.#replica
    if (decided === this.#decided && !(hasUndecided && this.#dueAt > now)) return
    this.#decided = decided
    this.#dueAt = now + this.dueIn(now)
    this.deadline = this.#dueAt + this.#timeoutMs
  }
  /** Returns true if the replica should check its leader now. */
  isOverdue(now: number): boolean {
    if (now < this.deadline) return false
    this.deadline = now + Math.min(now - this.#dueAt, MAX_PATIENCE_MS)
    return true
  }
}
