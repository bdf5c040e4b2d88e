// What a program learns about goroutines that were stopped or cut.
import { behavior, type Channel, goroutine, node, thread } from '@troupe/actors'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const HOUR_MS = 3_600_000
const ignore = (): void => {}

function staged(play: (sim: Simulation, logs: string[], cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  return simulateNodes(1, cluster => {
    const logs: string[] = []
    for (const name of cluster.names) {
      cluster.system(name).on('fault', ignore)
      cluster.system(name).on('log', ({ text }) => logs.push(text))
    }
    return play(cluster.system('a'), logs, cluster)
  })
}

class CanceledError extends Error {}
const ERRORS = {
  own: () => new Error('cleanup failed'),
  stop: (stop: unknown) => stop as Error,
  wrapped: (cause: unknown) => new Error('no download', { cause }),
  aggregated: (stop: unknown) => new AggregateError([stop, stop]),
  abort: () => new DOMException('no download', 'AbortError'),
  library: () => new CanceledError(),
}
const failing = goroutine(import.meta, 'failing', async ctx => {
  await ctx.sleep(100)
  throw new Error('boom')
})
const cleaner = goroutine(import.meta, 'cleaner', async (ctx, kind: keyof typeof ERRORS) => {
  const stop = await ctx.sleep(HOUR_MS).catch((error: unknown) => error)
  await ctx.shield(() => ctx.sleep(1_000))
  throw ERRORS[kind](stop)
})
const worker = goroutine(import.meta, 'worker', async (ctx, jobs: Channel<number>) => {
  while (!(await jobs.receive()).done) await ctx.goAll([failing(), cleaner('stop')]).catch(ignore)
})

describe.for([thread(0), node('b')])('on %j', on => {
  test('a worker that is stopped while its group fails takes no other job', () =>
    staged(async sim => {
      const jobs = sim.channel<number>({ capacity: 3 })
      for (const job of [1, 2, 3]) await jobs.send(job)
      const task = sim.go(worker(jobs), { on })
      await sim.sleep(500)
      await task.stop()
      jobs.close()
      expect(await Array.fromAsync(jobs)).toEqual([2, 3])
    }))

  test.for(Object.keys(ERRORS) as (keyof typeof ERRORS)[])('only an error of the cleanup itself is logged: %s', kind =>
    staged(async (sim, logs) => {
      const task = sim.go(cleaner(kind), { on })
      await expect(sim.goAll([failing(), cleaner(kind)], { on })).rejects.toThrow('boom')
      await task.stop()
      await sim.sleep(100)
      const line = 'the goroutine threw while it was being stopped: cleanup failed'
      expect(logs).toEqual(kind === 'own' ? [line, line] : [])
    }),
  )
})

const longJob = goroutine(import.meta, 'longJob', ctx => ctx.sleep(HOUR_MS))
const longGroup = goroutine(import.meta, 'longGroup', ctx => ctx.goAll([longJob()]))
const owner = behavior(import.meta, {
  name: 'owner',
  state: () => ({}),
  handlers: {
    named: ctx => void ctx.go(longGroup(), { localName: 'work', kind: 'service' }),
    unnamed: ctx => void ctx.go(longGroup()),
  },
})
test.for(['named', 'unnamed'] as const)('a leave says what becomes of a goroutine that it cuts: %s', how =>
  staged(async (sim, logs, cluster) => {
    await (await sim.spawn(owner, undefined, { on: node('b') })).ask[how]()
    const { left } = await cluster.leave('b')
    const isNamed = how === 'named'
    const advice = isNamed ? ['pass its ctx.signal', 'shorten its jobs'] : ['localName']
    expect(logs).toEqual(advice.map(text => expect.stringContaining(text)))
    expect(left[0]!.why).toContain(isNamed ? 'starts again' : 'stays on its thread')
    expect(left.some(({ why }) => why.includes('stays'))).toBe(!isNamed)
  }),
)
