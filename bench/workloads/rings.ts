// The loops for what places keys on nodes: lookups, making a ring, the memory that one holds.
//
// Invariants: a lookup counts when it has given the node that it gave the first time, for each of 4,096 keys in turn; a
// ring counts when it is there and has an owner for a key. What is made stays alive until the memory has been read.

import { median } from '../harness/statistics.ts'
import { collect, type Figures, measureRate, type Plan, scaled, type Span, type Trials } from '../harness/measure.ts'
import { measure } from '../harness/steady.ts'

/** As programs have them: a word and a number, 6 to 9 letters. */
const KEYS: readonly string[] = Array.from({ length: 4096 }, (_, n) => `user-${n}`)

export const idsOf = (count: number): string[] => Array.from({ length: count }, (_, n) => `node-${n}`)

type Owner = (key: string) => unknown

/** Lookups a second. */
async function lookupsPerSecond(plan: Plan, owner: Owner): Promise<Figures> {
  const expected = KEYS.map(owner)
  if (new Set(expected).size < 2) throw new Error(`all keys belong to ${String(expected[0])}`)
  const lookFor = (ms: number): Span => {
    let count = 0
    const start = performance.now()
    do {
      for (let n = 0; n < KEYS.length; n++) {
        if (owner(KEYS[n]!) !== expected[n]) throw new Error(`${KEYS[n]} had another owner before`)
      }
      count += KEYS.length
    } while (performance.now() - start < ms)
    return { count, ms: performance.now() - start }
  }
  return await measureRate(plan, lookFor)
}

/** Milliseconds for one ring: the middle one of as many as fit. */
async function buildTime(plan: Plan, build: () => Owner): Promise<Figures> {
  const buildFor = (ms: number): number[] => {
    const times: number[] = []
    const start = performance.now()
    for (let before = start; before - start < ms || times.length < 3;) {
      if (build()('user-42') === undefined) throw new Error('a ring without an owner for a key')
      const now = performance.now()
      times.push(now - before)
      before = now
    }
    return times
  }
  return await measure(plan, { run: buildFor, summarize: times => ({ ms: median(times.flat()) }), waitFor: ['ms'] })
}

/** Kilobytes that a ring holds, beside the ids of its nodes. Needs `--expose-gc`. */
async function ringMemory(plan: Plan, build: () => Owner): Promise<Figures> {
  build()('user-42')
  const before = await held()
  const rings = Array.from({ length: scaled(plan, 8, 2) }, build)
  const after = await held()
  if (rings.some(owner => owner('user-42') === undefined)) throw new Error('a ring without an owner for a key')
  return { kb: Math.max(0, after - before) / rings.length / 1000 }
}

async function held(): Promise<number> {
  await collect()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** What a library that places keys on nodes can do: `place` makes a ring of these nodes, and gives its look-up. */
export function ringTrials(place: (ids: readonly string[]) => Owner): Trials {
  const build = (count: number): (() => Owner) => {
    const ids = idsOf(count)
    return () => place(ids)
  }
  return {
    'ring-lookup-32': plan => lookupsPerSecond(plan, build(32)()),
    'ring-lookup-1000': plan => lookupsPerSecond(plan, build(1000)()),
    'ring-build-10': plan => buildTime(plan, build(10)),
    'ring-build-100': plan => buildTime(plan, build(100)),
    'ring-build-1000': plan => buildTime(plan, build(1000)),
    'ring-memory-10': plan => ringMemory(plan, build(10)),
    'ring-memory-100': plan => ringMemory(plan, build(100)),
    'ring-memory-1000': plan => ringMemory(plan, build(1000)),
  }
}
