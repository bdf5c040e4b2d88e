// A process keeps nothing of ended workflow runs, of ended calls of `run`, and of subscribers that were lost.
import { behavior, event, offload, type Ref } from '@troupe/actors'
import { workflow, type WorkflowContext } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { getHeapSpaceStatistics } from 'node:v8'
import { expect, test } from 'vitest'
import { collectGarbage, idsOf, withLongLife } from '../../packages/actors/test/fixtures/long-life.ts'
import { OPTIONS } from './simulated.ts'

const ROUNDS = 9
const CALLS = 200
/** What a leak of one small object for each call would take. */
const LEAK_BYTES = 100

export const check = offload(import.meta, 'check', (n: number) => {
  if (n % 3 === 0) throw new Error('a multiple of three')
})
export const runner = behavior(import.meta, {
  name: 'runner',
  state: () => ({}),
  handlers: {
    work: (ctx, n: number) =>
      ctx.run(check.with({ deadline: n % 2 === 0 ? 1 : 1e9, signal: ctx.signal }), n).catch(() => {}),
  },
})
export const chore = workflow(import.meta, {
  name: 'chore',
  keep: 1_000,
  run: (ctx: WorkflowContext) => ctx.step('step', step => step.run(check, 1)),
})
const said = event('said')
export const follower = behavior(import.meta, {
  name: 'follower',
  state: () => ({}),
  handlers: {
    follow(ctx, to: Ref<typeof runner>): void {
      said.follow(ctx, to, 'heard')
    },
    heard: () => {},
  },
})

/** Returns by how many bytes a call grows the heap in the best round. A leak shows in each, unlike the compiler's work. */
async function growthOf(call: (n: number) => Promise<unknown>, settle: () => Promise<void>): Promise<number> {
  const heaps: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(Array.from({ length: CALLS }, (_, n) => call(round * CALLS + n)))
    await settle()
    collectGarbage()
    const data = getHeapSpaceStatistics().filter(({ space_name }) => !/code|trusted/.test(space_name))
    heaps.push(data.reduce((sum, space) => sum + space.space_used_size, 0))
  }
  return Math.min(...heaps.slice(1).map((heap, at) => heap - heaps[at]!)) / CALLS
}

test('calls of run that return, throw or expire leave nothing behind', () =>
  simulate(
    1,
    async sim => {
      const one = await sim.spawn(runner)
      expect(
        await growthOf(
          n => one.ask.work(n),
          () => sim.sleep(10_000),
        ),
      ).toBeLessThan(LEAK_BYTES)
    },
    OPTIONS,
  ))

test('ended workflow runs leave nothing behind', { timeout: 60_000 }, () =>
  simulate(
    1,
    async sim => {
      const chores = await sim.spawn(sharded(chore, { idle: 1_000, shards: 4 }))
      const call = (n: number): Promise<unknown> => chores.at(`${n}`).ask.start()
      // The simulated store is in this heap too, and keeps the record of a deleted key for a day.
      expect(await growthOf(call, () => sim.sleep(2 * 86_400_000))).toBeLessThan(LEAK_BYTES)
    },
    OPTIONS,
  ),
)

test('a silent actor drops the subscribers of killed nodes, so that these are forgotten', () =>
  withLongLife({ seed: 1, counts: [1], remoteThreads: 15 }, async life => {
    const server = life.cluster.nodes[0]!
    await server.system.spawn(runner, undefined, { name: 'silent' })
    for (let run = 0; run < 6; run++) {
      const script = await life.startScript()
      await (await script.system.spawn(follower)).ask.follow((await script.system.lookup(runner, 'silent'))!)
      await life.cluster.scheduler.sleep(200)
      await life.end(script, 'is killed')
    }
    await life.cluster.scheduler.sleep(15_000)
    await life.forget()
    expect(life.cluster.nodes.slice(1, -2).flatMap(script => idsOf(script, server))).toEqual([])
  }))
