// Chooses the cluster's time of day from the clocks of its nodes and its database, so that a node with a wrong clock can
// go by the others'. Pure. Each clock is given as its offset from one steady clock of the caller.
//
// Invariants:
// - The time that most clocks show wins. The database breaks a tie, or else the time that the oldest node has gone by.
// - A node whose clock is close to that time uses its own.
// - A node that was outvoted keeps the cluster's time when it is left alone, until its clock is set.

/** Clocks that differ by no more than this count as showing the same time. */
const MAX_CLOCK_SKEW_MS = 3_000
/** A reading that may be older than this when it arrives is ignored, as its clock would seem to be behind. */
export const MAX_READING_AGE_MS: number = MAX_CLOCK_SKEW_MS / 2
/** Only the clocks of this many other nodes count, the oldest first. */
const MAX_COMPARED_NODES = 6

export interface NodeClock {
  /** The clock of the node's machine. */
  readonly machine: number
  /** The time that the node goes by. */
  readonly used: number
}

export const isSameTime = (a: number, b: number): boolean => Math.abs(a - b) <= MAX_CLOCK_SKEW_MS

export class ClockVote {
  /** The cluster's time. Undefined while this node has no other to go by. */
  time: number | undefined = undefined
  /** This node's clock at the latest vote. */
  #machine = 0

  /** `others` are ordered by age. `isOldest` is true if this node is older than all of them. */
  update(machine: number, others: readonly NodeClock[], isOldest: boolean, database?: number): void {
    if (others.length === 0) {
      const wasOutvoted = !isSameTime(this.time ?? machine, machine) && isSameTime(this.#machine, machine)
      if (!wasOutvoted || database !== undefined) this.time = undefined
      return
    }
    const clocks = [machine, ...others.slice(0, MAX_COMPARED_NODES).map(other => other.machine)]
    if (database !== undefined) clocks.push(database)
    const preferred = database ?? (isOldest ? (this.time ?? machine) : others[0]!.used)
    const votesFor = (clock: number): number => clocks.filter(other => isSameTime(clock, other)).length
    const [winner] = clocks.toSorted(
      (a, b) => votesFor(b) - votesFor(a) || Math.abs(a - preferred) - Math.abs(b - preferred),
    )
    this.time = isSameTime(winner!, machine) ? machine : winner
    this.#machine = machine
  }
}
