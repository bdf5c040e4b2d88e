// A goroutine with a `localName` runs once at a time, follows its actor, and is not repeated when it has completed.
import { setTimeout } from 'node:timers/promises'
import {
  behavior,
  type Context,
  type GoContext,
  goroutine,
  node,
  pool,
  type Ref,
  refusal,
  type Task,
  thread,
} from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { available, sharded, singleton } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { expect, test } from 'vitest'
import { UNRELATED_MODULE } from './columns.ts'
import { namesake } from './namesake.ts'
import type * as Versions from './versions.ts'

// Simulated threads share these variables, so each test can supply the code of the actor and of its goroutines.
type Ctx = Context<{ tasks: Task<unknown, number>[] }>
type Body = (ctx: GoContext<number>, argument?: unknown) => Promise<unknown>
let bodies: Body[] = []
let onStarted: (ctx: Ctx, why: string) => unknown
let onCall: (ctx: Ctx) => unknown
let onStopping: (() => unknown) | undefined
let [starts, running, mostRunning, completed] = [0, 0, 0, 0]
let workNode = ''

const scripted = goroutine(import.meta, 'scripted', (ctx: GoContext<number>, index: number, argument: unknown) =>
  bodies[index]!(ctx, argument),
)
const call = (body: Body, argument?: unknown) =>
  scripted(bodies.includes(body) ? bodies.indexOf(body) : bodies.push(body) - 1, argument)
const parts = {
  state: (): Ctx['state'] => ({ tasks: [] }),
  started: (ctx: Ctx, why: string) => void onStarted(ctx, why),
  handlers: { call: (ctx: Ctx) => onCall(ctx), node: (ctx: Ctx) => sites(ctx)[0]!.name },
  supervision: { max: 5 }, // restarts, unless it is persistent
}
const owner = behavior(import.meta, { name: 'owner', ...parts, stopping: () => void onStopping?.() })
const saved = behavior(import.meta, { name: 'saved', ...parts, checkpoint: 'turn' })
const plain = behavior(import.meta, { name: 'plain', ...parts })
type Owner = Ref<typeof owner>
function inHandler<T>(ref: Pick<Owner, 'ask'>, handler: (ctx: Ctx) => T): Promise<Awaited<T>> {
  onCall = handler
  return ref.ask.call() as Promise<Awaited<T>>
}

const counted =
  (body: Body): Body =>
  async (ctx, argument) => {
    starts++
    mostRunning = Math.max(mostRunning, ++running)
    workNode = sites(ctx)[0]!.name
    return await body(ctx, argument).finally(() => running--)
  }
const poll = counted(async ctx => {
  while (!ctx.signal.aborted) await ctx.sleep(200)
})
const invoice = counted(async (ctx, ms) => {
  await ctx.channel<void>({ capacity: 1 }).send(undefined, { signal: ctx.signal })
  await ctx.sleep(ms as number)
  return ++completed
})
const SERVICE = { localName: 'work', kind: 'service' } as const
const JOB = { localName: 'work', kind: 'job' } as const

interface Stage {
  readonly cluster: SimulatedNodes
  readonly a: Simulation
  /** Faults and warnings. A test takes out those that it expects. */
  readonly reports: string[]
  readonly spawn: (started?: typeof onStarted, of?: typeof owner) => Promise<Owner>
}
function staged(play: (stage: Stage) => Promise<void>, seed = 1): Promise<void> {
  ;[starts, running, mostRunning, completed, bodies] = [0, 0, 0, 0, []]
  onStopping = undefined
  return simulateNodes(seed, async cluster => {
    const [a, reports] = [cluster.system('a'), [] as string[]]
    for (const system of cluster.names.map(name => cluster.system(name))) {
      system.on('fault', ({ error, decision }) => reports.push(`${decision}: ${String(error)}`))
      system.on('log', ({ text }) => reports.push(text))
    }
    const spawn: Stage['spawn'] = (started = () => {}, of = owner) => {
      onStarted = started
      return a.spawn(of, undefined, { on: node('b', 1) })
    }
    await play({ cluster, a, reports, spawn })
    expect(reports).toEqual([])
  })
}

