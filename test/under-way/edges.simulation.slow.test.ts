// What the table cannot show: how long the waits take, busy actors, endless work, and who hears of a cut.
import { behavior, type Later, node, type Receiver, type Ref, thread, WorkCut } from '@troupe/actors'
import { persistent, remind } from '@troupe/actors/persistent'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { UNRELATED_MODULE } from './columns.ts'
import { clock, compute, io, other, reader, writer } from './others.ts'

const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({ done: 0 }),
  handlers: {
    note: ctx => void ctx.state.done++,
    done: ctx => ctx.state.done,
    work: (ctx, ms: number) =>
      ctx.pipe(
        io(ms).then(() => ctx.now()),
        'note',
      ),
    chain(ctx, links: number) {
      ctx.state.done++
      if (links > 1)
        ctx.pipe(
          io(2_000).then(() => ctx.now()),
          'chain',
          links - 1,
        )
    },
    hang: ctx => ctx.pipe(new Promise(() => {}), 'note'),
    receive: (ctx, from: Receiver<string>) => ctx.pipe(from.receive(), 'note'),
    read: (ctx, from: Receiver<string>) => void ctx.go(reader('', from, ctx.self)),
    lock: (_ctx, locks: Ref<LockServer>) => void mutex(locks, 'm').using(() => io(2_000)),
    compute(ctx) {
      const reply = ctx.later<void>()
      ctx.pipe(ctx.run(compute), 'answer', reply)
      return reply
    },
    answer: (_ctx, reply: Later<void>) => reply.resolve(),
    stream(ctx) {
      const words = ctx.channel<string>({ capacity: 4 })
      ctx.go(writer(words.sender))
      return words.receiver
    },
    after: (ctx, ms: number) => void ctx.after(ms, 'note'),
    afterReminder: (ctx, ms: number) => remind(ctx, 'after', { in: 100 }, ms),
  },
})
const listener = behavior(import.meta, {
  name: 'listener',
  state: (from: Receiver<string>) => ({ from, heard: 0, obstacle: undefined as unknown }),
  started: ctx => ctx.pipe(ctx.state.from.receive(), 'hear'),
  stopping() {},
  handlers: {
    hear: ctx => void ctx.state.heard++,
    heard: ctx => ctx.state.heard,
    obstruct: ctx => void (ctx.state.obstacle = () => {}),
  },
})
const poller = behavior(import.meta, {
  name: 'poller',
  state: () => ({}),
  started(ctx) {
    ctx.log.info('started')
    ctx.after(100, 'poll')
  },
  handlers: {
    poll: ctx => ctx.pipe(Promise.resolve(), 'polled'),
    polled: ctx => void ctx.after(700, 'poll'),
    wake() {},
  },
})

function reportsOf(...systems: Simulation[]): string[] {
  const reports: string[] = []
  clock.sleep = ms => systems[0]!.sleep(ms)
  for (const system of systems) {
    system.on('fault', ({ error, decision }) => reports.push(`${(error as Error).name}: ${decision}`))
    system.on('log', ({ text }) => reports.push(text))
  }
  return reports
}
function onThreads(run: (sim: Simulation, ref: Ref<typeof worker>, reports: string[]) => Promise<void>): Promise<void> {
  return simulate(1, async sim => run(sim, await sim.spawn(worker, undefined, { on: thread(1) }), reportsOf(sim)), {
    threads: 2,
  })
}
function onNodes(run: (cluster: SimulatedNodes, a: Simulation, reports: string[]) => Promise<void>): Promise<void> {
  return simulateNodes(
    1,
    cluster => run(cluster, cluster.system('a'), reportsOf(cluster.system('a'), cluster.system('b'))),
    { nodes: 2 },
  )
}
async function secondsOf(sim: Simulation, order: Promise<unknown>): Promise<number> {
  const startedAt = sim.now()
  await order
  return (sim.now() - startedAt) / 1_000
}
const KEYS = Array.from({ length: 24 }, (_, at) => `k${at}`)

