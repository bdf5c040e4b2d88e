// sharded() in simulations: shards move, actors end when they are idle or are stopped, and each key still hears each
// sender in order. SEEDS in the environment says from how many seeds.
import { behavior, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { shardCoordinator } from '../src/sharding/shard-coordinator.ts'
import { tally } from './fixtures/keyed-actors.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 60)
const KEYS = ['a', 'b', 'c']

/**
 * What was heard by whoever has heard each message, by key, in the order in which they were sent; and the asks that
 * failed.
 */
async function run(
  sim: Simulation,
): Promise<{ heard: Map<string, [n: number, seen: unknown[]][]>; failed: unknown[] }> {
  const group = await sim.spawn(sharded(tally, { init: 0, shards: 2, idle: 8 }))
  const { routers: shards } = await (await sim.lookup(shardCoordinator, 'tally'))!.ask.table(0)
  const heard = new Map<string, [n: number, seen: unknown[]][]>(KEYS.map(key => [key, []]))
  const failed: unknown[] = []
  const waiting: Promise<unknown>[] = []
  const below = (end: number): number => Math.floor(sim.random() * end)
  for (let n = 0; n < 60; n++) {
    const key = KEYS[below(KEYS.length)]!
    const noted = group.at(key).ask.note(n)
    waiting.push(noted.then(seen => heard.get(key)!.push([n, seen])).catch((error: unknown) => failed.push(error)))
    if (sim.random() < 0.15) waiting.push(shards[below(shards.length)]!.move(thread(below(3))))
    if (sim.random() < 0.1) waiting.push(group.at(key).stop({ drain: true }))
    if (sim.random() < 0.3) await sim.sleep(below(12))
  }
  await Promise.all(waiting)
  return { heard, failed }
}

test('each message once, in order, to one actor at a time', async () => {
  let lives = 0
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { heard, failed } = await simulate(seed, run, { threads: 2 })
    expect(failed, `seed ${seed}`).toEqual([])
    for (const [key, answers] of heard) {
      let life: unknown[] = []
      for (const [n, seen] of answers.toSorted(([a], [b]) => a - b)) {
        // the actor before has ended, or it is the same
        if (seen.length === 1) life = []
        if (seen.length === 1) lives++
        life.push(n)
        expect(seen, `seed ${seed}, key ${key}`).toEqual(life)
      }
    }
  }
  expect(lives).toBeGreaterThan(SEEDS * KEYS.length * 1.5)
})

test.each([0, 2])('a ref may be in its init, as in earnest: each thread has its own (%i threads)', async threads => {
  const desk = behavior(import.meta, { name: 'desk', state: () => 0, handlers: { add: ctx => ++ctx.state } })
  const order = behavior(import.meta, {
    name: 'order',
    state: (to: Ref<typeof desk>) => to,
    handlers: { place: async ctx => await ctx.state.ask.add() },
  })
  const placed = await simulate(
    1,
    async sim => {
      const to = await sim.spawn(desk)
      const orders = await sim.spawn(sharded(order, { init: to, shards: 8 }))
      const all: number[] = []
      for (let n = 0; n < 16; n++) all.push(await orders.at(`o${n}`).ask.place())
      return all
    },
    { threads },
  )
  expect(placed).toEqual(Array.from({ length: 16 }, (_, n) => n + 1))
})