const DISTURBANCES: Record<string, (stage: Stage, ref: Owner) => Promise<unknown>> = {
  async moves(_, ref) {
    for (const to of [node('c'), thread(0), node('b', 1), node('c')]) await ref.move(to)
  },
  'a drain': ({ cluster }) => cluster.system('b').drain(),
  'a leave': ({ cluster }) => cluster.leave('b'),
  'an upgrade': ({ cluster }) => cluster.system('b').upgrade(UNRELATED_MODULE),
}
const once =
  (body: Body, options: typeof SERVICE | typeof JOB = SERVICE): typeof onStarted =>
  (ctx, why) =>
    why === 'spawned' && ctx.go(call(body), options)
const ENDLESS: Record<string, typeof onStarted> = {
  'started begins with changing arguments': ctx => ctx.go(call(poll, ctx.channel()), SERVICE),
  "is stopped with its actor's signal": ctx => {
    const task = ctx.go(call(poll), SERVICE)
    ctx.signal.addEventListener('abort', () => void task.stop())
  },
  'returns when stopping closes its channel': ctx => {
    const quit = ctx.channel()
    onStopping = () => quit.close()
    ctx.go(
      call(
        counted((_, from) => (from as typeof quit).receive()),
        quit,
      ),
      SERVICE,
    )
  },
  'combines its signal only after the abort': once(
    counted(async ctx => {
      do await ctx.sleep(600)
      while (!AbortSignal.any([ctx.signal]).aborted)
    }),
  ),
  'is begun only once': once(poll),
  'a handler begins': ctx => {
    onCall = ctx => void ctx.go(call(poll), SERVICE)
    ;(ctx.self as unknown as Owner).tell.call()
  },
  'a goroutine on another node begins': ctx => {
    const begin: Body = async ctx => void ctx.go(call(poll), SERVICE)
    onCall = ctx => void ctx.go(call(begin), { on: node('a') })
    ;(ctx.self as unknown as Owner).tell.call()
  },
  'runs below a supervised starter': once(async ctx => void ctx.go(call(async ctx => void ctx.go(call(poll))))),
  'runs in a group': once(ctx => ctx.goAll([call(poll)], { on: thread(0) })),
  'waits with its signal': once(counted(ctx => ctx.mailbox.receive({ signal: ctx.signal }))),
  'pauses with a timer of Node.js': once(
    counted(ctx => Promise.race([ctx.sleep(1e9), setTimeout(1e9, 0, { signal: ctx.signal })])),
  ),
  'listens to its signal': once(
    counted(ctx =>
      Promise.race([ctx.sleep(1e9), new Promise<void>(end => ctx.signal.addEventListener('abort', () => end()))]),
    ),
  ),
  'tests a combined signal': once(
    counted(async ctx => {
      for (const signal = AbortSignal.any([ctx.signal]); !signal.aborted;) await ctx.sleep(200)
    }),
  ),
}

test.for(Object.keys(ENDLESS).flatMap(work => Object.keys(DISTURBANCES).map(how => [work, how] as const)))(
  'endless work that %s follows its actor in %s',
  ([work, how]) =>
    staged(async stage => {
      const ref = await stage.spawn(ENDLESS[work])
      await stage.a.sleep(330)
      await DISTURBANCES[how]!(stage, ref)
      await stage.a.sleep(1_000)
      expect([starts > 1, running, mostRunning, workNode]).toEqual([true, 1, 1, await ref.ask.node()])
      await ref.stop({ drain: false })
      expect(running).toBe(0)
    }),
)

test.for(Object.keys(DISTURBANCES))('a job of started completes once, whenever it ends during %s', async how => {
  for (const ms of [0, 100, 101, 102, 103, 104, 106, 108, 112, 120, 150, 900])
    await staged(async stage => {
      const ref = await stage.spawn(ctx => ctx.state.tasks.push(ctx.go(call(invoice, ms), JOB)))
      await stage.a.sleep(100)
      await DISTURBANCES[how]!(stage, ref)
      const tasks = await inHandler(ref, ctx => ctx.state.tasks)
      expect([await Promise.all(tasks.map(({ done }) => done)), starts]).toEqual([tasks.map(() => 1), 1])
    }, ms)
})

