// A cancellation is never lost, loses no value, lets a shield clean up, and restarts no actor.
import {
  after,
  behavior,
  type Channel,
  type GoContext,
  goroutine,
  node,
  type Later,
  type Receiver,
  type Ref,
  select,
  thread,
} from '@troupe/actors'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { describe, expect, test } from 'vitest'
import type * as Versions from '../under-way/versions.ts'
import { HOUR_MS, type Plan, slow, WAITS } from './waits.ts'
import { worker } from './workers.ts'

const PLACES = [thread(0), thread(1), node('b')]
/** A wait that belongs to no scope, like a query to a database. */
const pause = (ms: number): Promise<unknown> => select({ done: after(ms) })

let notes: unknown[] = []
function staged(play: (sim: Simulation, cluster: SimulatedNodes) => Promise<void>): Promise<void> {
  notes = []
  const run = (cluster: SimulatedNodes): Promise<void> => {
    for (const system of cluster.names.map(name => cluster.system(name))) {
      system.on('fault', ({ decision }) => notes.push(decision))
      system.on('log', ({ level, text }) => level === 'info' || notes.push(text))
    }
    return play(cluster.system('a'), cluster)
  }
  return simulateNodes(1, run, { nodes: 2, threads: 1 })
}
async function msOf(sim: Simulation, work: Promise<unknown>): Promise<number> {
  const startedAt = sim.now()
  await work
  return sim.now() - startedAt
}

const borrower = goroutine(import.meta, 'borrower', async (ctx, tokens: Channel<number>, plan: Plan) => {
  try {
    await (plan.wait in WAITS ? WAITS[plan.wait as keyof typeof WAITS](ctx, plan) : pause(1_000))
  } finally {
    await ctx.shield(() => tokens.send(1))
    if (ctx.signal.aborted) await ctx.shield(() => tokens.send(2, { deadline: 1_000 }))
  }
})

const napper = goroutine(import.meta, 'napper', ctx => ctx.sleep(HOUR_MS))
const JOBS = {
  'awaits a promise of its own': () => pause(1_000),
  'catches the error of its signal': ctx => select({ done: after(HOUR_MS) }, { signal: ctx.signal }).catch(() => {}),
  'catches the error of an ask': (_ctx, to) => to.ask.work('running').catch(() => {}),
  'has read task.done'(ctx) {
    ctx.go(napper()).done.catch(() => {})
    return pause(1_000)
  },
  'asks a cancellable handler after the stop': (_ctx, to) => pause(1_000).then(() => to.ask.work('running')),
  async 'sends for ever'(ctx) {
    await pause(1_000)
    for (const out = ctx.channel<number>({ capacity: 1, overflow: 'dropOldest' }); ;) await out.send(1)
  },
  'sends to nobody': ctx => pause(1_000).then(() => ctx.channel<number>().send(1)),
} satisfies Record<string, (ctx: GoContext, to: Ref<typeof worker>) => Promise<unknown>>
type Job = keyof typeof JOBS
const consumer = goroutine(import.meta, 'consumer', async (ctx, jobs: Receiver<Job>, to: Ref<typeof worker>) => {
  for await (const job of jobs) await JOBS[job](ctx, to)
})
const tidy = goroutine(import.meta, 'tidy', async (ctx, to?: Ref<typeof worker>) => {
  try {
    await (to?.ask.work('running') ?? ctx.go(napper()).done)
  } finally {
    await ctx.shield(async () => {
      await ctx.sleep(10)
      notes.push(await to?.ask.work('brief'))
    })
  }
})

describe.for(PLACES)('a stopped goroutine on %o', on => {
  const waits = ['`ctx.signal`', 'ask, `cancellable` handler', 'lock', 'a promise of its own']
  test.for(waits)('sends in finally after this wait: %s', wait =>
    staged(async sim => {
      const plan = { wait, slow: await sim.spawn(slow), locks: await sim.spawn(lockServer) }
      await mutex(plan.locks, 'door').acquire()
      const tokens = sim.channel<number>()
      const returned = Array.fromAsync(tokens)
      const task = sim.go(borrower(tokens, plan), { on })
      await sim.sleep(500)
      await task.stop()
      tokens.close()
      expect(await returned).toEqual([1, 2])
    }),
  )
  test.for(Object.keys(JOBS) as Job[])('ends soon and takes no other job if it %s', job =>
    staged(async sim => {
      sim.on('deadLetter', () => {})
      const [jobs, to] = [sim.channel<Job>({ capacity: 2 }), await sim.spawn(worker)]
      await Promise.all([jobs.send(job), jobs.send(job)])
      const task = sim.go(consumer(jobs, to), { on })
      await sim.sleep(500)
      expect(await msOf(sim, task.stop())).toBeLessThan(1_500)
      expect((await jobs.receive({ deadline: 500 })).value).toBe(job)
      await to.with({ deadline: 500 }).ask.pause(0)
    }),
  )
  test('can still sleep and ask inside ctx.shield after the stop has cancelled its wait for an ask or a task', () =>
    staged(async sim => {
      const tasks = [sim.go(tidy(await sim.spawn(worker)), { on }), sim.go(tidy(), { on })]
      await sim.sleep(500)
      for (const task of tasks) await task.stop()
      expect(notes).toEqual(['done', undefined])
    }))
})

