// How often a Savina program runs in one trial, and which time counts. It is the same for Troupe, Erlang and Go.
//
// A program runs again and again until the budget is spent, and at least twice. The first run compiles code, so the
// median of the others counts. A long run counts by itself: its warm-up is a small part of it.
import type { Figures, Plan } from '../harness/measure.ts'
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

export const LONG_RUN_MS = 2_500
export const budgetMs = (plan: Plan): number => 3 * plan.budget

export interface Runs {
  readonly times: readonly number[]
  /** The peak of the resident memory of the process. */
  readonly megabytes: number
}

export function figuresOf({ times, megabytes }: Runs): Figures {
  const ms = median(times.length > 1 ? times.slice(1) : times)
  // Erlang and Go report their memory in a way that only Linux has.
  return process.platform === 'linux' ? { ms, megabytes } : { ms }
}
