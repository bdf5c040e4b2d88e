// Under a full heap, keys come and go all the time, and lose no message or reminder.
import { remind } from '@troupe/actors/persistent'
import { expect, test } from 'vitest'
import { PersistentThread, receiver } from '../../../actors/test/fixtures/store-access.ts'
import { type Ctx, outcome, run, script } from './script.ts'

const KEYS = Array.from({ length: 60 }, (_, n) => `${n}`)
/** Reports a collection, which a simulation does not have, and returns the number of evictions. */
function collect(ctx: Ctx, heap: number): number {
  const { awake } = PersistentThread.of(receiver(ctx).core).overload
  awake.onCollected(heap)
  return awake.evictions
}

test('tells keep their order while their keys are evicted', () =>
  run(
    script({ collect }),
    async ({ sim, group, a }) => {
      await a.ask.collect(0.75)
      for (let n = 0; n < 5; n++)
        for (const key of KEYS) {
          group.at(key).tell.note(n)
          await sim.sleep(n + 1)
        }
      for (const key of KEYS) expect((await group.at(key).ask.state()).log).toEqual([0, 1, 2, 3, 4])
      expect(await a.ask.collect(0.1)).toBeGreaterThan(100)
    },
    {},
    1,
  ))

test('a reminder waits in the store until there is room for its key', () => {
  let rings = 0
  const b = script({ collect, set: ctx => remind(ctx, 'ring', { in: 20_000 }), ring: () => void rings++ })
  return run(
    b,
    async ({ sim, group, a }) => {
      const sleeper = group.at('sleeper')
      await sleeper.ask.set()
      await sleeper.stop()
      for (const key of KEYS) await group.at(key).ask.add(1)
      await a.ask.collect(0.9)
      await sim.sleep(30_000)
      expect([rings, await outcome(sleeper.ask.add(1))]).toEqual([0, 'not-stored, ran: no'])
      await a.ask.collect(0.4)
      await sim.sleep(6_000)
      expect(rings).toBe(1)
    },
    { idle: Infinity },
    1,
  )
})
