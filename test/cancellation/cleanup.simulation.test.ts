// Cleanup in `finally`, beside the loops that look the same to Troupe and must end. Then the work that a cancellation
// must leave alone.
import {
  after,
  behavior,
  type Channel,
  type GoContext,
  goroutine,
  node,
  type Ref,
  select,
  thread,
} from '@troupe/actors'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { describe, expect, test } from 'vitest'

const HOUR_MS = 3_600_000
const query = (ms = 1_000): Promise<unknown> => select({ done: after(ms) })
const download = ({ signal }: { signal: AbortSignal }, ms = HOUR_MS): Promise<unknown> =>
  select({ done: after(ms) }, { signal })
const ignore = (): void => {}

let notes: unknown[] = []
const note = (value: unknown): void => void notes.push(value)
function staged(play: (sim: Simulation, cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  notes = []
  return simulateNodes(1, cluster => play(cluster.system('a'), cluster), { nodes: 2, threads: 1 })
}

const job = goroutine(import.meta, 'job', (ctx, ms: number) => download(ctx, ms).then(() => note('job')))
const starter = goroutine(import.meta, 'starter', async ctx => void ctx.go(job(2_000)))
const stubborn = goroutine(import.meta, 'stubborn', () => query())
const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({}),
  handlers: {
    save: (ctx, ms: number) => download(ctx, ms).then(() => note('saved')),
    async holdSlot(ctx, slots: Channel<number>) {
      await slots.send(1)
      await download(ctx).finally((): unknown => slots.receive())
    },
    async flush(ctx, out: Channel<number>) {
      await download(ctx).catch(ignore)
      for (let row = 0; row < 100; row++) await out.send(row)
    },
    exclusive: (ctx, locks: Ref<LockServer>) => mutex(locks, 'door').using(() => ctx.go(job(1_000)).done),
  },
  options: {
    save: { cancellable: true },
    holdSlot: { cancellable: true },
    flush: { cancellable: true },
    exclusive: { cancellable: true },
  },
})

interface Props {
  /** Holds one value. */
  readonly input: Channel<number>
  /** Its values become notes. */
  readonly out: Channel<unknown>
  readonly to: Ref<typeof desk>
  /** Its lock 'door' is taken. */
  readonly locks: Ref<LockServer>
}
/** Each is stopped after 500 ms, and must leave these notes. */
const PROGRAMS: Record<string, [expected: unknown[], (ctx: GoContext, props: Props) => Promise<unknown>]> = {
  'returns a token after a query': [[1], (_ctx, { out }) => query().finally((): unknown => out.send(1))],
  'sends only the row in its hands': [
    [1],
    async (_ctx, { out }) => {
      await query()
      for (let row = 1; ; row++) await out.send(row)
    },
  ],
  'sends to another channel after slow cleanup': [
    [1],
    async (ctx, { input, out }) => {
      await download(ctx).catch(() => input.send(2))
      await query()
      await out.send(1)
    },
  ],
  'sleeps after a download': [
    [1],
    (ctx, { out }) => download(ctx).finally((): unknown => ctx.sleep(100).then(() => out.send(1))),
  ],
  'sleeps after a lock request': [
    [1],
    (ctx, { out, locks }) =>
      mutex(locks, 'door')
        .acquire()
        .finally((): unknown => ctx.sleep(100).then(() => out.send(1))),
  ],
  'ends a poll that catches its errors': [
    ['failed'],
    async ctx => {
      for (; ; await ctx.sleep(1_000)) await download(ctx).catch(() => note('failed'))
    },
  ],
  'ends a fast poll after one more round': [
    ['failed', 'failed'],
    async ctx => {
      for (; ; await ctx.sleep(10)) await download(ctx).catch(() => note('failed'))
    },
  ],
  'takes no job after a caught error': [
    [],
    async (ctx, { input }) => {
      await download(ctx).catch(ignore)
      note(await input.receive())
    },
  ],
  'saves for two seconds': [['saved'], (ctx, { to }) => download(ctx).finally((): unknown => to.ask.save(2_000))],
  'receives after a task whose error it catches': [
    [1],
    async (ctx, { input }) => {
      await ctx.go(job(HOUR_MS)).done.catch(ignore)
      note((await input.receive()).value)
    },
  ],
  'receives after a task that it awaits late': [
    [1],
    async (ctx, { input }) => {
      const { done } = ctx.go(job(HOUR_MS))
      await query()
      await Promise.allSettled([done])
      note((await input.receive()).value)
    },
  ],
  'takes no job although a callback follows its task': [
    [],
    async (ctx, { input }) => {
      ctx.go(job(HOUR_MS)).done.then(note).catch(ignore)
      await query()
      note(await input.receive())
    },
  ],
  'receives in a listener, and still ends': [
    [1],
    async (ctx, { input }) => {
      ctx.signal.addEventListener('abort', () => void input.receive().then(({ value }) => note(value), ignore))
      await query()
      await ctx.sleep(1_000).then(note)
    },
  ],
  'takes no job after a group that was failing already': [
    [],
    async (ctx, { input }) => {
      const abort = new AbortController()
      await Promise.allSettled([
        ctx.goAll([stubborn()], { signal: abort.signal }),
        query(100).then(() => abort.abort()),
      ])
      note(await input.receive())
    },
  ],
  'leaves what has outlived its starter': [['job'], ctx => ctx.go(starter()).done.then(() => download(ctx))],
  'ends all that a group has started': [[], ctx => ctx.goAll([starter(), job(HOUR_MS)])],
}
const program = goroutine(
  import.meta,
  'program',
  async (ctx, name: string, props: Props) => void (await PROGRAMS[name]![1](ctx, props)),
)