const desk = behavior(import.meta, {
  name: 'desk',
  state: (jobs: Channel<number>) => ({ jobs }),
  handlers: {
    async next(ctx, pauseMs: number) {
      if (pauseMs > 0) await pause(pauseMs)
      notes.push((await ctx.state.jobs.receive().catch(() => ctx.state.jobs.receive())).value)
    },
    giveBack: ctx => ctx.state.jobs.receive().finally((): unknown => ctx.shield(() => ctx.state.jobs.send(7))),
    async useSlot(ctx) {
      await ctx.state.jobs.send(1)
      await ctx.shield(() => ctx.state.jobs.receive())
    },
    async pipes(ctx) {
      ctx.pipe(ctx.state.jobs.receive(), 'received')
      await pause(1_000)
    },
    received: (_ctx, job: { value: number | undefined }) => void notes.push(job.value),
  },
  options: {
    next: { cancellable: true, readonly: true },
    giveBack: { cancellable: true },
    useSlot: { cancellable: true },
    pipes: { cancellable: true },
  },
})

describe.for(PLACES)('a cancelled handler on %o', on => {
  test.for([0, 500])('leaves the value to another turn, if it receives after %i ms', pauseMs =>
    staged(async sim => {
      const jobs = sim.channel<number>({ capacity: 2 })
      const ref = await sim.spawn(desk, jobs, { on })
      const [impatient, patient] = [ref.with({ deadline: 200 }).ask.next(pauseMs), ref.ask.next(0)]
      await Promise.allSettled([impatient, sim.sleep(400)])
      await Promise.all([jobs.send(1), jobs.send(2), patient, sim.sleep(500)])
      expect(notes).toHaveLength(2)
      expect(notes).toEqual(expect.arrayContaining([1, expect.stringContaining("receive of 'desk' was refused")]))
    }),
  )
  test('loses no value that is on its way', () =>
    staged(async sim => {
      const values = Array.from({ length: 40 }, (_, value) => value)
      for (const value of values) {
        const jobs = sim.channel<number>({ capacity: 1 })
        const ref = await sim.spawn(desk, jobs, { on })
        const sent = sim.sleep(90 + value / 2).then(() => jobs.send(value))
        await Promise.allSettled([ref.with({ deadline: 100 }).ask.next(0), sent, sim.sleep(300)])
        if (!notes.includes(value)) await ref.ask.next(0)
      }
      expect(notes.filter(note => !String(note).includes('was refused'))).toEqual(values)
    }))
  test('leaves no slot of a semaphore taken, if it gets one just as it is cancelled', () =>
    staged(async sim => {
      const slots = sim.channel<number>({ capacity: 1 })
      const ref = await sim.spawn(desk, slots, { on })
      for (let freedAfterMs = 90; freedAfterMs < 110; freedAfterMs++) {
        await slots.send(0, { deadline: 100 })
        const freed = sim.sleep(freedAfterMs).then(() => slots.receive())
        await Promise.allSettled([ref.with({ deadline: 100 }).ask.useSlot(), freed, sim.sleep(300)])
      }
      expect([slots.tryReceive(), notes]).toEqual([undefined, []])
    }))
  test('sends in finally, and leaves a piped receive alone', () =>
    staged(async sim => {
      const ref = (await sim.spawn(desk, sim.channel<number>(), { on })).with({ deadline: 200 })
      await Promise.allSettled([ref.ask.pipes(), sim.sleep(1_500)])
      await Promise.allSettled([ref.ask.giveBack(), sim.sleep(1_000)])
      expect(notes).toEqual([7])
    }))
})

