// The loops that every contender runs, ours and theirs alike: what differs between two rows is only the contender.
//
// Invariants:
// - what counts is what was observed: the receiver's own count, a checked reply, never the number of calls made. A
//   difference fails the trial, it does not shade the figure;
// - warm-up runs the same code as the measurement (steady.ts);
// - a sender is never further ahead of its receiver than two bursts, so no contender is paid for filling a queue.

import { setTimeout as sleep } from 'node:timers/promises'
import { median, quantile } from './statistics.ts'
import { measure, repeated, type SteadyLimits } from './steady.ts'

/** How long and how much: milliseconds of warm-up and of measuring, and the share of the full counts (1, or tiny). */
export interface Plan {
  readonly warmup: number
  readonly budget: number
  readonly scale: number
  /** Warms up until the figures are steady, in place of the two fixed times. */
  readonly steady?: SteadyLimits
}

export const FULL: Plan = { warmup: 100, budget: 200, scale: 1, steady: { windowMs: 200, minMs: 2_000, maxMs: 8_000 } }
/** Shows that everything runs; measures nothing. */
export const QUICK: Plan = { warmup: 2, budget: 10, scale: 0.001 }

/** The first milliseconds of a process, in which a warm-up would be what is measured. */
export function cold({ budget, scale }: Plan): Plan {
  return { warmup: 0, budget, scale }
}

/** What one trial found, by the figure's key: `{ rate: 6.9e6 }`, `{ p50: 0.6, p99: 2.1 }`. */
export type Figures = Readonly<Record<string, number>>
export type Trial = (plan: Plan) => Promise<Figures>
/** What a contender can do, by the id of the work. */
export type Trials = Readonly<Record<string, Trial>>

/** A receiver being told things: `send` tells it, `counted` asks how many it has handled so far. */
export interface Target {
  send(n: number): void
  counted(): Promise<number>
}

/** `count` of the full amount, at least `least`. */
export function scaled(plan: Plan, count: number, least = 1): number {
  return Math.max(least, Math.round(count * plan.scale))
}

/** What was done in one window. */
export interface Span {
  readonly count: number
  readonly ms: number
  /** The time of each call, where it is taken. */
  readonly samples?: ArrayLike<number>
}

/** `rate`, and with samples `p50` and `p99`, of these spans as if they were one. */
export function summarize(spans: readonly Span[]): Figures {
  const total = (of: (span: Span) => number): number => spans.reduce((sum, span) => sum + of(span), 0)
  const pooled = new Float64Array(total(({ samples }) => samples?.length ?? 0))
  let offset = 0
  for (const { samples = [] } of spans) {
    pooled.set(samples, offset)
    offset += samples.length
  }
  return { rate: total(({ count }) => count) / (total(({ ms }) => ms) / 1000), ...(offset > 0 && percentiles(pooled)) }
}

/** Warms up until the rate is steady. `run` works for so many ms. */
export function measureRate(plan: Plan, run: (ms: number) => Span | Promise<Span>): Promise<Figures> {
  return measure(plan, { run, summarize, waitFor: ['rate'] })
}

/** Messages a second, one way, told in bursts, each followed by a question for the receiver's count. */
export async function oneWay(plan: Plan, burst: number, target: Target): Promise<Figures> {
  let sent = 0
  let behind = target.counted()
  const tellFor = async (ms: number): Promise<Span> => {
    const before = sent
    const start = performance.now()
    while (sent === before || performance.now() - start < ms) {
      for (let i = 0; i < burst; i++) target.send(sent + i)
      sent += burst
      const asked = target.counted()
      await behind
      behind = asked
    }
    const counted = await behind
    if (counted !== sent) throw new Error(`told ${sent} messages, but the receiver counted ${counted}`)
    return { count: counted - before, ms: performance.now() - start }
  }
  return await measureRate(plan, tellFor)
}

/** A call that returns its argument plus one, which is checked. */
export type Call = (n: number) => PromiseLike<number>

const MOST_SAMPLES = 1 << 20

/** Round trips one after another, in microseconds. Reading the clock (about 0.06 µs) is part of each. */
export async function oneAtATime(plan: Plan, call: Call): Promise<Figures> {
  const samples = new Float64Array(MOST_SAMPLES)
  await call(0) // whatever is still starting has started then
  const callFor = async (ms: number): Promise<Span> => {
    let taken = 0
    const start = performance.now()
    let before = start
    while (before - start < ms && taken < MOST_SAMPLES) {
      const reply = await call(taken)
      const after = performance.now()
      if (reply !== taken + 1) throw new Error(`call ${taken} was answered with ${reply}`)
      samples[taken++] = (after - before) * 1000
      before = after
    }
    return { count: taken, ms: before - start, samples: samples.slice(0, taken) }
  }
  return await measure(plan, { run: callFor, summarize, waitFor: ['p50', 'p99'] })
}

/** Calls of one line between two looks at the clock, which would be a good part of a fast call. */
const LOOK = 16

/** Replies a second while `width` calls are always under way. */
export async function inFlight(plan: Plan, width: number, call: Call): Promise<Figures> {
  await call(0)
  return await measureRate(plan, keepInFlight(width, call))
}

