// What each operation may cost. Lower a record with each gain. Raise one only in a commit that says what the rise buys.

export const MEASURES = ['calls', 'frames', 'roundTrips', 'statements', 'commits', 'syncs', 'logBytes'] as const
export type Measure = (typeof MEASURES)[number]
/** The work of one operation. A missing measure is zero. */
export type Cost = { [M in Measure]?: number }

export interface Budget extends Cost {
  /** The share by which a count may exceed its record. It is wider where timing decides the size of batches. */
  readonly margin: number
}

export const BUDGETS: Readonly<Record<string, Budget>> = {
  tell: { calls: 30.46, margin: 0.02 },
  ask: { calls: 37.47, margin: 0.02 },
  channel: { calls: 25.08, margin: 0.02 },
  child: { calls: 211.8, margin: 0.02 },
  'thread-tell': { calls: 94.95, margin: 0.02 },
  'thread-ask': { calls: 131.5, margin: 0.02 },
  pool: { calls: 165.5, margin: 0.05 },
  run: { calls: 152, margin: 0.05 },
  'thread-channel': { calls: 55, margin: 0.15 },
  'fan-out': { calls: 80, frames: 0.032, margin: 0.15 },
  'thread-spawn': { calls: 514, margin: 0.03 },
  move: { calls: 2060, margin: 0.06 },
  post: { calls: 236, margin: 0.03 },
  'identified-post': { calls: 310, margin: 0.03 },
  put: { calls: 7500, syncs: 3.1, margin: 0.1 },
  write: { calls: 466, roundTrips: 1.02, statements: 4, commits: 1, syncs: 1, logBytes: 210, margin: 0.05 },
  transaction: { calls: 1657, roundTrips: 1.02, statements: 8, commits: 1, syncs: 1, logBytes: 484, margin: 0.05 },
  job: { calls: 4800, roundTrips: 6.6, statements: 50, commits: 5, syncs: 5, logBytes: 6440, margin: 0.1 },
}

/** Returns the measures in which a cost is over its budget. */
export function overruns(cost: Cost, budget: Budget): Measure[] {
  return MEASURES.filter(measure => (cost[measure] ?? 0) > (budget[measure] ?? 0) * (1 + budget.margin))
}