test("a persistent actor's job goroutine completes once when its node leaves, without a warning", () =>
  staged(async ({ a, cluster }) => {
    onStarted = ctx => ctx.go(call(invoice, 3_000), JOB)
    const group = await a.spawn(sharded(persistent(plain), { shards: 6 }))
    for (const key of 'pqrs') await group.at(key).ask.node()
    await Promise.all([cluster.leave('b'), cluster.leave('c'), a.sleep(8_000)])
    expect(completed).toBe(4)
  }))

test.for(['a handler', 'produce'])(
  'the log warns if a move duplicates an unnamed goroutine that the started hook starts through %s',
  by =>
    staged(async ({ a, spawn, reports }) => {
      const kept: unknown[] = [] // a stream that is collected stops its producer
      onCall = ctx => void ctx.go(call(poll))
      const ref = await spawn(ctx =>
        by === 'a handler'
          ? (ctx.self as unknown as Owner).tell.call()
          : kept.push(ctx.produce(out => call(poll, out))),
      )
      await a.sleep(100).then(() => ref.move(node('c')))
      await a.sleep(11_000)
      expect(reports.splice(0)).toEqual([expect.stringMatching(/runs twice.*localName/)])
    }),
)

test("a job goroutine that completes although a node's leave has interrupted it is not repeated", () =>
  staged(async ({ a, cluster, spawn, reports }) => {
    onCall = ctx => ctx.go(call(invoice, 2_300)).done
    onStarted = () => {}
    await a.spawn(owner, undefined, { name: 'biller' })
    const bill: Body = async ctx => await (await ctx.lookup(owner, 'biller'))!.ask.call()
    await spawn(ctx => ctx.go(call(bill), JOB), plain)
    await cluster.leave('b', { deadline: 4_000 })
    await a.sleep(5_000)
    expect([completed, reports.splice(0)]).toEqual([1, [expect.stringContaining('was cut')]])
  }))

test("a long-running goroutine starts again if it returned only because a node's leave ended its child goroutine", () =>
  staged(async ({ a, cluster, spawn }) => {
    const starter: Body = ctx => ctx.go(call(poll)).done
    await spawn(ctx => ctx.go(call(starter), SERVICE))
    await cluster.leave('b', { deadline: 4_000 })
    await a.sleep(1_000)
    expect([starts, running]).toEqual([2, 1])
  }))

const STARTERS: Record<string, Body> = {
  'a child that it awaits': ctx => ctx.go(call(invoice, 2_300)).done,
  'a child on another node': ctx => ctx.go(call(invoice, 2_300), { on: node('c') }).done,
  'a grandchild': ctx => ctx.go(call(STARTERS['a child that it awaits']!)).done,
  'a child that it has stopped': async ctx => {
    const child = ctx.go(call(ctx => ctx.shield(() => invoice(ctx, 2_300))))
    await ctx.sleep(10)
    await child.stop()
  },
}
test.for(Object.keys(STARTERS))('a job goroutine completes exactly once when its node leaves, with %s', which =>
  staged(async ({ a, cluster, spawn }) => {
    await spawn(ctx => ctx.go(call(STARTERS[which]!), JOB), plain)
    await cluster.leave('b', { deadline: 6_000 })
    await a.sleep(5_000)
    expect([starts, completed]).toEqual([1, 1])
  }),
)

test.for(['its worker on another node', "its worker's worker", 'a worker that it does not await'])(
  "a service goroutine that returns starts again if %s has ended for a node's leave",
  which =>
    staged(async ({ a, cluster, spawn }) => {
      const near: Body = ctx => ctx.go(call(poll)).done
      const starter: Body = async ctx => {
        if (which.includes('another node')) return await ctx.go(call(poll), { on: node('c') }).done
        if (which.includes("worker's")) return await ctx.go(call(near)).done
        ctx.go(call(poll), { on: node('c') })
        return await ctx.sleep(1_000)
      }
      await spawn(ctx => ctx.go(call(starter), SERVICE), plain)
      await cluster.leave('b', { deadline: 4_000 })
      await a.sleep(1_000)
      expect([starts, running]).toEqual([2, 1])
    }),
)