describe('a move', () => {
  test('waits just as long as a lock is held, and the actor answers meanwhile', () =>
    onThreads(async (sim, ref, reports) => {
      await ref.ask.lock(await sim.spawn(lockServer))
      const moved = secondsOf(sim, ref.move(thread(2)))
      await sim.sleep(500)
      expect(await secondsOf(sim, ref.ask.done())).toBeLessThan(0.1)
      expect(await moved).toBeCloseTo(2, 0)
      expect(reports).toEqual([])
    }))

  test('cuts nothing of an actor whose work always overlaps', () =>
    onThreads(async (sim, ref, reports) => {
      const moved = sim.sleep(500).then(() => secondsOf(sim, ref.move(thread(2))))
      for (let count = 0; count < 100; count++, await sim.sleep(50)) ref.tell.work(300)
      await sim.sleep(1_000)
      expect(await moved).toBeLessThan(1)
      expect([await ref.ask.done(), reports]).toEqual([100, []])
    }))

  test('happens between two links of a chain', () =>
    onThreads(async (sim, ref, reports) => {
      await ref.ask.chain(4)
      await ref.move(thread(2))
      await sim.sleep(5_000)
      expect([await ref.ask.done(), reports]).toEqual([4, []])
    }))

  test('carries a long promise without a warning, although the actor has used a lock before', () =>
    onThreads(async (sim, ref, reports) => {
      await Promise.all([ref.ask.lock(await sim.spawn(lockServer)), ref.ask.hang()])
      await ref.move(thread(2))
      await sim.sleep(100)
      expect(reports).toEqual([])
    }))

  test('fails the ask that waits for cut work', () =>
    onThreads(async (sim, ref, reports) => {
      const asked = ref
        .with({ deadline: Infinity })
        .ask.compute()
        .catch((error: unknown) => error)
      await ref.ask.note()
      expect(await secondsOf(sim, ref.move(thread(2)))).toBeCloseTo(2.5, 0)
      expect(await asked).toBeInstanceOf(WorkCut)
      await sim.sleep(100)
      expect(reports.toSorted()).toEqual(['WorkCut: resume', expect.stringContaining("a run of 'worker'")])
      expect(await ref.ask.done()).toBe(1)
    }))

  test.for(['done', 'refused'])('that is %s leaves the work of started() running once', outcome =>
    onThreads(async sim => {
      const channel = sim.channel<string>({ capacity: 2 })
      const ref = await sim.spawn(listener, channel, { on: thread(1) })
      if (outcome === 'refused') await ref.ask.obstruct()
      expect(
        await ref.move(thread(2)).then(
          () => 'done',
          () => 'refused',
        ),
      ).toBe(outcome)
      await sim.sleep(100)
      await Promise.all([channel.send('one'), channel.send('two'), sim.sleep(100)])
      expect(await ref.ask.heard()).toBe(1)
    }),
  )
})

describe('a leave', () => {
  test('ends within its deadline beside endless work, and lists its cuts', () =>
    onNodes(async (cluster, a) => {
      const ref = await a.spawn(worker, undefined, { on: node('b') })
      await Promise.all([ref.ask.note(), ref.ask.hang(), ref.ask.receive(a.channel()), ref.ask.read(a.channel())])
      const left = cluster.leave('b', { deadline: 10_000 })
      expect(await secondsOf(a, left)).toBeLessThan(10)
      expect((await left).cut).toEqual(
        ['channel wait', 'piped promise', 'goroutine'].map(work => ({ actor: ref.id, work })),
      )
      expect(await ref.ask.done()).toBe(1)
    }))

  test('waits for many actors at once', () =>
    onNodes(async (cluster, a, reports) => {
      const refs = await Promise.all(Array.from({ length: 200 }, () => a.spawn(worker, undefined, { on: node('b') })))
      await Promise.all(refs.map(ref => ref.ask.chain(4)))
      expect(await secondsOf(a, cluster.leave('b'))).toBeLessThan(4)
      await a.sleep(6_000)
      expect([new Set(await Promise.all(refs.map(ref => ref.ask.done()))), reports]).toEqual([new Set([4]), []])
    }))

  test('lets a slow reader finish a stream', () =>
    onNodes(async (cluster, a) => {
      const ref = await a.spawn(worker, undefined, { on: node('b') })
      const read = Array.fromAsync(await ref.ask.stream(), word => a.sleep(3_000).then(() => word))
      expect(await secondsOf(a, cluster.leave('b'))).toBeLessThan(13)
      expect(await read).toEqual(['first', 'last'])
    }))
})