describe.for([thread(0), node('b')])('on %j', on => {
  test.for(Object.keys(PROGRAMS))('a stopped goroutine %s', name =>
    staged(async sim => {
      const [input, out] = [sim.channel<number>({ capacity: 2 }), sim.channel<unknown>()]
      const props = { input, out, to: await sim.spawn(desk), locks: await sim.spawn(lockServer) }
      await Promise.all([input.send(1), mutex(props.locks, 'door').acquire()])
      void Array.fromAsync(out, note)
      const task = sim.go(program(name, props), { on })
      await sim.sleep(500)
      await Promise.all([task.stop(), sim.sleep(3_000)])
      expect(notes).toEqual(PROGRAMS[name]![0])
    }),
  )

  const impatient = async (sim: Simulation) => (await sim.spawn(desk, undefined, { on })).with({ deadline: 300 }).ask
  test('a cancelled handler frees its slot of a semaphore', () =>
    staged(async sim => {
      const slots = sim.channel<number>({ capacity: 1 })
      await (await impatient(sim)).holdSlot(slots).catch(ignore)
      await expect(slots.send(2, { deadline: 500 })).resolves.toBeUndefined()
    }))
  test('a cancelled handler sends all its rows to a slow reader', () =>
    staged(async sim => {
      const out = sim.channel<number>()
      void Array.fromAsync(out, row => sim.sleep(10).then(() => note(row)))
      await Promise.allSettled([(await impatient(sim)).flush(out), sim.sleep(4_000)])
      expect(notes).toHaveLength(100)
    }))
  test('a cancelled handler holds its lock until the task that it awaits has ended', () =>
    staged(async sim => {
      const locks = await sim.spawn(lockServer)
      await (await impatient(sim)).exclusive(locks).catch(ignore)
      await mutex(locks, 'door').using(() => note('next holder'))
      expect(notes).toEqual(['job', 'next holder'])
    }))
})

const batch = goroutine(import.meta, 'batch', async (ctx, to?: Ref<typeof desk>) => {
  note('started')
  await (to?.with({ deadline: HOUR_MS }).ask.save(HOUR_MS).catch(ignore) ?? ctx.goAll([job(14_000)]))
})
const owner = behavior(import.meta, {
  name: 'owner',
  state: (to: Ref<typeof desk> | undefined) => ({ to }),
  started: ctx => void ctx.go(batch(ctx.state.to)),
  handlers: {},
})
test('a job that is a group has the whole waiting time of a leave', () =>
  staged(async (sim, cluster) => {
    await sim.spawn(owner, undefined, { on: node('b') })
    await cluster.leave('b')
    expect(notes.slice(0, 2)).toEqual(['started', 'job'])
  }))
test('a goroutine that returns because a cut has cancelled its ask starts again', () =>
  staged(async (sim, cluster) => {
    cluster.system('b').on('log', ignore)
    await sim.spawn(owner, await sim.spawn(desk), { on: node('b') })
    await cluster.leave('b')
    await sim.sleep(1_000)
    expect(notes).toEqual(['started', 'started'])
  }))
