// A close, a leave, a signal and a stop handle the messages that were sent before them, wherever those wait.
import {
  after,
  behavior,
  type Context,
  CloseIncomplete,
  goroutine,
  node,
  pool,
  type Ref,
  select,
  thread,
} from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { simulate, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { replicated } from '@troupe/paxos'
import { available, sharded } from '@troupe/ring'
import { counter, mergeable } from '@troupe/ring/mergeable'
import { beforeEach, describe, expect, test } from 'vitest'

/** What the actors have handled, in order. */
let done: number[] = []
beforeEach(() => void (done = []))

const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n)
const sorted = (): number[] => done.toSorted((a, b) => a - b)
const pause = (ms: number): Promise<unknown> => select({ late: after(ms) })
function warningsOf(sim: Simulation): string[] {
  const texts: string[] = []
  sim.on('log', ({ text }) => texts.push(text))
  return texts
}

export const job = goroutine(import.meta, 'job', async (ctx, n: number) => {
  await select({ late: after(100) }, { signal: ctx.signal })
  done.push(n)
})

export const endless = goroutine(import.meta, 'endless', async ctx => {
  for (;;) await ctx.sleep(20)
})

interface Peer {
  tell: { bounce(back: Peer, left: number): void }
}
export const worker = behavior(import.meta, {
  name: 'worker',
  state: () => ({}),
  handlers: {
    work: (_ctx, n: number, ms = 100): Promise<void> => pause(ms).then(() => void done.push(n)),
    async bounce(ctx, back: Peer, left: number): Promise<void> {
      await pause(10)
      done.push(left)
      if (left > 0) back.tell.bounce(ctx.self, left - 1)
    },
    pipe: (ctx, n: number, ms: number): void => ctx.pipe(pause(ms), 'piped', n),
    async quit(ctx, n: number): Promise<void> {
      await pause(5)
      done.push(n)
      ctx.stop()
    },
    queue: (ctx, n: number): void => void ctx.go(job(n), { localName: 'job', kind: 'job', queue: true }),
    serve: (ctx): void => void ctx.go(endless(), { localName: 'endless', kind: 'service' }),
    piped: (_ctx, n: number): void => void done.push(n),
  },
})
type Worker = Ref<typeof worker>
export const copied = behavior(import.meta, {
  name: 'copied',
  state: () => mergeable({ unused: counter() }),
  stopping: () => pause(100),
  handlers: {
    work: (_ctx, n: number, ms = 100): Promise<void> => pause(ms).then(() => void done.push(n)),
    quit: (ctx, n: number): Promise<void> => pause(5).then(() => (done.push(n), ctx.stop())),
  },
})

export const hesitant = behavior(import.meta, {
  name: 'hesitant',
  state: () => ({}),
  handlers: {
    work: (_ctx, n: number): void => void done.push(n),
    quit: ctx => (ctx.stop(), pause(1_000)),
  },
})

export const lingering = behavior(import.meta, {
  name: 'lingering',
  state: () => ({}),
  stopping: () => pause(100),
  handlers: {
    work: (_ctx, n: number, ms = 100): Promise<void> => pause(ms).then(() => void done.push(n)),
    quit(ctx, n: number): void {
      done.push(n)
      ctx.stop()
    },
  },
})

export const front = behavior(import.meta, {
  name: 'front',
  state: () => ({ child: undefined as Worker | undefined }),
  handlers: {
    hire(ctx, on: Parameters<Context['moveTo']>[0]): void {
      ctx.state.child = ctx.spawn(worker, undefined, { on })
    },
    work: (ctx, n: number): void => ctx.state.child!.tell.work(n),
    quit: ctx => ctx.stop(),
    bounce: (ctx, _back: Peer, left: number): void => ctx.state.child!.tell.bounce(ctx.self, left),
  },
})
export const tally = behavior(import.meta, {
  name: 'tally',
  state: () => ({}),
  handlers: { work: (_ctx, n: number): void => void (done.includes(n) || done.push(n)) },
})

export const heir = behavior(import.meta, {
  name: 'heir',
  state: () => ({}),
  handlers: {
    follow: (ctx, ref: Worker): void => ctx.watch(ref, 'ended'),
    ended: (ctx): Promise<void> => ctx.spawn(worker, undefined, { name: 'chief' }).ask.work(1),
  },
})