test('a second call joins the running goroutine, and starts a new one after its end or its stop', () =>
  staged(async ({ spawn, a, reports }) => {
    const ref = await spawn()
    const twice = (ctx: Ctx) => Promise.all([10, 20].map(ms => ctx.go(call(invoice, ms), JOB).done))
    expect([await inHandler(ref, twice), await inHandler(ref, twice)]).toEqual([
      [1, 1],
      [2, 2],
    ])
    expect(reports.splice(0)).toEqual([expect.stringContaining('pass queue: true')])
    await inHandler(ref, ctx =>
      ctx.go(call(counted(ctx => ctx.sleep(1e9).finally((): unknown => ctx.shield(() => ctx.sleep(500))))), SERVICE),
    )
    await a.sleep(10)
    const task = await inHandler(ref, ctx => {
      void ctx.go(call(poll), SERVICE).stop()
      return ctx.go(call(invoice, 10), JOB)
    })
    await ref.move(node('c'))
    expect([await task.done, mostRunning]).toEqual([3, 1])
  }))

test('the mailbox, done and stop of a task serve all runs', () =>
  staged(async ({ spawn, a, cluster }) => {
    const received: unknown[] = []
    const read = counted(async ctx => {
      for (;;)
        received.push(
          await ctx.mailbox.receive({ signal: ctx.signal }).then(({ value }) => ctx.sleep(50).then(() => value)),
        )
    })
    const ref = await spawn()
    const task = await inHandler(ref, ctx => ctx.go(call(read), SERVICE))
    const ended = task.done.catch((error: { code: string }) => error.code)
    for (const n of [1, 2, 3]) await task.mailbox.send(n)
    await cluster.leave('b')
    await inHandler(
      ref,
      ctx =>
        ctx.go(
          call(ctx => ctx.go(call(read), SERVICE).mailbox.send(4)),
          { on: node('a', 0) },
        ).done,
    )
    await a.sleep(1_000)
    await task.stop()
    expect([received, running, await ended]).toEqual([[1, 2, 3, 4], 0, 'stopped'])
    await ref.move(thread(0))
    await a.sleep(1_000)
    expect(running).toBe(0)
  }))

goroutine(import.meta, 'twin', () => Promise.reject(new Error('the wrong goroutine')))

test('a goroutine follows its actor although another module defines one of the same name', () =>
  staged(async ({ spawn }) => {
    const ref = await spawn()
    const announced = await inHandler(ref, ctx => {
      const { sender, receiver } = ctx.channel<string>({ capacity: 2 })
      ctx.go(namesake(sender), SERVICE)
      return receiver
    })
    await announced.receive()
    await ref.move(node('c'))
    expect((await announced.receive({ deadline: 1_000 })).value).toBe('namesake')
  }))

const Declined = refusal('declined')

test('restart repeats a fault with backoff and without a limit, but not a refusal', () =>
  staged(async ({ spawn, reports }) => {
    const times: number[] = []
    const flaky: Body = ctx => Promise.reject(times.push(ctx.now()) < 10 ? new Error('down') : Declined())
    const error = await inHandler(await spawn(), ctx =>
      ctx.go(call(flaky), { ...JOB, restart: true }).done.catch(Declined.is),
    )
    const pauses = times.slice(1).map((time, at) => Math.round((time - times[at]!) / 10) * 10)
    expect([error, pauses]).toEqual([true, [10, 20, 40, 80, 160, 320, 640, 1_000, 1_000]])
    expect(reports.splice(0)).toEqual(pauses.map(() => 'restart: Error: down'))
  }))

test('without the option restart, a failed job goroutine runs again after its actor restarts, but not after a move', () =>
  staged(async ({ spawn, a, reports }) => {
    const ref = await spawn(ctx => ctx.go(call(counted(() => Promise.reject(new Error('down')))), JOB))
    await a.sleep(100).then(() => ref.move(node('c')))
    await a.sleep(100)
    await expect(inHandler(ref, () => Promise.reject(new Error('bug')))).rejects.toThrow('bug')
    await a.sleep(100)
    expect(reports.splice(0)).toEqual(['stop: Error: down', 'restart: Error: bug', 'stop: Error: down'])
  }))

