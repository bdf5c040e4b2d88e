// The loops that every contender of the subject "lock" runs, ours and theirs alike.
//
// What counts is a release that has been confirmed. More than one holder of a name fails the trial; so does a token
// that is not greater than the one before, where there are tokens.

import { type Figures, type Plan, type Span, summarize } from '../harness/measure.ts'
import { measure, slowCalls } from '../harness/steady.ts'

/** A lock that was got; `release` resolves to whether it was held until then. */
export interface Got {
  readonly token?: bigint
  release(): Promise<boolean>
}
/** Waits for the lock of that name, however its contender does that. */
export type Acquire = (name: string) => Promise<Got>

/** What a name's clients have in common. */
interface Name {
  inside: number
  newest: bigint
}

/**
 * Clients that acquire and release, one after the other, until the time is over: how often, and how long each waited or
 * took, in µs.
 */
async function acquireAndRelease(acquire: Acquire, clients: number, names: number, ms: number): Promise<Span> {
  const times: number[] = []
  const begun = performance.now()
  const all = Array.from({ length: names }, (): Name => ({ inside: 0, newest: 0n }))
  const client = async (n: number): Promise<void> => {
    const name = all[n % names]!
    for (let before = performance.now(); times.length === 0 || before - begun < ms; before = performance.now()) {
      const lock = await acquire(`name ${n % names}`)
      const got = performance.now()
      if (++name.inside !== 1 || (lock.token ?? Infinity) <= name.newest)
        throw new Error('a lock was granted beside another')
      name.newest = lock.token ?? 0n
      name.inside--
      if (!(await lock.release())) throw new Error('a lock was lost')
      times.push(((clients === 1 ? performance.now() : got) - before) * 1000)
    }
  }
  await Promise.all(Array.from({ length: clients }, (_, n) => client(n)))
  return { count: times.length, ms: performance.now() - begun, samples: times }
}

/**
 * Acquires and releases a second; how long one takes where there is one client, and else how long each waits, and how
 * evenly.
 */
export async function locksPerSecond(plan: Plan, clients: number, names: number, acquire: Acquire): Promise<Figures> {
  // Peers try a contended lock again only after 200 ms, so a short window would cut their waits off.
  const minMs = plan.steady !== undefined && clients > names ? plan.budget : 0
  return await measure(plan, {
    run: ms => acquireAndRelease(acquire, clients, names, Math.max(ms, minMs)),
    summarize: spans => ({ ...summarize(spans), fairness: fairnessOf(spans) }),
    waitFor: ['rate'],
  })
}

function fairnessOf(spans: readonly Span[]): number {
  const times = spans.flatMap(({ samples = [] }) => Array.from(samples))
  const mean = times.reduce((sum, time) => sum + time, 0) / times.length
  return times.reduce((max, time) => Math.max(max, time), 0) / mean
}

/**
 * Servers that write to disk take some ms each time: so much longer they are measured, and warmed up until their code
 * is compiled.
 */
export const slow = (plan: Plan): Plan => ({ ...slowCalls(plan), warmup: plan.warmup * 30, budget: plan.budget * 10 })