type Send = (n: number) => void
const keysOf =
  (group: { at(key: string): Worker }): Send =>
  n =>
    group.at(`key ${n % 2}`).tell.work(n)
const sendTo =
  (ref: { tell: { work(n: number): void } }): Send =>
  n =>
    ref.tell.work(n)
async function withChild(sim: Simulation, on = thread(2)): Promise<Ref<typeof front>> {
  const ref = await sim.spawn(front, undefined, { on: thread(1) })
  await ref.ask.hire(on)
  return ref
}

/** Each backlog takes longer than caused messages get. */
const RECEIVERS: Record<string, (sim: Simulation) => Promise<Send>> = {
  'an actor of the main thread': async sim => sendTo(await sim.spawn(worker, undefined, { on: thread(0) })),
  'an actor of another thread': async sim => sendTo(await sim.spawn(worker, undefined, { on: thread(1) })),
  'an actor that is moving': async sim => {
    const ref = await sim.spawn(worker, undefined, { on: thread(1) })
    return n => void (ref.tell.work(n), n === 5 && sim.sleep(300).then(() => ref.move(thread(2))))
  },
  'the members of a pool': async sim => sendTo(await sim.spawn(pool(worker, { size: 2 }))),
  'sleeping keys': async sim => keysOf(await sim.spawn(sharded(worker))),
  'sleeping persistent keys': async sim => keysOf(await sim.spawn(sharded(persistent(worker)))),
  'a queue of jobs': async sim => {
    const ref = await sim.spawn(worker)
    return n => ref.tell.queue(n)
  },
  'a replicated actor': async sim => sendTo(await sim.spawn(replicated(tally, { replicas: 1, durable: false }))),
}
const ENDS: Record<string, (sim: Simulation) => Promise<unknown>> = {
  close: sim => sim.close(),
  leave: sim => sim.leave(),
  SIGTERM: async sim => expect(await sim.sigterm()).toBe(0),
}

describe.each(Object.keys(ENDS))('%s', end => {
  test.each(Object.keys(RECEIVERS))('the shutdown first handles the queued messages of %s', async receiver => {
    const run = async (sim: Simulation): Promise<void> => {
      const warnings = warningsOf(sim)
      await sim.leaveOnSignal()
      upTo(140).forEach(await RECEIVERS[receiver]!(sim))
      await ENDS[end]!(sim)
      expect([sorted(), warnings]).toEqual([upTo(140), []])
      done = []
    }
    await simulate(1, run)
    await simulateNodes(2, cluster => run(cluster.system('a')), { nodes: 1, threads: 2 })
  })

  test('the shutdown waits for a chain of messages across threads, and for a pending ctx.pipe', () =>
    simulate(3, async sim => {
      await sim.leaveOnSignal()
      const [a, b] = await Promise.all([1, 2].map(at => sim.spawn(worker, undefined, { on: thread(at) })))
      a!.tell.bounce(b!, 99)
      b!.tell.pipe(100, 2_000)
      await ENDS[end]!(sim)
      expect(sorted()).toEqual(upTo(101))
    }))

  test('the shutdown ends an endless chain of messages after 5 s without an error, and logs what it drops', () =>
    simulate(4, async sim => {
      const warnings = warningsOf(sim)
      await sim.leaveOnSignal()
      const [a, b] = await Promise.all([1, 2].map(at => sim.spawn(worker, undefined, { on: thread(at) })))
      a!.tell.bounce(b!, Infinity)
      for (const n of upTo(3)) b!.tell.pipe(n, 60_000)
      const begun = sim.now()
      await ENDS[end]!(sim)
      expect(sim.now() - begun).toBeGreaterThan(5_000)
      expect(sim.now() - begun).toBeLessThan(6_000)
      expect(warnings).toEqual([expect.stringContaining('3 pending pipes (3 for worker.piped)')])
      expect(warnings[0]).toContain('1 message (1 for worker.bounce)')
    }))
})