test('a move does not cut a long job, which starts again if its node is lost', () =>
  staged(async ({ spawn, a, cluster, reports }) => {
    const ref = await spawn(
      once(
        counted(ctx => ctx.mailbox.receive()),
        JOB,
      ),
    )
    await ref.move(node('c'))
    await a.sleep(35_000)
    expect([starts, reports]).toEqual([1, []])
    cluster.kill('b')
    await a.sleep(40_000)
    expect([starts, workNode, reports.splice(0).filter(text => text.startsWith('stop'))]).toEqual([2, 'c', []])
  }))

test('a checkpoint brings back endless work after the loss of a thread, but not a completed job', () =>
  staged(async ({ spawn, a, cluster }) => {
    const ref = await spawn(ctx => ctx.go(call(invoice, 100), { ...JOB, localName: 'job' }), saved)
    await inHandler(ref, ctx => void ctx.go(call(counted(ctx => ctx.mailbox.receive())), SERVICE))
    await a.sleep(500)
    cluster
      .system('b')
      .on('threadLost', () => {})
      .loseThread(1)
    await a.sleep(5_000)
    expect([starts, completed]).toEqual([3, 1])
  }))

test('a goroutine whose mailbox is lost with a thread during a move starts again with a new one', async () => {
  for (let seed = 1; seed <= 12; seed++)
    await staged(async ({ spawn, a, cluster, reports }) => {
      const ref = await spawn(
        once(ctx => ctx.mailbox.receive({ signal: ctx.signal })),
        saved,
      )
      await ref.move(node('b', 0))
      await a.sleep(seed - 1)
      cluster
        .system('b')
        .on('threadLost', () => {})
        .loseThread(1)
      await a.sleep(4_000)
      expect([a.waiting().length, reports.splice(0).filter(text => text.startsWith('stop'))]).toEqual([1, []])
    }, seed)
})

test('an actor forgets old outcomes, except for the tasks in its state and the names of started', () =>
  staged(async ({ spawn, a }) => {
    const ref = await spawn(ctx => ctx.go(call(invoice, 1), JOB))
    const nap: Body = (ctx, n) => ctx.sleep(11_000 + (n as number)).then(() => n)
    const numbers = Array.from({ length: 300 }, (_, n) => n)
    const copies = await inHandler(
      ref,
      ctx => (ctx.state.tasks = numbers.map(n => ctx.go(call(nap, n), { ...JOB, localName: `${n}` }))),
    )
    await ref.move(node('c'))
    await a.sleep(12_000).then(() => ref.move(node('a')))
    expect(await inHandler(ref, ctx => Promise.all(ctx.state.tasks.map(({ done }) => done)))).toEqual(numbers)
    await expect(copies[0]!.done).rejects.toThrow('no longer known')
    expect([await copies[299]!.done, starts]).toEqual([299, 1])
  }))

const HOSTS: Record<string, [count: number, (system: Simulation) => Promise<unknown>]> = {
  sharded: [
    4,
    system =>
      system
        .spawn(sharded(owner, { shards: 6, idle: 500 }))
        .then(group => Promise.all(['p', 'q', 'r', 's'].map(key => group.at(key).ask.node()))),
  ],
  persistent: [
    4,
    system =>
      system
        .spawn(sharded(persistent(owner), { shards: 6 }))
        .then(group => Promise.all(['p', 'q', 'r', 's'].map(key => group.at(key).ask.node()))),
  ],
  singleton: [1, system => system.spawn(singleton(owner)).then(ref => ref.ask.node())],
  pool: [2, system => system.spawn(pool(owner, { size: 2 }))],
}
test.for(Object.entries(HOSTS))(
  'each actor of a host keeps one goroutine through two leaves: %s',
  ([, [count, open]]) =>
    staged(async ({ cluster, a }) => {
      onStarted = ctx => [
        ctx.go(call(poll), SERVICE),
        ctx.go(
          call(async () => completed++),
          { ...JOB, localName: 'job' },
        ),
      ]
      await open(cluster.system('b'))
      for (const name of ['b', 'c']) await a.sleep(100).then(() => cluster.leave(name))
      await a.sleep(3_000)
      expect([running, mostRunning, completed, workNode]).toEqual([count, count, count, 'a'])
    }),
)

const tally = behavior(import.meta, {
  name: 'tally',
  state: () => mergeable({ calls: counter() }),
  started: ctx => void ctx.go(call(poll), SERVICE),
  handlers: { add: ctx => ctx.state.calls.add(1) },
})