let prefetching: Promise<void>
const prefetcher = behavior(import.meta, {
  name: 'prefetcher',
  state: () => ({}),
  async stopping() {
    await pause(1_000)
  },
  handlers: {
    async prefetch(ctx, failsAfterMs: number) {
      const { signal } = ctx
      prefetching = pause(failsAfterMs).then(() => signal.throwIfAborted())
      ctx.pipe(prefetching, 'fetched')
      await pause(1_000)
    },
    fetched: (_ctx, _result: void) => void notes.push('fetched'),
    share(ctx): Later<void> {
      const reply = ctx.later<void>()
      ctx.pipe(prefetching, 'answer', reply)
      return reply
    },
    answer: (_ctx, reply: Later<void>, _result: void) => reply.resolve(),
  },
  options: { prefetch: { cancellable: true } },
})

describe.for(['stays', 'stops', 'moves'])(
  'piped work that a cancellation ends is no fault of an actor that %s',
  how => {
    test.for([500, 1_000, 1_005, 1_500, 2_500])('if the work fails after %i ms', failsAfterMs =>
      staged(async sim => {
        const ref = await sim.spawn(prefetcher, undefined, { on: thread(0) })
        await expect(ref.with({ deadline: 200 }).ask.prefetch(failsAfterMs)).rejects.toThrow(/no reply/)
        if (how === 'stops') await ref.stop({ drain: false })
        if (how === 'moves') await ref.move(node('b'))
        await sim.sleep(3_000)
        expect(notes).toEqual([])
      }),
    )
  },
)

test.for(['stays', 'stops', 'moves'])('an ask that shares cancelled piped work fails at once, if the actor %s', how =>
  staged(async sim => {
    const ref = await sim.spawn(prefetcher, undefined, { on: thread(0) })
    const first = ref.with({ deadline: 200 }).ask.prefetch(1_500)
    const shared = ref.with({ deadline: 60_000 }).ask.share()
    const failure = shared.then(() => 'no failure', String)
    await Promise.allSettled([first, sim.sleep(1_100)])
    if (how === 'stops') await ref.stop({ drain: false })
    if (how === 'moves') await ref.move(node('b'))
    expect(await msOf(sim, failure)).toBeLessThan(1_000)
    expect(await failure).toContain("its caller's deadline has passed")
    expect(notes).toEqual([])
  }),
)

let loading: Promise<void> | undefined
const cache = behavior(import.meta, {
  name: 'cache',
  state: () => ({}),
  handlers: {
    load: (_ctx, from: Ref<typeof slow>) => (loading ??= from.ask.plain()),
    share: () => loading,
    relay: (_ctx, to: Ref<{ share(): void }>): Promise<void> => to.ask.share(),
    async stopJob(ctx) {
      const task = ctx.go(napper())
      ctx.pipe(task.done, 'ended')
      await task.stop()
    },
    ended(_ctx, _result: void) {},
  },
  options: { load: { readonly: true, cancellable: true }, share: { readonly: true } },
})

test.for(['aborts', 'times out'])('a caller that %s restarts no actor that shares its load', how =>
  staged(async sim => {
    loading = undefined
    const [ref, front, from] = [
      await sim.spawn(cache),
      await sim.spawn(cache, undefined, { on: node('b') }),
      await sim.spawn(slow),
    ]
    const abort = new AbortController()
    const first = ref.with(how === 'aborts' ? { signal: abort.signal } : { deadline: 500 }).ask.load(from)
    const second = sim.sleep(100).then(() => front.ask.relay(ref))
    await Promise.allSettled([first, second, sim.sleep(500).then(() => abort.abort()), sim.sleep(1_000)])
    expect(notes).toEqual(['resume', 'resume'])
  }),
)
test('the stop of a piped task does not restart its actor', () =>
  staged(async sim => {
    await (await sim.spawn(cache)).ask.stopJob()
    await sim.sleep(100)
    expect(notes).toEqual(['resume'])
  }))

const poller = goroutine(import.meta, 'poller', async ctx => {
  for (;;) await ctx.sleep(HOUR_MS, { signal: ctx.signal })
})
const pair = goroutine(import.meta, 'pair', ctx => ctx.goAll([poller(), poller()], { on: [node('a'), thread(1)] }))
const download = goroutine(import.meta, 'download', ctx => ctx.sleep(14_000, { signal: ctx.signal }))
const TREES = {
  'a sleep with its signal': ctx => ctx.sleep(HOUR_MS, { signal: ctx.signal }),
  'a group without its signal': ctx => ctx.goAll([pair(), poller()]),
  'a task on another node': ctx => ctx.go(pair(), { on: node('a') }).done,
  'goroutines that start after the request': ctx =>
    ctx.go(poller()).done.catch(() => ctx.go(pair(), { on: node('a') }).done),
  'a job that is a group': ctx => ctx.goAll([download()]).then(() => notes.push('done')),
} satisfies Record<string, (ctx: GoContext) => Promise<unknown>>
type Tree = keyof typeof TREES
const root = goroutine(import.meta, 'root', async (ctx, tree: Tree) => void (await TREES[tree](ctx)))
const owner = behavior(import.meta, {
  name: 'owner',
  state: (tree: Tree) => ({ tree }),
  started(ctx) {
    const { tree } = ctx.state
    ctx.go(root(tree), { localName: 'root', kind: tree === 'a job that is a group' ? 'job' : 'service' })
  },
  handlers: {},
})

