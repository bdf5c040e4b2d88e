// The one rule by which every contender warms up: its work runs in short windows until its figures are steady.
//
// Invariants:
// - A figure is steady if the last third of the windows agrees with the third before it. The last third is reported.
// - The thirds grow with the time, so noise averages out, while a trend still shows.
// - A figure that is not steady in the end is reported with a mark.

import type { Figures, Plan } from './measure.ts'
import { median } from './statistics.ts'

export interface SteadyLimits {
  readonly windowMs: number
  /** Code that waits for V8's optimizer can look steady, so no trial ends earlier. */
  readonly minMs: number
  readonly maxMs: number
}

const TOLERANCE = 0.1
/** A 99th percentile rests on few samples. */
const P99_TOLERANCE = 0.25
/** However long a window takes, a trial does not give up while it compares with the cold one. */
const MIN_WINDOWS_TO_GIVE_UP = 3

/** The key of a figure as the first window had it. */
export const coldKey = (key: string): string => `${key}Cold`
/** The key that is present if a figure did not become steady. */
export const unsteadyKey = (key: string): string => `${key}Unsteady`

export interface Load<Window> {
  /** Does the work for so many ms, or for as long as one piece of it takes. */
  run(ms: number): Window | PromiseLike<Window>
  /** The figures of one or more windows together. */
  summarize(windows: readonly Window[]): Figures
  /** The figures that the warm-up waits for. Others are only marked. */
  readonly waitFor: readonly string[]
}

/** Warms up and measures: by the rule, or for the fixed times of a plan without `steady`. */
export async function measure<Window>(plan: Plan, load: Load<Window>): Promise<Figures> {
  if (plan.steady !== undefined) return await untilSteady(plan.steady, load)
  await load.run(plan.warmup)
  return load.summarize([await load.run(plan.budget)])
}

async function untilSteady<Window>(limits: SteadyLimits, load: Load<Window>): Promise<Figures> {
  const startedAt = performance.now()
  const windows = [await load.run(limits.windowMs)]
  for (;;) {
    windows.push(await load.run(limits.windowMs))
    const elapsed = performance.now() - startedAt
    if (elapsed < limits.minMs) continue
    const third = Math.round(windows.length / 3)
    const previous = load.summarize(windows.slice(-2 * third, -third))
    const latest = load.summarize(windows.slice(-third))
    const unsteady = Object.keys(latest).filter(key => !agree(key, previous[key]!, latest[key]!))
    const hasTime = elapsed < limits.maxMs || windows.length < MIN_WINDOWS_TO_GIVE_UP
    if (hasTime && load.waitFor.some(key => unsteady.includes(key))) continue
    const figures = { ...latest }
    for (const [key, value] of Object.entries(load.summarize(windows.slice(0, 1)))) figures[coldKey(key)] = value
    for (const key of unsteady) figures[unsteadyKey(key)] = 1
    return figures
  }
}

function agree(key: string, a: number, b: number): boolean {
  return Math.abs(a - b) <= Math.max(a, b) * (key.endsWith('99') ? P99_TOLERANCE : TOLERANCE)
}

/** Repeats work of a fixed size until the median of the figure `key` is steady. A plan without `steady` runs it once. */
export function repeated(plan: Plan, key: string, run: () => Promise<Figures>): Promise<Figures> {
  const summarize = (runs: readonly Figures[]): Figures =>
    Object.fromEntries(Object.keys(runs[0]!).map(name => [name, median(runs.map(figures => figures[name]!))]))
  return plan.steady === undefined ? run() : untilSteady(plan.steady, { run, summarize, waitFor: [key] })
}

/** The figure `from` under the key `to`, with its mark. */
export function renamed(figures: Figures, from: string, to: string, value: number = figures[from]!): Figures {
  return { [to]: value, ...(unsteadyKey(from) in figures && { [unsteadyKey(to)]: 1 }) }
}

function withLimits(plan: Plan, change: (limits: SteadyLimits) => Partial<SteadyLimits>): Plan {
  return plan.steady === undefined ? plan : { ...plan, steady: { ...plan.steady, ...change(plan.steady) } }
}

/** For code that is compiled already: in Erlang and Go, or by an earlier load in this process. */
export function compiled(plan: Plan): Plan {
  return withLimits(plan, ({ minMs }) => ({ minMs: minMs / 2 }))
}

/** For calls that take milliseconds, as with a disk. V8 optimizes them late. A window is `longer` times as long. */
export function slowCalls(plan: Plan, longer = 2.5): Plan {
  return withLimits(plan, ({ minMs, windowMs }) => ({ minMs: minMs * 1.5, windowMs: windowMs * longer }))
}
