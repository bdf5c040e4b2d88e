// A service of `started` follows its actor. Each run finishes its job before the next one starts, or is reported.
import {
  behavior,
  type Channel,
  goroutine,
  node,
  type Place,
  pool,
  type Receiver,
  type Ref,
  type Task,
  thread,
} from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type LockServer, lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { ring, sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { UNRELATED_MODULE } from './columns.ts'
import type * as Versions from './versions.ts'

const JOBS = 60
const JOB_MS = 200
const SERVICE = { localName: 'work', kind: 'service' } as const
let [starts, running, mostRunning] = [0, 0, 0]
let done: number[] = []
let results: unknown[] = []
let task: Task<unknown>

type Style = 'heeds its signal' | 'ignores its signal'
interface Plan {
  readonly style: Style
  readonly jobs: Channel<number>
  readonly locks: Ref<LockServer>
  readonly kind?: 'job'
  readonly workers?: number
  /** Starts the workers with `goAll`, on these places. */
  readonly groupOn?: readonly Place[]
  readonly pipesResult?: boolean
  readonly extra?: unknown
}

const work = goroutine(import.meta, 'work', async (ctx, jobs: Receiver<number>, { style, locks }: Plan) => {
  starts++
  mostRunning = Math.max(mostRunning, ++running)
  try {
    for (;;) {
      const job = await jobs.receive(style === 'ignores its signal' ? {} : { signal: ctx.signal })
      if (job.done) return 'all done'
      await ctx.sleep(JOB_MS / 2)
      await mutex(locks, `job ${job.value}`).using(() => ctx.sleep(JOB_MS / 2))
      done.push(job.value)
    }
  } finally {
    running--
  }
})
const crew = goroutine(import.meta, 'crew', async (ctx, plan: Plan) => {
  const members = plan.groupOn!.map(() => work(plan.jobs.receiver, plan))
  await ctx.goAll(members, { signal: ctx.signal, on: plan.groupOn! })
})
const worker = behavior(import.meta, {
  name: 'worker',
  state: (plan: Plan) => plan,
  started(ctx) {
    if (ctx.state.groupOn) return void ctx.go(crew(ctx.state), SERVICE)
    for (let count = ctx.state.workers ?? 1; count > 0; count--)
      task = ctx.go(work(ctx.state.jobs.receiver, ctx.state), {
        localName: `work ${count}`,
        kind: ctx.state.kind ?? 'service',
      })
    if (ctx.state.pipesResult) ctx.pipe(task.done, 'ended')
  },
  handlers: { ended: (_ctx, result: unknown) => void results.push(result) },
})
const quitter = goroutine(import.meta, 'quitter', async (ctx, quit: Receiver<void>) => {
  running++
  await quit.receive()
  await ctx.sleep(500)
  running--
})
const dismissing = behavior(import.meta, {
  name: 'dismissing',
  state: (quit: Channel<void>) => ({ quit }),
  started: ctx => void ctx.go(quitter(ctx.state.quit.receiver), SERVICE),
  stopping: ctx => ctx.state.quit.send(),
  handlers: {},
})
const counting = goroutine(import.meta, 'counting', async (ctx, _key: string) => {
  running++
  while (!ctx.signal.aborted) {
    starts++
    await ctx.sleep(JOB_MS)
    done.push(0)
  }
  running--
})
const keyed = behavior(import.meta, {
  name: 'keyed worker',
  state: () => ({}),
  started: ctx => void ctx.go(counting(ctx.key!), SERVICE),
  handlers: { wake() {} },
})

interface Stage {
  readonly cluster: SimulatedNodes
  readonly a: Simulation
  readonly reports: string[]
}
function staged(seed: number, play: (stage: Stage) => Promise<void>): Promise<void> {
  ;[starts, running, mostRunning, done, results] = [0, 0, 0, [], []]
  return simulateNodes(seed, cluster => {
    const reports: string[] = []
    for (const system of cluster.names.map(name => cluster.system(name))) {
      system.on('fault', ({ error }) => reports.push(String(error)))
      system.on('log', ({ text }) => reports.push(text))
    }
    return play({ cluster, a: cluster.system('a'), reports })
  })
}
async function spawnWorker(
  { a }: Stage,
  plan: Omit<Plan, 'jobs' | 'locks'>,
  count = JOBS,
): Promise<Ref<typeof worker>> {
  const jobs = a.channel<number>({ capacity: count })
  for (let job = 0; job < count; job++) await jobs.send(job)
  jobs.close()
  return await a.spawn(worker, { ...plan, jobs, locks: await a.spawn(lockServer) }, { on: node('b') })
}
const allJobs = Array.from({ length: JOBS }, (_, job) => job)

const DISTURBANCES: Record<string, [starts: number, (stage: Stage, ref: Ref<typeof worker>) => Promise<unknown>]> = {
  moves: [
    6,
    async ({ a }, ref) => {
      for (const to of [node('c'), thread(0), thread(1), node('b'), node('c')])
        await a.sleep(330).then(() => ref.move(to))
    },
  ],
  'a drain': [2, ({ cluster }) => cluster.system('b').drain()],
  'a leave': [2, ({ cluster }) => cluster.leave('b')],
  'a leave after a move': [2, ({ cluster }, ref) => ref.move(node('c')).then(() => cluster.leave('b'))],
  'two leaves': [
    3,
    async ({ cluster, a }, ref) => {
      await ref.move(node('c'))
      await cluster.leave('b')
      await a.sleep(330)
      await cluster.leave('c')
    },
  ],
  'an upgrade of other code': [2, ({ cluster }) => cluster.system('b').upgrade(UNRELATED_MODULE)],
}

test.for(Object.entries(DISTURBANCES).flatMap(entry => [1, 3].map(workers => [workers, ...entry] as const)))(
  '%i service goroutines that obey their signal lose no job in %s',
  async ([workers, , [expectedStarts, disturb]]) => {
    for (const seed of [1, 2, 3])
      await staged(seed, async stage => {
        const ref = await spawnWorker(stage, { style: 'heeds its signal', workers })
        await stage.a.sleep(330)
        await disturb(stage, ref)
        await stage.a.sleep(JOBS * JOB_MS + 3_000)
        expect(done.toSorted((x, y) => x - y)).toEqual(allJobs)
        expect([starts, mostRunning, stage.reports]).toEqual([expectedStarts * workers, workers, []])
      })
  },
)

const lender = behavior(import.meta, {
  name: 'lender',
  state: () => ({}),
  handlers: {
    async lend(ctx, to: Channel<unknown>) {
      const reply = ctx.later<void>()
      await to.send(reply)
      return reply
    },
  },
})
const OWN_VALUES: Record<string, (system: Simulation) => unknown> = {
  'a group': system => system.spawn(sharded(lender)),
  'a key': async system => (await system.spawn(sharded(lender))).at('ann'),
  'a pool': system => system.spawn(pool(lender, { size: 1 })),
  'a replicated actor': system => system.spawn(replicated(lockServer, { durable: false })),
  'a ring': () => ring(['a', 'b']),
  'a mutex': async system => mutex(await system.spawn(lockServer), 'door'),
  'a task': system => system.go(goroutineThatWaits(system.channel<void>())),
  async 'a deferred reply'(system) {
    const replies = system.channel<unknown>()
    const ref = await system.spawn(lender)
    ref
      .with({ deadline: Infinity })
      .ask.lend(replies)
      .catch(() => {}) // nobody answers it
    return (await replies.receive()).value
  },
}
const goroutineThatWaits = goroutine(import.meta, 'waits', (_, quit: Receiver<void>) => quit.receive())

test.for(Object.entries(OWN_VALUES))(
  'a service goroutine with %s among its arguments moves with its actor',
  ([, create]) =>
    staged(1, async stage => {
      const ref = await spawnWorker(stage, { style: 'heeds its signal', extra: await create(stage.a) })
      await DISTURBANCES['moves']![1](stage, ref)
      await stage.a.sleep(2 * JOB_MS)
      expect([starts, running, stage.reports]).toEqual([6, 1, []])
    }),
)

test.for(Object.entries(DISTURBANCES))(
  'the members of a group with its signal lose no job in %s',
  async ([, [expectedStarts, disturb]]) => {
    for (const seed of [1, 2, 3])
      await staged(seed, async stage => {
        const groupOn = [thread(0), thread(1), node('a')]
        const ref = await spawnWorker(stage, { style: 'heeds its signal', groupOn })
        await stage.a.sleep(330)
        await disturb(stage, ref)
        await stage.a.sleep(JOBS * JOB_MS + 3_000)
        expect(done.toSorted((x, y) => x - y)).toEqual(allJobs)
        expect([starts, mostRunning, stage.reports]).toEqual([expectedStarts * 3, 3, []])
      })
  },
)

test("a node's leave logs a warning about a long-running goroutine that ignores its abort signal", () =>
  staged(1, async stage => {
    const ref = await spawnWorker(stage, { style: 'ignores its signal' })
    await stage.a.sleep(330)
    const { cut } = await stage.cluster.leave('b', { deadline: 4_000 })
    await stage.a.sleep(JOBS * JOB_MS + 3_000)
    expect(cut).toEqual([{ actor: ref.id, work: 'goroutine' }])
    expect(stage.reports).toEqual([expect.stringContaining("a goroutine of 'worker' did not end in time")])
    expect([starts, mostRunning, done.at(-1)]).toEqual([2, 1, JOBS - 1])
  }))

test("a goroutine of kind 'job' runs once while its actor moves, and the actor gets its result on each node", () =>
  staged(1, async stage => {
    const extra = [new Map([[1, new Date(0)]]), new Uint8Array(3), 'x'.repeat(5_000)]
    const ref = await spawnWorker(stage, { style: 'ignores its signal', kind: 'job', pipesResult: true, extra })
    for (const name of ['c', 'a']) await ref.move(node(name))
    await stage.a.sleep(JOBS * JOB_MS + 3_000)
    expect([starts, results, stage.reports]).toEqual([1, ['all done', 'all done', 'all done'], []])
  }))

test("after a move, stopping the new task or the actor also ends the goroutine's earlier run", async () => {
  for (const stopped of ['task', 'actor'])
    await staged(1, async stage => {
      const ref = await spawnWorker(stage, { style: 'ignores its signal' })
      await ref.move(node('c'))
      await stage.a.sleep(100)
      await (stopped === 'task' ? task : ref).stop()
      await stage.a.sleep(1_000)
      expect([starts, running, stage.reports]).toEqual([1, 0, []])
    })
})

test('a long-running goroutine that the stopping hook ends before a move starts again on the new node', () =>
  staged(1, async ({ a, reports }) => {
    const ref = await a.spawn(dismissing, a.channel<void>({ capacity: 1 }), { on: node('b') })
    await ref.move(node('c'))
    await a.sleep(11_000)
    expect([running, reports]).toEqual([1, []])
  }))

test.for([keyed, persistent(keyed)])('the goroutines of keys finish their jobs in a leave: %#', inner =>
  staged(1, async ({ cluster, a, reports }) => {
    const group = await a.spawn(sharded(inner, { shards: 6 }))
    for (const key of 'pqrstu') await group.at(key).ask.wake()
    const startedAt = a.now()
    await cluster.leave('b')
    expect(a.now() - startedAt).toBeLessThan(3_000)
    await a.sleep(1_000)
    expect([running, starts - done.length, reports]).toEqual([6, 6, []])
  }),
)

test.for([1, 2])('an upgrade of its own code lets a goroutine finish its job, and starts the new code, seed %i', seed =>
  staged(seed, async ({ a, reports }) => {
    const urlOf = (version: number): URL =>
      new URL(`./versions.ts?copy=jobs${seed}&version=${version}`, import.meta.url)
    const { jobWorker } = (await import(urlOf(1).href)) as typeof Versions
    const [jobs, finished] = [a.channel<number>({ capacity: JOBS }), a.channel<number[]>({ capacity: JOBS })]
    for (const job of allJobs) await jobs.send(job)
    const ref = await a.spawn(jobWorker, { jobs: jobs.receiver, finished: finished.sender }, { on: thread(1) })
    await a.sleep(330)
    if (seed > 1) await ref.move(thread(0))
    for (const version of [2, 3]) {
      expect((await a.upgrade(urlOf(version))).cut).toBeUndefined()
      await a.sleep(1_030)
    }
    await a.sleep(JOBS * JOB_MS)
    finished.close()
    const all = await Array.fromAsync(finished)
    const versions = all.map(([, version]) => version!)
    expect([all.map(([job]) => job), reports]).toEqual([allJobs, []])
    expect([new Set(versions), versions]).toEqual([new Set([1, 2, 3]), versions.toSorted((x, y) => x - y)])
  }),
)

test('an actor that arrives during a close has no fault, although its goroutine cannot start', async () => {
  for (let delay = 0; delay < 30; delay++)
    await staged(delay, async stage => {
      const ref = await spawnWorker(stage, { style: 'heeds its signal' })
      const moved = ref.move(node('c')).catch(() => {})
      await stage.a.sleep(delay / 2)
      await Promise.all([moved, ...stage.cluster.names.map(name => stage.cluster.system(name).close())])
      expect(stage.reports.filter(text => text.includes('go: the system is closed'))).toEqual([])
    })
})

const napping = goroutine(import.meta, 'napping', ctx => ctx.sleep(1e9))
const grouping = behavior(import.meta, {
  name: 'grouping',
  state: () => ({}),
  handlers: {
    piped: (ctx, on?: string) => ctx.pipe(ctx.goAll([napping(), napping()], on ? { on: node(on) } : {}), 'ended'),
    awaited: (ctx, on?: string) => ctx.goAll([napping(), napping()], on ? { on: node(on) } : {}),
    ended() {},
  },
})
const GROUP_CUTS: Record<string, [on: string | undefined, disturb: (stage: Stage) => Promise<{ cut?: unknown }>]> = {
  'the leave of its actor': [undefined, ({ cluster }) => cluster.leave('b', { deadline: 4_000 })],
  'the leave of its actor, while it runs elsewhere': ['c', ({ cluster }) => cluster.leave('b', { deadline: 4_000 })],
  'the leave of its goroutines': ['c', ({ cluster }) => cluster.leave('c', { deadline: 4_000 })],
}
test.for(
  Object.entries(GROUP_CUTS).flatMap(entry => (['piped', 'awaited'] as const).map(how => [how, ...entry] as const)),
)('the cut of a goAll that is %s names a goroutine of its actor: %s', ([how, , [on, disturb]]) =>
  staged(1, async stage => {
    const ref = await stage.a.spawn(grouping, undefined, { on: node('b') })
    ref.tell[how](on)
    await stage.a.sleep(100)
    const { cut } = (await disturb(stage)) as { cut: { actor: string; work: string }[] }
    await stage.a.sleep(1_000)
    expect(cut).toContainEqual({ actor: ref.id, work: 'goroutine' })
    expect(cut.filter(({ actor, work }) => actor !== ref.id || work === 'channel wait')).toEqual([])
    expect(stage.reports).toContainEqual(expect.stringContaining("a goroutine of 'grouping'"))
  }),
)
