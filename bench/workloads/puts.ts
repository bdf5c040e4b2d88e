// The loop that every contender of the subject "paxos" runs, ours and theirs alike: clients that put a value, and again
// as soon as they are answered.
//
// What counts is an answered put. Each client has a key of its own, so that nobody waits for another one's.

import { type Figures, type Plan, type Span, summarize } from '../harness/measure.ts'
import { measure } from '../harness/steady.ts'
import { slow } from './locks.ts'

export const VALUE = 'x'.repeat(256)

/** Puts a second, and how long one takes, in µs. `extra`: what else can be said of so many puts. */
export async function putsPerSecond(
  plan: Plan,
  clients: number,
  put: (key: string) => PromiseLike<unknown>,
  counted: () => Promise<number> = async () => 0,
): Promise<Figures> {
  const puts = async (ms: number): Promise<Span & { syncs: number }> => {
    const times: number[] = []
    const before = await counted()
    const begun = performance.now()
    const client = async (n: number): Promise<void> => {
      for (let at = performance.now(); times.length === 0 || at - begun < ms; at = performance.now()) {
        await put(`key ${n}`)
        times.push((performance.now() - at) * 1000)
      }
    }
    await Promise.all(Array.from({ length: clients }, (_, n) => client(n)))
    return { count: times.length, ms: performance.now() - begun, samples: times, syncs: (await counted()) - before }
  }
  return await measure(slow(plan), {
    run: puts,
    summarize(spans) {
      const total = (key: 'count' | 'syncs'): number => spans.reduce((sum, span) => sum + span[key], 0)
      return { ...summarize(spans), ...(total('syncs') > 0 && { share: total('count') / total('syncs') }) }
    },
    waitFor: ['rate'],
  })
}