describe('a tell that is being handled at shutdown', () => {
  test.each([
    [11_000, 0, [0]],
    [25_000, 1, []],
  ])('after SIGTERM, a handler that takes %i ms makes the process exit with code %i', (ms, code, handled) =>
    simulate(22, async sim => {
      warningsOf(sim)
      await sim.leaveOnSignal()
      ;(await sim.spawn(sharded(persistent(worker)))).at('a').tell.work(0, ms)
      await sim.sleep(1_000)
      expect([await sim.sigterm(), done]).toEqual([code, handled])
    }),
  )
  test('may run for half of the deadline that close() is given', () =>
    simulate(23, async sim => {
      ;(await sim.spawn(worker)).tell.work(0, 25_000)
      await sim.sleep(100)
      await sim.close({ deadline: 60_000 })
      expect(done).toEqual([0])
    }))
})

describe.each(['in memory', 'persistent'])('the backlog of a sharded key that is %s', kind => {
  const keyOf = async (sim: Simulation): Promise<Ref<typeof lingering>> =>
    (await sim.spawn(kind === 'persistent' ? sharded(persistent(lingering)) : sharded(lingering))).at('a')

  test.each([20, 1])('is handled in a close, though the actor stops itself every %i messages', every =>
    simulate(24, async sim => {
      const key = await keyOf(sim)
      for (const n of upTo(140)) key.tell[n % every === 0 ? 'quit' : 'work'](n)
      await sim.close()
      expect(done).toEqual(upTo(140))
    }),
  )
  test('is handled in a close that follows its stop', () =>
    simulate(25, async sim => {
      const key = await keyOf(sim)
      upTo(140).forEach(sendTo(key))
      await Promise.all([key.stop(), sim.close()])
      expect(done).toEqual(upTo(140))
    }))
})

describe('a message from before a close that stays unhandled', () => {
  test('makes close reject with the true count, once its deadline has passed', () =>
    simulate(5, async sim => {
      const warnings = warningsOf(sim)
      upTo(100).forEach(sendTo(await sim.spawn(worker)))
      const error = (await sim.close({ deadline: 2_000 }).catch((thrown: unknown) => thrown)) as CloseIncomplete
      expect(error).toBeInstanceOf(CloseIncomplete)
      expect(error.actors).toMatchObject([{ behavior: 'worker', why: 'unhandled' }])
      expect(error.message).toContain(`${100 - done.length} earlier messages were not handled`)
      expect(warnings).toEqual([expect.stringContaining(`${100 - done.length} for worker.work`)])
    }))
  test('makes close reject after 10 s without progress', () =>
    simulate(6, async sim => {
      warningsOf(sim)
      const ref = await sim.spawn(worker)
      for (const [n, ms] of [8_000, 8_000, 25_000, 1].entries()) ref.tell.work(n, ms)
      await expect(sim.close()).rejects.toThrow('1 earlier message was not handled')
      expect(done).toEqual([0, 1])
    }))
  test('makes SIGTERM exit with 1', () =>
    simulate(7, async sim => {
      warningsOf(sim)
      await sim.leaveOnSignal({ deadline: 3_000 })
      upTo(100).forEach(sendTo(await sim.spawn(worker)))
      expect(await sim.sigterm()).toBe(1)
    }))
  test.each([
    [{ drain: false }, 0],
    [{ deadline: 0 }, 1],
  ])('does not make close(%o) reject', (options, lines) =>
    simulate(8, async sim => {
      const warnings = warningsOf(sim)
      upTo(100).forEach(sendTo(await sim.spawn(worker)))
      await sim.close(options)
      expect(done.length).toBeLessThan(2)
      expect(warnings).toHaveLength(lines)
    }),
  )
})

test('closing an idle system takes almost no time', () =>
  simulate(
    9,
    async sim => {
      await (await sim.spawn(sharded(worker))).at('a').ask.work(0)
      const begun = sim.now()
      await sim.close()
      expect(sim.now() - begun).toBeLessThan(10)
    },
    { latency: 0.05 },
  ))

test('close() waits only a second for a long-running goroutine that ignores its abort signal', () =>
  simulate(20, async sim => {
    warningsOf(sim)
    await (await sim.spawn(worker)).ask.serve()
    const begun = sim.now()
    await sim.close()
    expect(sim.now() - begun).toBeLessThan(1_500)
  }))

