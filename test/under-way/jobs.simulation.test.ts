// A graceful shutdown lets supervised goroutines finish their current jobs, while actors and the store still answer.
import { behavior, type GoContext, goroutine, type Receiver, type Ref, thread } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'

const OPTIONS = { deadline: 20_000 }
const HOUR_MS = 3_600_000
let [runs, stored] = [0, 0]

const ledger = behavior(import.meta, {
  name: 'ledger',
  state: () => ({ count: 0 }),
  handlers: { record: ctx => ++ctx.state.count },
})
const consume = goroutine(
  import.meta,
  'consume',
  async (ctx: GoContext, jobs: Receiver<number>, book: Ref<typeof ledger>) => {
    runs++
    for (;;) {
      const job = await jobs.receive({ signal: ctx.signal })
      await ctx.sleep(job.value!)
      await book.ask.record()
      stored++
    }
  },
)
const consumer = behavior(import.meta, {
  name: 'consumer',
  state: () => ({}),
  handlers: {
    begin: (ctx, jobs: Receiver<number>, book: Ref<typeof ledger>) =>
      void ctx.go(consume(jobs, book), { localName: 'consume', kind: 'service' }),
  },
})

type Way = (sim: Simulation) => Promise<unknown>
const sigterm: Way = sim => sim.leaveOnSignal(OPTIONS).then(() => sim.sigterm())
const WAYS: Record<string, Way> = {
  'close()': sim => sim.close(),
  'leave()': sim => sim.leave(OPTIONS),
  SIGTERM: sigterm,
  'close() after SIGTERM': async sim => {
    await sim.leaveOnSignal({ ...OPTIONS, delay: 100 })
    await Promise.all([sim.sigterm(), sim.close()])
  },
}
const PLACES: Record<string, (run: (sim: Simulation) => Promise<void>) => Promise<void>> = {
  'a single process': run => simulate(1, run, { threads: 1 }),
  'the last node': run => simulateNodes(1, cluster => run(cluster.system('a')), { nodes: 1, threads: 1 }),
}

/** Gives a consumer on each of two threads these jobs, which are times in ms, and ends the system. */
async function endDuring(sim: Simulation, jobs: number[], end: Way): Promise<{ ms: number; logs: string[] }> {
  ;[runs, stored] = [0, 0]
  const logs: string[] = []
  sim.on('log', ({ text }) => logs.push(text)).on('fault', ({ error }) => logs.push(String(error)))
  const books = await sim.spawn(sharded(persistent(ledger), { shards: 1 }))
  for (const number of [0, 1]) {
    const queue = sim.channel<number>({ capacity: 2 })
    for (const job of jobs) await queue.send(job)
    await (await sim.spawn(consumer, undefined, { on: thread(number) })).ask.begin(queue, books.at('shop'))
  }
  await sim.sleep(100)
  const startedAt = sim.now()
  await end(sim)
  return { ms: sim.now() - startedAt, logs }
}

describe.each(Object.entries(PLACES))('in %s', (_, place) => {
  describe.each(Object.entries(WAYS))('%s', (_name, end) => {
    test('stores the result of the current job, and begins no other', () =>
      place(async sim => {
        const { ms, logs } = await endDuring(sim, [3_000, 3_000], end)
        expect({ runs, stored, logs }).toEqual({ runs: 2, stored: 2, logs: [] })
        expect(ms).toBeLessThan(4_000)
      }))
    test('logs a job that it cuts, and keeps its deadline', () =>
      place(async sim => {
        const { ms, logs } = await endDuring(sim, [HOUR_MS], end)
        expect(logs).toEqual([expect.stringMatching(/goroutine of 'consumer'.*was cut/)])
        expect(ms).toBeLessThan(OPTIONS.deadline)
      }))
  })
  test('leave() without time logs nothing about an idle goroutine', () =>
    place(async sim => expect((await endDuring(sim, [], () => sim.leave({ deadline: 0 }))).logs).toEqual([])))
  test('close({ drain: false }) returns at once, without waiting for a running job', () =>
    place(async sim =>
      expect((await endDuring(sim, [HOUR_MS], () => sim.close({ drain: false }))).ms).toBeLessThan(500),
    ))
})

const shielded = goroutine(import.meta, 'shielded', async (ctx: GoContext, book: Ref<typeof ledger>, ms: number) => {
  for (;;) {
    await ctx.sleep(1)
    await ctx.shield(() => ctx.sleep(ms).then(async () => (stored = await book.ask.record())))
  }
})
describe.each(Object.entries(PLACES))('in %s', (_, place) => {
  test.for([
    ['close', {}, 2_000, 1],
    ['close', OPTIONS, 8_000, 1],
    ['leave', OPTIONS, 8_000, 1],
    ['close', OPTIONS, HOUR_MS, 0],
  ] as const)('%s(%j) during a ctx.shield of %i ms stores %i result', ([way, options, ms, count]) =>
    place(async sim => {
      const { logs } = await endDuring(sim, [], async () => {
        const books = await sim.spawn(sharded(persistent(ledger), { shards: 1 }))
        sim.go(shielded(books.at('shop'), ms), { on: thread(1) })
        await sim.sleep(100)
        await sim[way](options)
      })
      expect([stored, logs]).toEqual([count, count > 0 ? [] : [expect.stringContaining('ctx.shield')]])
    }),
  )
})

const deaf = behavior(import.meta, {
  name: 'deaf',
  state: (book: Ref<typeof ledger>) => ({ book }),
  started: ctx => void ctx.go(shielded(ctx.state.book, 1_700), { localName: 'loop', kind: 'service' }),
  handlers: {},
})
test.for(Object.entries(PLACES))('in %s, leave() warns of a shielded loop that ignores its signal', ([, place]) =>
  place(async sim => {
    const { logs } = await endDuring(sim, [], async () => {
      const books = await sim.spawn(sharded(persistent(ledger), { shards: 1 }))
      await sim.spawn(deaf, books.at('shop'), { on: thread(1) })
      await sim.sleep(100)
      await sim.leave(OPTIONS)
    })
    expect(logs).toEqual([expect.stringContaining('pass its ctx.signal')])
  }),
)