/** Returns a function that keeps `width` calls under way for so many ms. */
export function keepInFlight(width: number, call: Call): (ms: number) => Promise<Span> {
  let replies = 0
  let until = 0
  const line = async (): Promise<void> => {
    for (let n = 0; n % LOOK !== 0 || performance.now() < until; n++) {
      const reply = await call(n)
      if (reply !== n + 1) throw new Error(`call ${n} was answered with ${reply}`)
      replies++
    }
  }
  return async ms => {
    replies = 0
    const start = performance.now()
    until = start + ms
    await Promise.all(Array.from({ length: width }, line))
    return { count: replies, ms: performance.now() - start }
  }
}

/** The clock of all threads of a process, in microseconds (`performance.now` starts anew in each). */
export function sharedClock(): number {
  return Number(process.hrtime.bigint()) / 1000
}

/** One way to a thread left alone for some milliseconds: `call` resolves to the receiver's `sharedClock` on arrival. */
export async function wake(plan: Plan, call: () => PromiseLike<number>): Promise<Figures> {
  // Warm with calls back to back: the few with pauses between them would be compiled only when it is over.
  for (const start = performance.now(); performance.now() - start < plan.warmup;) await call()
  return await repeated(plan, 'p50', () => wakeFor(plan.budget * 1.5, call))
}

async function wakeFor(ms: number, call: () => PromiseLike<number>): Promise<Figures> {
  const samples: number[] = []
  const start = performance.now()
  while (performance.now() - start < ms || samples.length < 2) {
    await sleep(3 + (samples.length % 5))
    const sent = sharedClock()
    const arrived = await call()
    if (arrived <= sent) throw new Error('a message arrived before it was sent')
    samples.push(arrived - sent)
  }
  return percentiles(Float64Array.from(samples))
}

/** CPU time used by this process while nothing happens, in milliseconds a second. */
export async function idleCpu(plan: Plan): Promise<Figures> {
  await sleep(plan.warmup)
  const start = performance.now()
  const before = process.cpuUsage()
  await sleep(Math.max(20, plan.budget * 2))
  const used = process.cpuUsage(before)
  return { cpu: (used.user + used.system) / 1000 / ((performance.now() - start) / 1000) }
}

/** How many times sooner two threads finish the same calls of `crunch` than one does: the middle one of three tries. */
export async function fanOut(plan: Plan, one: Call[], two: Call[]): Promise<Figures> {
  const turns = scaled(plan, 4_000_000, 1000)
  const finish = async (calls: Call[], tasks: number): Promise<number> => {
    const start = performance.now()
    const replies = await Promise.all(Array.from({ length: tasks }, (_, task) => calls[task % calls.length]!(turns)))
    for (const reply of replies) if (reply !== replies[0]) throw new Error('the same work gave two results')
    return performance.now() - start
  }
  await finish(one, 4)
  await finish(two, 8)
  return await repeated(plan, 'speedup', async () => {
    const tries: number[] = []
    for (let i = 0; i < 3; i++) tries.push((await finish(one, 16)) / (await finish(two, 16)))
    return { speedup: median(tries) }
  })
}

/** Some CPU work that no compiler can leave out: a chain of multiplications, about a nanosecond each. */
export function crunch(turns: number): number {
  let x = 1
  for (let i = 0; i < turns; i++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) | 0
  return x
}

export interface Population {
  /** Makes that many more, keeps them alive, and resolves when they are there. */
  make(count: number): PromiseLike<void> | void
  /** Lets go of them all. */
  clear(): PromiseLike<void> | void
}

/** Things made a second. A warm-up of seconds would fill the heap, so each of its windows starts with none. */
export async function making(plan: Plan, population: Population): Promise<Figures> {
  const makeFor = async (ms: number): Promise<Span> => {
    if (plan.steady !== undefined) await population.clear()
    const start = performance.now()
    let made = 0
    while (made === 0 || performance.now() - start < ms) {
      await population.make(1000)
      made += 1000
    }
    return { count: made, ms: performance.now() - start }
  }
  return await measureRate(plan, makeFor)
}

/** Bytes each of `count` things holds, beside the state that `stateOf` makes for one. Needs `--expose-gc`. */
export async function bytesEach(
  plan: Plan,
  stateOf: (n: number) => unknown,
  make: (count: number) => Promise<readonly unknown[]>,
): Promise<Figures> {
  const count = scaled(plan, 100_000, 1000)
  await make(1000)
  const empty = await heap()
  const states = Array.from({ length: count }, (_, n) => stateOf(n))
  const withStates = await heap()
  const things = await make(count)
  const full = await heap()
  if (things.length !== count || states.length !== count) throw new Error(`${things.length} of ${count} were made`)
  return { bytes: (full - withStates - (withStates - empty)) / count }
}

/** Of this thread alone. */
export async function collect(): Promise<void> {
  if (!globalThis.gc) throw new Error('run with --expose-gc')
  // Twice, with a turn of the event loop between: finished timers and promises let go of what they held.
  for (let i = 0; i < 2; i++) {
    await sleep(5)
    globalThis.gc()
  }
}
async function heap(): Promise<number> {
  await collect()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

function percentiles(samples: Float64Array): Figures {
  const sorted = samples.sort()
  return { p50: quantile(sorted, 0.5), p99: quantile(sorted, 0.99) }
}