test.each([
  ['sender', 'a'],
  ['receiver', 'b'],
])('closing the node of the %s loses no message that is in transit between the nodes', async (_, closing) => {
  for (const seed of upTo(3)) {
    done = []
    await simulateNodes(
      seed,
      async cluster => {
        upTo(80).forEach(sendTo(await cluster.system('a').spawn(worker, undefined, { on: node('b') })))
        await cluster.system(closing).close()
        if (closing === 'a') await cluster.system('b').sleep(9_000)
        expect(done).toEqual(upTo(80))
      },
      { nodes: 2 },
    )
  }
})

describe('ref.stop()', () => {
  test.each([1, 2])("handles the backlog of the actor's child on thread %i", at =>
    simulate(10, async sim => {
      const ref = await withChild(sim, thread(at))
      upTo(140).forEach(sendTo(ref))
      await ref.stop()
      expect(done).toEqual(upTo(140))
    }),
  )
  test('lets a parent and its child on another node finish their exchange', () =>
    simulateNodes(11, async cluster => {
      const ref = await withChild(cluster.system('a'), node('b') as never)
      ref.tell.bounce(ref, 49)
      await ref.stop()
      expect(sorted()).toEqual(upTo(50))
    }))
  test("handles a key's whole backlog, even if that takes longer than an ask's deadline", () =>
    simulate(12, async sim => {
      const key = (await sim.spawn(sharded(persistent(worker)))).at('a')
      upTo(140).forEach(sendTo(key))
      await key.stop()
      expect(done).toEqual(upTo(140))
    }))
  test('handles the backlog behind a turn that times out, and restarts its actor', () =>
    simulate(26, async sim => {
      const handlers = { work: (_ctx: Context, n: number, ms = 100) => pause(ms).then(() => void done.push(n)) }
      const parts = { name: 'fragile', state: () => ({}), handlers }
      const ref = await sim.spawn(
        behavior(import.meta, { ...parts, supervision: { backoff: { first: 500, longest: 500 } } }),
      )
      sim.on('fault', () => {})
      ref.tell.work(-1, 60_000)
      upTo(80).forEach(sendTo(ref))
      await sim.sleep(5)
      await ref.stop()
      expect(done).toEqual(upTo(80))
    }))
  test('handles the messages sent before it, and fails a later ask with the code stopped', () =>
    simulate(13, async sim => {
      warningsOf(sim)
      const ref = await sim.spawn(worker)
      ref.tell.work(0)
      const stopped = ref.stop()
      await expect(ref.ask.work(1)).rejects.toMatchObject({ code: 'stopped' })
      await stopped
      expect(done).toEqual([0])
    }))
  test('ends an actor that tells itself for ever after 5 s, and logs what it drops', () =>
    simulate(14, async sim => {
      const warnings = warningsOf(sim)
      const ref = await sim.spawn(worker, undefined, { on: thread(0) })
      ref.tell.bounce(ref, Infinity)
      const begun = sim.now()
      await ref.stop()
      expect(Math.round((sim.now() - begun) / 1_000)).toBe(5)
      await sim.sleep(1)
      expect(warnings).toEqual([expect.stringContaining('a stop has dropped 1 message (1 for worker.bounce)')])
    }))
  test('with drain: false drops the backlog of the whole tree', () =>
    simulate(15, async sim => {
      const ref = await withChild(sim)
      upTo(100).forEach(sendTo(ref))
      await ref.stop({ drain: false })
      expect(done.length).toBeLessThan(3)
    }))
})

