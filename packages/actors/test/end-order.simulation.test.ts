// Whoever hears of an actor's end has heard its last messages before: on one thread, between threads and nodes, after
// moves, with checkpoints, and where mailboxes or lanes are full.
import { behavior, goroutine, node, type Place, type Ref, thread } from '@troupe/actors'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const SEEDS = Math.ceil(Number(process.env['SEEDS'] ?? 25) / 12)
const RESULTS = 30
/** Large enough that the results of one worker fill a lane, where other frames can overtake them. */
const PADDING = 'x'.repeat(20_000)

interface Boss {
  result(padding: string): void
}
type How = 'stop' | 'fault'

const work = (ctx: { stop(): void }, boss: Ref<Boss>, how: How | 'wait'): void => {
  for (let n = 0; n < RESULTS; n++) boss.tell.result(PADDING)
  if (how === 'fault') throw new Error('failed')
  if (how === 'stop') ctx.stop()
}
const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({}),
  handlers: { work: (ctx, boss: Ref<Boss>, how: How | 'wait') => work(ctx, boss, how) },
  supervision: { onFault: 'stop' },
})
const saving = behavior(import.meta, {
  name: 'saving worker',
  state: () => ({}),
  checkpoint: 'turn',
  handlers: { work: (ctx, boss: Ref<Boss>, how: How | 'wait') => work(ctx, boss, how) },
  supervision: { onFault: 'stop' },
})
const job = goroutine(import.meta, 'job', async (_ctx, boss: Ref<Boss>) => {
  for (let n = 0; n < RESULTS; n++) boss.tell.result(PADDING)
})

const boss = behavior(import.meta, {
  name: 'boss',
  state: () => ({ results: 0, atEnd: undefined as number | undefined }),
  checkpoint: 'turn',
  handlers: {
    watch: (ctx, one: Ref<typeof worker>) => ctx.watch(one, 'ended'),
    pipeStop(ctx, one: Ref<typeof worker>) {
      one.tell.work(ctx.self, 'wait')
      ctx.pipe(one.stop({ drain: true }), 'ended')
    },
    pipeDone(ctx, on: number) {
      const { done } = ctx.go(job(ctx.self), { on: thread(on) })
      ctx.pipe(
        done.then(() => 'done'),
        'ended',
      )
    },
    result: (ctx, _padding: string) => void ctx.state.results++,
    ended: (ctx, _how: unknown) => void (ctx.state.atEnd = ctx.state.results),
    atEnd: ctx => ctx.state.atEnd,
  },
})

/** How many results the boss had when it heard of the end. */
async function atEnd(sim: Simulation, ref: { ask: { atEnd(): Promise<number | undefined> } }): Promise<unknown> {
  await sim.sleep(3_000)
  return ref.ask.atEnd()
}
async function watched(sim: Simulation, kind: typeof worker, on: Place) {
  const [chief, one] = [await sim.spawn(boss, undefined, { on: thread(1) }), await sim.spawn(kind, undefined, { on })]
  await chief.ask.watch(one)
  await sim.sleep(100)
  return { chief, one }
}
async function forSeeds(run: (sim: Simulation) => Promise<unknown>): Promise<void> {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const quiet = (sim: Simulation): Promise<unknown> => run(sim.on('fault', () => {}))
    await simulate(seed, quiet, { threads: 3 })
  }
}

describe.each([1, 2])('the worker on thread %i, the boss on thread 1', on => {
  test.each([
    [worker, 'stop'],
    [worker, 'fault'],
    [saving, 'stop'],
    [saving, 'fault'],
  ] as const)('a watch (%#)', (kind, how) =>
    forSeeds(async sim => {
      const { chief, one } = await watched(sim, kind, thread(on))
      one.tell.work(chief, how)
      expect(await atEnd(sim, chief)).toBe(RESULTS)
    }),
  )

  test('a piped stop', () =>
    forSeeds(async sim => {
      const chief = await sim.spawn(boss, undefined, { on: thread(1) })
      chief.tell.pipeStop(await sim.spawn(worker, undefined, { on: thread(on) }))
      expect(await atEnd(sim, chief)).toBe(RESULTS)
    }))

  test('a promise that derives from the end of a goroutine', () =>
    forSeeds(async sim => {
      const chief = await sim.spawn(boss, undefined, { on: thread(1) })
      chief.tell.pipeDone(on)
      expect(await atEnd(sim, chief)).toBe(RESULTS)
    }))

  test('both move meanwhile', () =>
    forSeeds(async sim => {
      const { chief, one } = await watched(sim, worker, thread(on))
      const anywhere = (): Place => thread(Math.floor(sim.random() * 4))
      one.tell.work(chief, 'wait')
      const moves = [chief.move(anywhere()), chief.move(anywhere())]
      await one.move(anywhere())
      await Promise.all([one.stop({ drain: true }), ...moves])
      expect(await atEnd(sim, chief)).toBe(RESULTS)
    }))
})

test('between nodes', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    await simulateNodes(seed, async cluster => {
      const sim = cluster.system('a')
      const { chief, one } = await watched(sim, worker, node('b'))
      one.tell.work(chief, 'stop')
      expect(await atEnd(sim, chief), `seed ${seed}`).toBe(RESULTS)
    })
  }
})

test.each(['refuse', 'dropOldest'] as const)('the notice takes no room in a full mailbox (%s)', async overflow => {
  const narrow = behavior(import.meta, {
    name: `narrow boss ${overflow}`,
    state: (): string[] => [],
    mailbox: { capacity: 3, overflow },
    handlers: {
      begin(ctx) {
        const child = ctx.spawn(worker)
        ctx.watch(child, 'ended')
        child.tell.work(ctx.self, 'stop')
      },
      result: (ctx, _padding: string) => void ctx.state.push('result'),
      ended: (ctx, _how: unknown) => void ctx.state.push('ended'),
      log: ctx => ctx.state,
    },
  })
  await simulate(1, async sim => {
    const ref = await sim.on('deadLetter', () => {}).spawn(narrow)
    await ref.ask.begin()
    await sim.sleep(100)
    expect(await ref.ask.log()).toEqual(['result', 'result', 'result', 'ended'])
  })
})

test('an interleaving handler hears of the end while a turn that waits for it holds up the mailbox', async () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  const waiting = behavior(import.meta, {
    name: 'waiting boss',
    state: () => ({}),
    handlers: {
      async run(ctx) {
        const child = ctx.spawn(worker)
        ctx.watch(child, 'ended')
        child.tell.work(ctx.self, 'stop')
        await promise
        return 'ended'
      },
      result(_ctx, _padding: string) {},
      ended: (_ctx, _how: unknown) => resolve(),
    },
    options: { ended: { interleave: true } },
  })
  expect(await simulate(1, async sim => (await sim.spawn(waiting)).ask.run())).toBe('ended')
})
