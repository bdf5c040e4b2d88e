// The plain rule for pipelines: only the first stage waits with `ctx.signal`, each stage closes its output in `finally`, and
// later stages read until that close. Such a pipeline ends by itself, so Troupe has nothing to drain.
import { type Channel, type GoContext, goroutine, node, type Receiver, type Sender, thread } from '@troupe/actors'
import { describe, expect, test, vi } from 'vitest'
import { drain } from '../../packages/actors/test/fixtures/draining.ts'
import { codeOf, owner } from './owner.ts'
import { note, notes, reports, staged } from './stage.ts'

vi.mock('../../packages/actors/src/core/goroutines/draining.ts', { spy: true })

const JOBS = Array.from({ length: 60 }, (_, job) => job)

const stage = goroutine(
  import.meta,
  'stage',
  async (ctx, from: Receiver<number>, usesSignal: boolean, to: Sender<number>) => {
    try {
      for await (const job of usesSignal ? from.values({ signal: ctx.signal }) : from) {
        await ctx.sleep(10)
        await to.send(job)
      }
    } finally {
      to.close()
    }
  },
)
/** It is the slowest stage, so the buffers before it are full. They hold more than the 2 s that draining gives a stage. */
const sink = goroutine(import.meta, 'sink', async (ctx, from: Receiver<number>) => {
  for await (const job of from) await ctx.sleep(300).then(() => note(job))
})

function stagesOf(ctx: GoContext, jobs: Receiver<number>, laterUsesSignal = false) {
  const [first, second] = [ctx.channel<number>({ capacity: 5 }), ctx.channel<number>({ capacity: 5 })]
  return [stage(jobs, true, first), stage(first, laterUsesSignal, second), sink(second)]
}
type Pipeline = (ctx: GoContext, jobs: Channel<number>) => Promise<unknown>
const PIPELINES: Record<string, Pipeline> = {
  goAll: (ctx, jobs) => ctx.goAll(stagesOf(ctx, jobs)),
  'goAll with later stages on other threads': (ctx, jobs) =>
    Promise.all(stagesOf(ctx, jobs).map((call, at) => ctx.goAll([call], at === 0 ? {} : { on: thread(0) }))),
  'ctx.go': (ctx, jobs) => Promise.all(stagesOf(ctx, jobs).map(call => ctx.go(call).done)),
  'ctx.produce'(ctx, jobs) {
    const first = ctx.produce<number>(out => stage(jobs, true, out), { capacity: 5 })
    return ctx.go(sink(ctx.produce<number>(out => stage(first, false, out), { capacity: 5 }))).done
  },
}

/** Runs the pipeline as a service on node b, and interrupts it while it is full. */
const run = (pipeline: Pipeline, how: string): Promise<void> =>
  staged(async (sim, cluster) => {
    vi.mocked(drain).mockClear()
    const jobs = sim.channel<number>({ capacity: JOBS.length })
    for (const job of JOBS) await jobs.send(job)
    const ref = await sim.spawn(owner, [[codeOf(pipeline), { kind: 'service' }, jobs]], { on: node('b', 1) })
    await sim.sleep(2_000)
    await (how === 'a move' ? ref.move(node('a')) : cluster.leave('b'))
    expect(notes.length).toBeLessThan(JOBS.length / 2)
    await sim.sleep(20_000)
    expect([notes, reports]).toEqual([JOBS, []])
  })

describe.for(['a move', 'a leave'])('in %s', how => {
  test.for(Object.entries(PIPELINES))(
    'a pipeline whose stages end by closing their channels loses no value, and needs no draining by Troupe: %s',
    async ([, pipeline]) => {
      await run(pipeline, how)
      expect(drain).not.toHaveBeenCalled()
    },
  )
})
test('a pipeline whose second stage also receives with ctx.signal delivers all its values before it ends', async () => {
  await run((ctx, jobs) => ctx.goAll(stagesOf(ctx, jobs, true)), 'a move')
  expect(drain).toHaveBeenCalled()
})