test.for(Object.keys(TREES) as Tree[])('a leave cuts nothing of %s', tree =>
  staged(async (sim, cluster) => {
    await sim.spawn(owner, tree, { on: node('b') })
    await sim.sleep(500)
    const left = cluster.leave('b')
    expect(await msOf(sim, left)).toBeLessThan(tree === 'a job that is a group' ? 18_000 : 2_000)
    expect([(await left).cut, notes]).toEqual([undefined, tree === 'a job that is a group' ? ['done'] : []])
  }),
)

test.for([0, 1])('an upgrade lets the busy members of a group finish their jobs, on thread %i', on =>
  staged(async sim => {
    const urlOf = (version: number): URL =>
      new URL(`../under-way/versions.ts?copy=team${on}&version=${version}`, import.meta.url)
    const { teamOwner } = (await import(urlOf(1).href)) as typeof Versions
    const [jobs, finished] = [sim.channel<number>({ capacity: 400 }), sim.channel<number[]>({ capacity: 400 })]
    for (let job = 0; job < 400; job++) await jobs.send(job)
    await sim.spawn(teamOwner, { jobs: jobs.receiver, finished: finished.sender }, { on: thread(on) })
    await sim.sleep(100)
    const [{ cut }] = await Promise.all([sim.upgrade(urlOf(2)), sim.sleep(45_000)])
    finished.close()
    const all = await Array.fromAsync(finished)
    expect([cut, notes, all.length, all.at(-1)![1]]).toEqual([undefined, [], 400, 2])
  }),
)

test.for([0, 3, 15_000])('a request to end is not lost if the actor moves %i ms into a leave', ms =>
  staged(async (sim, cluster) => {
    const ref = await sim.spawn(owner, 'a task on another node', { on: node('b') })
    await sim.sleep(500)
    const [{ cut }] = await Promise.all([cluster.leave('b'), sim.sleep(ms).then(() => ref.move(thread(0)))])
    await sim.sleep(500)
    expect([cut, notes]).toEqual([undefined, []])
    expect(sim.waiting().filter(line => line.startsWith('goroutine root'))).toHaveLength(1)
  }),
)

const mirrors = behavior(import.meta, {
  name: 'mirrors',
  state: () => ({}),
  handlers: {
    async load(ctx) {
      const download = (): Promise<unknown> => select({ done: after(HOUR_MS) }, { signal: ctx.signal })
      await (fastestDownload ??= Promise.any([Promise.reject(new Error('offline')), download()]))
    },
  },
  options: { load: { cancellable: true, interleave: true } },
  supervision: { onFault: 'restart' },
})
let fastestDownload: Promise<unknown> | undefined

test('a cancellation that fails a shared Promise.any restarts no actor', () =>
  staged(async sim => {
    const ref = await sim.spawn(mirrors)
    await Promise.allSettled([ref.with({ deadline: 200 }).ask.load(), ref.ask.load()])
    await sim.sleep(200)
    expect(new Set(notes)).toEqual(new Set(['resume']))
  }))

const janitor = behavior(import.meta, {
  name: 'janitor',
  state: () => ({}),
  handlers: {
    begin(ctx, locks: Plan['locks']) {
      const cleanUp = (): Promise<unknown> => mutex(locks, 'files').using(() => notes.push('cleaned up'))
      ctx.signal.addEventListener('abort', () => void cleanUp().catch(() => {}))
      ctx.pipe(pause(HOUR_MS), 'ended')
    },
    ended(_ctx, _result: unknown) {},
  },
})

test('a listener of ctx.signal gets a lock after a move has cut piped work', () =>
  staged(async sim => {
    const ref = await sim.spawn(janitor, undefined, { on: thread(0) })
    await ref.ask.begin(await sim.spawn(lockServer))
    await ref.move(thread(1))
    await sim.sleep(500)
    expect(notes).toContain('cleaned up')
  }))