test('after a join, keys with endless work follow their shards after half a minute', () =>
  onNodes(async (cluster, a, reports) => {
    const hosted = sharded(worker, { shards: 6 })
    const group = await a.spawn(hosted)
    for (const key of KEYS) await Promise.all([group.at(key).ask.note(), group.at(key).ask.receive(a.channel())])
    const joiner = await cluster.join('c')
    const faults = reportsOf(joiner)
    await joiner.spawn(hosted)
    await a.sleep(28_000)
    expect([...reports, ...faults]).toEqual([])
    await a.sleep(7_000)
    expect(new Set(faults)).toEqual(new Set(['WorkCut: resume']))
    for (const key of KEYS) expect(await group.at(key).ask.done()).toBe(1)
  }))

describe('the upgrade of another behavior', () => {
  test('neither waits for work nor cuts it, however long that takes', () =>
    onThreads(async (sim, ref, reports) => {
      const key = (await sim.spawn(sharded(worker, { shards: 1 }))).at('k')
      await Promise.all([ref.ask.work(90_000), key.ask.work(90_000)])
      for (let count = 0; count < 4; count++, await sim.sleep(1_000))
        expect(await secondsOf(sim, sim.upgrade(UNRELATED_MODULE))).toBeLessThan(1)
      await sim.sleep(90_000)
      expect([await ref.ask.done(), await key.ask.done(), reports]).toEqual([1, 1, []])
    }))

  test.for([thread(0), node('b')])('does not end the watch of an actor that has moved to %o', to =>
    onNodes(async (_cluster, a) => {
      const watcher = await a.spawn(other, undefined, { on: thread(1) })
      const watched = await a.spawn(other, undefined, { on: thread(1) })
      await watcher.ask.watch('watch', watched)
      await watched.move(to)
      await a.upgrade(UNRELATED_MODULE)
      await a.sleep(3_000)
      expect(await watcher.ask.seen()).toEqual([])
      await watched.stop()
      await a.sleep(100)
      expect(await watcher.ask.seen()).toEqual(['watch: 0 stopped'])
    }),
  )

  test.for([2, 4])('cuts the oldest work only if old threads outnumber the %i workers', threads => {
    const run = async (sim: Simulation): Promise<void> => {
      reportsOf(sim)
      const refs: Ref<typeof worker>[] = []
      for (let count = 0; count < 12; count++, await sim.sleep(1_000)) {
        const ref = await sim.spawn(worker, undefined, { on: thread(1) })
        await Promise.all([ref.ask.note(), ref.ask.hang(), ref.ask.receive(sim.channel())])
        refs.push(ref)
        const { cut } = await sim.upgrade(UNRELATED_MODULE, { deadline: 2_000 })
        expect(cut?.[0]?.actor).toBe(refs[count - threads]?.id)
      }
      for (const ref of refs) expect(await ref.ask.done()).toBe(1)
    }
    return simulate(1, run, { threads })
  })
})

describe('an idle key', () => {
  test.for(['after', 'afterReminder'] as const)('stays awake for the timer of %s, also after a move', handler =>
    onNodes(async (cluster, a, reports) => {
      const group = await a.spawn(sharded(persistent(worker), { shards: 4, idle: 2_000 }))
      await Promise.all(KEYS.map(key => group.at(key).ask[handler](20_000)))
      await a.sleep(1_000)
      expect((await cluster.leave('b')).moved).toBeGreaterThan(4)
      await a.sleep(21_000)
      for (const key of KEYS) expect(await group.at(key).ask.done()).toBe(1)
      expect(reports).toEqual([])
    }),
  )

  test('ends without a warning if started() sets its timers', () =>
    onThreads(async (sim, _ref, reports) => {
      const key = (await sim.spawn(sharded(persistent(poller), { shards: 1, idle: 2_000 }))).at('k')
      for (let count = 0; count < 2; count++, await sim.sleep(10_000)) await key.ask.wake()
      expect(reports).toEqual(['started', 'started'])
    }))
})
