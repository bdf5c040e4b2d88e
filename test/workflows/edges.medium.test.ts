// Runs at the edges of their promises, in simulated time: early signals, missing awaits, reused values, large commits.
import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { act, deployed, done, part, waitsFor } from './scripted.ts'
import { inWorld } from './simulated.ts'

const MIB = 2 ** 20
const unkept = workflow(import.meta, {
  name: 'unkept',
  keep: 0,
  run: (ctx: WorkflowContext<{ go: number }>) => ctx.receive('go', { within: 1_000 }),
})

test('a signal waits for the start, however short keep is', () =>
  inWorld(async ({ sim, sleep }) => {
    const run = (await sim.spawn(sharded(unkept, { shards: 1 }))).at('a')
    await run.ask.signal('go', 7)
    await sleep(10_000)
    expect(await run.ask.run()).toBe(7)
  }))

test('cancel reaches a child that the function has not awaited before its return', () =>
  inWorld(async ({ run, reach, sleep }) => {
    deployed.part = ctx => ctx.receive('never')
    deployed.job = async ctx => {
      await act(ctx, 'book')
      void ctx.child(part, undefined)
    }
    await run().ask.start()
    await reach(waitsFor('child'))
    expect(await run().ask.cancel()).toBe(true)
    await sleep(10_000)
    expect([(await run().ask.status()).status, done]).toEqual(['cancelled', ['book', 'undo book']])
  }))

test('a child and a sleep take their arguments as they are at the call', () =>
  inWorld(async ({ run }) => {
    deployed.part = async (_ctx, { page }: { page: number }) => page
    deployed.job = ctx => {
      const [query, time] = [{ page: 0 }, new Date(ctx.now())]
      const branches = [1, 2].map(page => {
        query.page = page
        time.setTime(time.getTime() + 5_000)
        const start = ctx.now()
        return Promise.all([
          ctx.child(part, query),
          ctx.sleep(time).then(() => Math.round((ctx.now() - start) / 5_000)),
        ])
      })
      return Promise.all(branches)
    }
    expect(await run().ask.run()).toEqual([
      [1, 1],
      [2, 2],
    ])
  }))

test('a start that is taken back leaves nothing that hinders the next one', () =>
  inWorld(async ({ sim, run, sleep }) => {
    sim.on('fault', () => {})
    deployed.part = async () => {}
    deployed.job = async (ctx, text: string) => (await Promise.all([act(ctx, 'a'), ctx.child(part, text)]), text)
    await expect(run().ask.start('x'.repeat(13 * MIB))).rejects.toThrow('characters long')
    await run().ask.start('short')
    await sleep(10_000)
    expect((await run().ask.status()).status).toBe('done')
    expect(await run().ask.result()).toBe('short')
  }))

test('large results that come one by one during a slow commit are stored in parts', () =>
  inWorld(async ({ sim, run, sleep }) => {
    const text = 'x'.repeat(2 * MIB)
    const work = async (n: number): Promise<string> => {
      done.push('work')
      sim.store.delay = 500
      await sleep(n + 1)
      return text
    }
    deployed.job = async ctx =>
      (await Promise.all(Array.from({ length: 40 }, (_, n) => ctx.step('get', () => work(n))))).length
    expect(await run().ask.run()).toBe(40)
    expect(done).toHaveLength(40)
  }))
