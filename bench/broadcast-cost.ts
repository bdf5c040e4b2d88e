// What it costs to ask all keys of a sharded group: `node bench/broadcast-cost.ts [keys] [threads]`.
//
// It compares `broadcast` with one ask for each key, 500 at a time. Each figure is the time to ask all keys once, in
// the best of five alternating rounds. A small group is asked many times in a round.
import { behavior, broadcast, createSystem } from '@troupe/actors'
import { sharded } from '@troupe/ring'

export const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 1 }),
  handlers: { get: ctx => ({ count: ctx.state.count }) },
})
const [AT_ONCE, ROUNDS, MIN_ASKS_PER_ROUND] = [500, 5, 5_000]

const keys = Array.from({ length: Number(process.argv[2] ?? 100_000) }, (_, key) => `key ${key}`)
const system = await createSystem({ threads: Number(process.argv[3] ?? 2) })
const counters = await system.spawn(sharded(counter, { shards: 256 }))

const ways = {
  async 'one ask for each key'(): Promise<number> {
    let sum = 0
    const next = keys.values()
    const loop = async (): Promise<void> => {
      for (const key of next) {
        const { count } = await counters.at(key).ask.get()
        sum += count
      }
    }
    await Promise.all(Array.from({ length: Math.min(AT_ONCE, keys.length) }, loop))
    return sum
  },
  async broadcast(): Promise<number> {
    let sum = 0
    for await (const { value } of broadcast(counters, 'get')) sum += value?.count ?? 0
    return sum
  },
}

const repeats = Math.ceil(MIN_ASKS_PER_ROUND / keys.length)
const perRepeat = (ms: number): number => Number((ms / repeats).toPrecision(3))
const best: Record<string, { 'processor ms': number; 'wall ms': number }> = {}
for (let round = 0; round < ROUNDS; round++) {
  for (const [name, way] of Object.entries(ways)) {
    const [usage, began] = [process.cpuUsage(), performance.now()]
    for (let repeat = 0; repeat < repeats; repeat++) {
      const sum = await way()
      if (sum !== keys.length) throw new Error(`${name}: ${sum} of ${keys.length} keys have replied`)
    }
    const [{ user, system: kernel }, wall] = [process.cpuUsage(usage), performance.now() - began]
    best[name] = {
      'processor ms': Math.min(best[name]?.['processor ms'] ?? Infinity, perRepeat((user + kernel) / 1_000)),
      'wall ms': Math.min(best[name]?.['wall ms'] ?? Infinity, perRepeat(wall)),
    }
  }
}
await system.close()
console.table(best)
