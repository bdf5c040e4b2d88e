// Chooses the cluster's time of day from the clocks of its nodes and its database, so that a node with a wrong clock can
// go by the others'. Pure. Each clock is given as its offset from one steady clock of the caller.
//
// Invariants:
// - A time is agreed only if more than half of the clocks show it. At the start, it is the node's own.
// - Without a majority, the agreed time holds only while another clock still shows it. So a node whose clock jumps keeps
//   the time of a steady peer, that peer does not follow the jump, and no time outlives the clocks that show it.
// - A node whose clock is close to the agreed time uses its own.

/** Clocks that differ by no more than this count as showing the same time. */
const MAX_CLOCK_SKEW_MS = 3_000
/** A reading that may be older than this when it arrives is ignored, as its clock would seem to be behind. */
export const MAX_READING_AGE_MS: number = MAX_CLOCK_SKEW_MS / 2

export interface NodeClock {
  /** The clock of the node's machine. */
  readonly machine: number
  /** The time that the node goes by. */
  readonly used: number
}

export const isSameTime = (a: number, b: number): boolean => Math.abs(a - b) <= MAX_CLOCK_SKEW_MS

/** Describes a clock that is `ms` ahead of another, as in "600 s ahead of". */
export const describeSkew = (ms: number): string =>
  `${Math.round(Math.abs(ms) / 1_000)} s ${ms > 0 ? 'ahead of' : 'behind'}`

/** The warning for two clocks that differ by `ms`, of which neither is known to be wrong. */
export const describeDispute = (other: string, ms: number): string =>
  `the clock of ${other} is ${describeSkew(ms)} the clock of this node, and no majority shows which is right. Check both, and set the wrong one, as with NTP`

export class ClockVote {
  /** The agreed time. Undefined if no other clock shows it, so that this node goes by its own. */
  time: number | undefined = undefined
  /** True if more than half of the clocks showed `time` at the latest vote. */
  hasMajority = false
  #agreed: number | undefined

  update(machine: number, nodes: readonly NodeClock[], database?: number): void {
    const others = database === undefined ? nodes : [...nodes, { machine: database, used: database }]
    const clocks = [machine, ...others.map(other => other.machine)].sort((a, b) => a - b)
    const isMajority = (time: number): boolean =>
      others.length > 0 && 2 * clocks.filter(clock => isSameTime(clock, time)).length > clocks.length
    // In a large cluster a node hears only a few others. It does not follow those that the rest has outvoted.
    const witnessOf = (time: number): number | undefined =>
      others.find(other => isSameTime(other.machine, time) && isSameTime(other.used, time))?.machine
    const median = clocks[clocks.length >> 1]!
    const majority = isMajority(machine) ? machine : isMajority(median) ? witnessOf(median) : undefined
    this.hasMajority = majority !== undefined
    this.#agreed = majority ?? this.#agreed ?? machine
    const time = majority ?? witnessOf(this.#agreed)
    this.time = time !== undefined && isSameTime(time, machine) ? machine : time
  }
}
