// A key is lost while its handler awaits. The caller must learn that it can ask again, however it has called.
import { rows, transaction } from '@troupe/actors/persistent'
import type { Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'
import { storeOf } from '../../../actors/test/fixtures/store-access.ts'
import { type AnyKey, type Ctx, outcome, run, script, type World } from './script.ts'

const lines = (ctx: Ctx) => rows<number, number>(ctx, 'lines')
const noticeLoss = (sim: Simulation) => storeOf(sim).send({ kind: 'claim', group: 'script', key: 'b' })
/** Who notices that the store has lost commits. */
const discoveries: Record<string, (ctx: Ctx, sim: Simulation) => Promise<unknown>> = {
  'another key': async (_ctx, sim) => (await noticeLoss(sim), await sim.sleep(50)),
  'rows.get': ctx => lines(ctx).get(1),
}

const inTransaction = (sim: Simulation, keys: AnyKey[], work: (...held: AnyKey[]) => Promise<unknown>) =>
  transaction(sim, keys as never, work as never)
const calls = {
  'ask()': ({ a }: World): Promise<unknown> => a.ask.slow(),
  'transaction() in a call to the key': ({ sim, a, group }: World) =>
    inTransaction(sim, [a, group.at('c')], held => held.ask.slow()),
  'transaction() between its calls': ({ sim, a, group }: World) =>
    inTransaction(sim, [a, group.at('c')], async held => {
      await held.ask.add(100)
      await sim.sleep(500)
      await noticeLoss(sim)
      await sim.sleep(50)
      await held.ask.slow()
    }),
}

describe.each(Object.entries(calls))('%s', (_name, call) => {
  test.each(Object.entries(discoveries))('rejects with not-stored if %s notices lost commits', (_who, discover) => {
    let current: Simulation
    const slow = async (ctx: Ctx): Promise<number> => {
      await current.sleep(100)
      await discover(ctx, current)
      return (ctx.state.count += 100)
    }
    const write = (ctx: Ctx): number => (lines(ctx).set(1, 1), (ctx.state.count += 10))
    return run(script({ slow, write }), async world => {
      const { sim, a } = world
      current = sim
      await a.ask.add(1)
      const restore = sim.store.backup()
      await a.ask.write()
      await storeOf(sim).send({ kind: 'commit', group: 'script', key: 'b', epoch: 0, state: '1' })
      const answer = outcome(call(world))
      await sim.sleep(50)
      restore()
      expect([await answer, await outcome(a.ask.add(1))]).toEqual(['not-stored, ran: no', 2])
    })
  })
})
