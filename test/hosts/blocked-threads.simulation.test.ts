// By default, a blocked thread is ended only if no actor on it would lose state.
import { behavior, goroutine, pool, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'

const parts = {
  state: () => ({ count: 0 }),
  handlers: { add: (ctx: { state: { count: number } }) => ++ctx.state.count },
}
export const plain = behavior(import.meta, { ...parts, name: 'plain' })
export const saved = behavior(import.meta, { ...parts, name: 'saved', checkpoint: 'turn' })
export const seldomSaved = behavior(import.meta, { ...parts, name: 'seldom saved', checkpoint: 60_000 })
export const votes = behavior(import.meta, {
  name: 'votes',
  state: () => mergeable({ count: counter() }),
  handlers: { add: ctx => ctx.state.count.add(1) },
})
export const waiter = goroutine(import.meta, 'waiter', ctx => ctx.mailbox.receive())

const ONE = { on: thread(1) }
const CASES: [what: string, fate: 'spared' | 'ended', setUp: (sim: Simulation) => Promise<unknown>][] = [
  ['a plain actor', 'spared', sim => sim.spawn(plain, undefined, ONE)],
  ['an actor with a periodic checkpoint', 'spared', sim => sim.spawn(seldomSaved, undefined, ONE)],
  ["a pool's member", 'spared', sim => sim.spawn(pool(plain, { size: 1 }))],
  ['a key', 'spared', async sim => (await sim.spawn(sharded(plain))).at('k').ask.add()],
  [
    'a key that sleeps with a checkpoint',
    'ended',
    async sim => {
      await (await sim.spawn(sharded(seldomSaved, { idle: 1_000 }))).at('k').ask.add()
      await sim.sleep(10_000)
    },
  ],
  ['available keys', 'spared', sim => sim.spawn(sharded(available(votes, { durable: false }), { shards: 1 }))],
  [
    'an actor that has moved there',
    'spared',
    async sim => (await sim.spawn(plain, undefined, { on: thread(0) })).move(thread(1)),
  ],
  ['an actor that has moved away', 'ended', async sim => (await sim.spawn(plain, undefined, ONE)).move(thread(0))],
  ['an actor that has stopped', 'ended', async sim => (await sim.spawn(plain, undefined, ONE)).stop()],
  ['an actor with a checkpoint for each turn', 'ended', sim => sim.spawn(saved, undefined, ONE)],
  ['a persistent key', 'ended', async sim => (await sim.spawn(sharded(persistent(plain)))).at('k').ask.add()],
  ['a goroutine', 'ended', async sim => void sim.go(waiter(), ONE).done.catch(() => {})],
]

async function fateOf(sim: Simulation): Promise<string> {
  let fate = 'spared'
  await sim.sleep(100)
  sim.on('threadBlocked', () => {}).on('threadLost', () => (fate = 'ended'))
  sim.hangThread(1)
  await sim.sleep(5_000)
  expect(sim.health().blockedThreads).toEqual([1])
  await sim.sleep(30_000)
  expect(sim.health().blockedThreads).toEqual(fate === 'spared' ? [1] : undefined)
  return fate
}

test.for(CASES)("the watchdog's verdict on a blocked thread that hosts %s is: %s", async ([, fate, setUp]) => {
  let found: string | undefined
  const run = async (sim: Simulation): Promise<void> => {
    found = await setUp(sim).then(() => fateOf(sim))
    sim.loseThread(1) // so that the system can close
  }
  await simulate(1, run, { threads: 1 })
  expect(found).toBe(fate)
})

test('with an explicit endBlockedAfter, even the default 10 s, a blocked thread is ended although its actors lose state', () =>
  simulate(1, async sim => expect(await sim.spawn(plain, undefined, ONE).then(() => fateOf(sim))).toBe('ended'), {
    endBlockedAfter: 10_000,
  }))
