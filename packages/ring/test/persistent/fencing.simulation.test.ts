// Nodes that the cluster has gone on without reach the store again, before they know. SEEDS=2000 looks longer.
import { behavior, type TroupeError } from '@troupe/actors'
import { persistent, rows } from '@troupe/actors/persistent'
import { type Simulation, simulateNodes } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { receiver } from '../../../actors/test/fixtures/activation-access.ts'
import { outcome } from './script.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 20) }, (_, at) => at + 1)
const KEYS = ['awake', 'new', 'taken over']

const counter = behavior(import.meta, {
  name: 'counter',
  state: () => ({ count: 0 }),
  handlers: {
    add: (ctx, by: number) => (ctx.state.count += by),
    readRow: ctx => rows(ctx, 'log').get(1),
  },
})

function countersOn(system: Simulation) {
  for (const event of ['log', 'fault', 'deadLetter', 'storeChanged'] as const) system.on(event, () => {})
  return system.spawn(sharded(persistent(counter), { shards: 2 }))
}

test.each(SEEDS)('an expelled node that still trusts its lease stores nothing (seed %i)', seed =>
  simulateNodes(
    seed,
    async cluster => {
      const system = cluster.system('a')
      const old = await countersOn(system)
      for (const key of ['awake', 'taken over']) await old.at(key).ask.add(1)
      system.store.isDown = true
      const late = KEYS.map(key =>
        old
          .at(key)
          .ask.add(100)
          .catch((error: TroupeError) => error.code),
      )
      await system.sleep(40 * system.random())

      const expelled = cluster.expel('a')
      // A cluster that has been replaced as a whole keeps its majority.
      Object.assign((receiver(system).core.platform as unknown as { world: object }).world, { leased: true })
      system.store.isDown = false
      const next = await countersOn(await cluster.join('b'))
      expect(await next.at('taken over').ask.add(0)).toBe(1)
      await expelled
      for (const answer of await Promise.all(late)) expect(answer).toBeTypeOf('string')
      expect(await Promise.all(KEYS.map(key => next.at(key).ask.add(1)))).toEqual([2, 1, 2])
    },
    { nodes: 1, threads: seed % 3 },
  ),
)

test('an ask rejects with not-stored if the store refuses a read of its handler', () =>
  simulateNodes(
    1,
    async cluster => {
      const system = cluster.system('a')
      const key = (await countersOn(system)).at('awake')
      await key.ask.add(1)
      system.store.isDown = true
      const answer = outcome(key.ask.readRow())
      await system.sleep(20)

      const expelled = cluster.expel('a')
      system.store.isDown = false
      expect(await answer).toBe('not-stored, ran: no')
      await expelled
    },
    { nodes: 1, threads: 0 },
  ))