test('each available key has one goroutine after a leave and a join', () =>
  staged(async ({ a, cluster }) => {
    const tallies = sharded(available(tally, { durable: false, copies: 1 }), { shards: 6 })
    const [group] = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(tallies)))
    for (const key of 'pqrstu') await group!.at(key).ask.add()
    await cluster.leave('b')
    await cluster.join('d')
    await cluster.system('d').spawn(tallies)
    await a.sleep(30_000)
    expect([starts > 6, running]).toEqual([true, 6])
  }))

test('a persistent turn that is rolled back stops the goroutine that it has started, but not one that it has joined', () =>
  staged(async ({ a, reports }) => {
    onStarted = once(poll)
    const key = (await a.spawn(sharded(persistent(owner)))).at('p')
    const refused = inHandler(key, ctx => {
      for (const localName of ['work', 'other']) ctx.go(call(poll), { ...SERVICE, localName })
      throw new Error('bug')
    })
    await expect(refused).rejects.toThrow('bug')
    await a.sleep(1_000)
    expect([running, reports.splice(0)]).toEqual([1, ['resume: Error: bug']])
  }))

test.for([0, 1])('upgrades give an endless goroutine new code without losing a job, on thread %i', on =>
  staged(async ({ a }) => {
    const urlOf = (version: number): URL => new URL(`./versions.ts?copy=named${on}&version=${version}`, import.meta.url)
    const { waitingWorker } = (await import(urlOf(1).href)) as typeof Versions
    const [jobs, finished] = [a.channel<number>({ capacity: 40 }), a.channel<number[]>({ capacity: 40 })]
    const numbers = Array.from({ length: 40 }, (_, n) => n)
    for (const job of numbers) await jobs.send(job)
    await a.spawn(waitingWorker, { jobs: jobs.receiver, finished: finished.sender }, { on: thread(on) })
    for (const version of [2, 3, 4, 5, 6, 7]) await a.sleep(730).then(() => a.upgrade(urlOf(version)))
    await a.sleep(8_000)
    finished.close()
    const all = await Array.fromAsync(finished)
    expect([all.map(([job]) => job), [...new Set(all.map(([, version]) => version))]]).toEqual([
      numbers,
      [1, 2, 3, 4, 5, 6, 7],
    ])
  }),
)

test('a replaced thread ends although the task of an earlier started still waits there', () =>
  staged(async ({ a, cluster, spawn }) => {
    const ends: unknown[] = []
    await spawn(ctx => ctx.go(call(poll), SERVICE).done.catch((error: unknown) => ends.push(error)))
    const startedAt = a.now()
    for (let upgrades = 0; upgrades < 6; upgrades++)
      await cluster
        .system('b')
        .upgrade(UNRELATED_MODULE)
        .then(() => a.sleep(500))
    // An upgrade waits for 5 s if too many old threads are left.
    expect([a.now() - startedAt < 5_000, running, ends]).toEqual([true, 1, []])
  }))

test('an upgrade of other code aborts the signal of a goroutine of the program, and stops none that has no use for it', () =>
  staged(async ({ a }) => {
    const poller = a.go(call(poll), { on: thread(1) })
    a.go(call(counted(ctx => ctx.sleep(1e9))), { on: thread(1) })
    await a.sleep(100)
    await a.upgrade(UNRELATED_MODULE)
    await a.sleep(10_000)
    expect(running).toBe(1)
    await poller.done
  }))

test('a list of waits shows the name', () =>
  staged(async ({ a, spawn }) => {
    await spawn(once(poll))
    await a.sleep(10)
    expect(a.waiting()).toEqual([expect.stringContaining("'work'")])
  }))

test('go refuses a localName without an actor or with a place, and restart without a localName', () =>
  staged(async ({ a, spawn }) => {
    expect(() => a.go(call(poll), SERVICE)).toThrow('belongs to an actor')
    await inHandler(await spawn(), ctx => {
      expect(() => ctx.go(call(poll), { ...SERVICE, on: thread(1) } as never)).toThrow("there is no option 'on'")
      expect(() => ctx.go(call(poll), { restart: true } as never)).toThrow('localName')
    })
  }))
