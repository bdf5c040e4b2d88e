// A source, the first stage of a service, is asked to end between its jobs. So a move or a leave loses none.
import { type GoContext, node, type Place, type Receiver, type Sender, thread } from '@troupe/actors'
import { describe, expect, test } from 'vitest'
import { call, codeOf, owner } from './owner.ts'
import { note, notes, reports, staged } from './stage.ts'

type Out = Sender<number>
const JOBS = Array.from({ length: 5 }, (_, job) => job)
let left: number[] = []
let loadMs = 0
let starts = 0

async function sendNext(ctx: GoContext, out: Out, count = 1): Promise<void> {
  const jobs = left.splice(0, count)
  await ctx.sleep(loadMs)
  for (const job of jobs) await out.send(job)
}
const polls = async (ctx: GoContext, out: Out, count = 1): Promise<void> => {
  while (!ctx.signal.aborted) await sendNext(ctx, out, count)
}
const pollsBatches = (ctx: GoContext, out: Out): Promise<void> => polls(ctx, out, 2)
const ignoresSignal = async (ctx: GoContext, out: Out): Promise<void> => {
  for (;;) await sendNext(ctx, out)
}
const consume = (ctx: GoContext, from: Receiver<number>): Promise<unknown> =>
  Array.fromAsync(from.values({ signal: ctx.signal }), note)
const produced = (source: typeof ignoresSignal) => (ctx: GoContext, on: Place | undefined) =>
  consume(
    ctx,
    ctx.produce<number>(out => call(source, out), { on }),
  )

const SERVICES: Record<string, (ctx: GoContext, on: Place | undefined) => Promise<unknown>> = {
  'a producer': produced(polls),
  'a producer of batches': produced(pollsBatches),
  'a producer that ignores its signal': produced(ignoresSignal),
  'a member of goAll'(ctx, on) {
    const jobs = ctx.channel<number>({ capacity: 2 })
    return ctx.goAll([call(polls, jobs), call(consume, jobs)], { on })
  },
  'a goroutine of ctx.go'(ctx, on) {
    const jobs = ctx.channel<number>()
    ctx.go(call(polls, jobs), { ...(on && { on }) })
    return consume(ctx, jobs)
  },
  'the service itself'(ctx, on) {
    const jobs = ctx.channel<number>()
    ctx.go(call(consume, jobs), { ...(on && { on }) })
    return polls(ctx, jobs)
  },
}

const CASES: [how: string, loadMs: number, on?: Place][] = [
  ['a move', 80],
  ['a move', 3_000],
  ['a move', 3_000, node('a', 1)],
  ['a leave', 3_000, thread(0)],
]
describe.for(CASES)('%s loses no job that takes %s ms to load (case %#)', ([how, ms, on]) => {
  test.for(Object.entries(SERVICES))('if the source is %s', ([, service]) =>
    staged(async (sim, cluster) => {
      ;[left, loadMs, starts] = [[...JOBS], ms, 0]
      const code = codeOf(ctx => service(ctx, starts++ === 0 ? on : undefined))
      const ref = await sim.spawn(owner, [[code, { kind: 'service' }]], { on: node('b', 1) })
      await sim.sleep(1.05 * ms)
      await (how === 'a move' ? ref.move(node('a')) : cluster.leave('b'))
      await sim.sleep(JOBS.length * ms + 500)
      expect([notes, starts, reports]).toEqual([JOBS, 2, []])
    }),
  )
})

test('a producer goroutine whose channel drops values on overflow is stopped at once, even during a sleep', () =>
  staged(async sim => {
    ;[left, loadMs, starts] = [[], 60_000, 0]
    const options = { capacity: 1, overflow: 'dropNewest' } as const
    const code = codeOf(
      ctx => (
        starts++,
        consume(
          ctx,
          ctx.produce<number>(out => call(ignoresSignal, out), options),
        )
      ),
    )
    const ref = await sim.spawn(owner, [[code, { kind: 'service' }]], { on: node('b') })
    await ref.move(node('a')).then(() => sim.sleep(500))
    expect([starts, reports]).toEqual([2, []])
  }))

test("a node's leave ends a long-running goroutine that ignores its abort signal between two jobs, losing none", () =>
  staged(async (sim, cluster) => {
    const jobs = sim.channel<number>({ capacity: JOBS.length })
    for (const job of JOBS) await jobs.send(job)
    const code = codeOf(async (ctx, from: Receiver<number>) => {
      for await (const job of from) await ctx.sleep(4_000).then(() => note(job))
    })
    await sim.spawn(owner, [[code, { kind: 'service' }, jobs]], { on: node('b', 1) })
    await cluster.leave('b', { deadline: 12_000 })
    await sim.sleep(JOBS.length * 4_000)
    expect([notes, reports]).toEqual([JOBS, [expect.stringContaining('was cut between two values')]])
  }))
