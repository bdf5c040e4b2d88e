// How often a Savina program runs in one trial, and which time counts. It is the same for Troupe, Erlang and Go.
//
// A program runs again and again until its median time is steady. With a plan of fixed times, it runs until the budget
// is spent, and the median of all runs but the first counts. A long run then counts by itself.
import type { Figures, Plan } from '../harness/measure.ts'
import { measure } from '../harness/steady.ts'
import { median } from '../harness/statistics.ts'

/** The eleven programs that all three have. */
export const PROGRAMS = [
  'ping-pong',
  'thread-ring',
  'counting',
  'big',
  'chameneos',
  'bank',
  'dictionary',
  'n-queens',
  'fork-join',
  'fib',
  'skynet',
] as const

const LONG_RUN_MS = 2_500

export interface Runs {
  readonly times: readonly number[]
  /** The peak of the resident memory of the process. */
  readonly megabytes: number
}

/** Repeats a program for `budgetMs` and at least twice, but stops after a run of `longRunMs` or more. */
type Repeat = (budgetMs: number, longRunMs: number) => Promise<Runs>

/** `ms`: the time of a warm run. `first`: that of the first run. `megabytes`: the peak memory in the first window. */
export async function timeProgram(plan: Plan, repeat: Repeat): Promise<Figures> {
  if (plan.steady === undefined) {
    const runs = await repeat(3 * plan.budget, LONG_RUN_MS)
    return { ms: median(runs.times.length > 1 ? runs.times.slice(1) : runs.times), ...coldFigures(runs) }
  }
  let cold: Figures | undefined
  const warm = await measure(plan, {
    async run(ms) {
      const runs = await repeat(ms, ms)
      cold ??= coldFigures(runs)
      return runs.times
    },
    summarize: times => ({ ms: median(times.flat()) }),
    waitFor: ['ms'],
  })
  return { ...warm, ...cold }
}

function coldFigures({ times, megabytes }: Runs): Figures {
  // Erlang and Go report their memory in a way that only Linux has.
  return { first: times[0]!, ...(process.platform === 'linux' && { megabytes }) }
}