describe('ctx.stop()', () => {
  const HOSTS: Record<string, (sim: Simulation) => Promise<Worker>> = {
    'a key': async sim => (await sim.spawn(sharded(worker))).at('a'),
    'a persistent key': async sim => (await sim.spawn(sharded(persistent(worker)))).at('a'),
    'an available key': async sim =>
      (await sim.spawn(sharded(available(copied, { durable: false })))).at('a') as unknown as Worker,
    "a pool's member": sim => sim.spawn(pool(worker, { size: 1 })),
  }
  const KEYS = Object.keys(HOSTS).filter(host => host.endsWith('key'))
  function tellBacklog(ref: Worker, numbers: number[]): void {
    for (const n of numbers) {
      if (n % 7 === 0) ref.tell.quit(n)
      else ref.tell.work(n, 5)
    }
  }
  test.each(KEYS)('of %s during a ref.stop() loses no message, and ref.stop() awaits earlier ones', host =>
    simulate(22, async sim => {
      const ref = await HOSTS[host]!(sim)
      tellBacklog(ref, upTo(40))
      const stopped = ref.stop()
      tellBacklog(ref, upTo(59).slice(40))
      await stopped
      expect(done.slice(0, 40)).toEqual(upTo(40))
      await ref.ask.work(59)
      expect(done).toEqual(upTo(60))
    }),
  )
  test('before a stop() that comes in the same turn loses no message', () =>
    simulate(24, async sim => {
      const key = (await sim.spawn(sharded(hesitant))).at('a')
      key.tell.quit()
      for (const n of upTo(5)) key.tell.work(n)
      await sim.sleep(500)
      await key.stop()
      expect(done).toEqual(upTo(5))
    }))
  test.each(KEYS)('of %s during a close loses no message', host =>
    simulate(23, async sim => {
      const ref = await HOSTS[host]!(sim)
      for (const n of upTo(40)) {
        if (n % 7 === 0) ref.tell.quit(n)
        else ref.tell.work(n, 300)
      }
      await sim.close()
      expect(done).toEqual(upTo(40))
    }),
  )
  test.each(Object.keys(HOSTS))('of %s leaves the waiting and later messages to the next actor, in order', host =>
    simulate(16, async sim => {
      const ref = await HOSTS[host]!(sim)
      for (const n of upTo(59)) {
        if (n % 7 === 0) ref.tell.quit(n)
        else ref.tell.work(n, 5)
        if (n > 20) await sim.sleep(sim.random() * 12)
      }
      await ref.ask.work(59)
      expect(done).toEqual(upTo(60))
    }),
  )
  test('in the started hook of a persistent key fails the ask that has woken it', () =>
    simulate(21, async sim => {
      const parts = { name: 'unwilling', state: () => ({}), handlers: { get: () => 1 } }
      const unwilling = behavior(import.meta, { ...parts, started: ctx => ctx.stop() })
      const key = (await sim.spawn(sharded(persistent(unwilling)))).at('a')
      await expect(key.ask.get()).rejects.toMatchObject({ code: 'stopped' })
    }))
  test("lets the actor's children handle their messages", () =>
    simulate(17, async sim => {
      const ref = await withChild(sim)
      upTo(20).forEach(sendTo(ref))
      await ref.ask.quit()
      await sim.sleep(3_000)
      expect(done).toEqual(upTo(20))
    }))
  test("frees the actor's name before a watcher hears of its end", async () => {
    for (const seed of upTo(4)) {
      done = []
      await simulateNodes(seed, async cluster => {
        const chief = await cluster.system('b').spawn(worker, undefined, { name: 'chief', on: node('b') })
        await (await cluster.system('b').spawn(heir, undefined, { on: node('a') })).ask.follow(chief)
        await chief.ask.quit(0)
        await cluster.system('a').sleep(1_000)
        expect(done).toEqual([0, 1])
      })
    }
  })
})

test('after SIGTERM, a slow request does not keep the actors from moving in the 10 s that docker stop allows', () =>
  simulateNodes(18, async cluster => {
    const leaving = cluster.system('b')
    await leaving.spawn(worker, undefined, { name: 'chief', on: node('b') })
    await leaving.leaveOnSignal({ servers: [{ close: () => leaving.sleep(12_000) }] })
    void leaving.sigterm()
    await cluster.system('a').sleep(10_000)
    cluster.kill('b')
    await cluster.system('a').sleep(10_000)
    await (await cluster.system('a').lookup(worker, 'chief'))!.ask.work(0)
    expect(done).toEqual([0])
  }))

test('the end of a simulated cluster reports no lost node', async () => {
  const errors: unknown[] = []
  const caller = behavior(import.meta, {
    name: 'late caller',
    state: (to: Worker) => ({ to }),
    stopping: ctx => pause(3_000).then(() => ctx.state.to.ask.work(0)),
    handlers: {},
  })
  await simulateNodes(19, async cluster => {
    const sim = cluster.system('a').on('fault', ({ error }) => errors.push(error))
    await sim.spawn(caller, await sim.spawn(worker, undefined, { on: node('b') }), { on: thread(0) })
  })
  expect(errors).toEqual([])
})
