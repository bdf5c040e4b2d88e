// `cancellable` handlers from seeds: each cause, crossed with each moment and each place. SEEDS=500 searches for longer.
import { after, behavior, node, pool, type Ref, select, thread, type TroupeError, wrapper } from '@troupe/actors'
import { persistent } from '@troupe/actors/persistent'
import { type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicated } from '@troupe/paxos'
import { available, sharded, singleton } from '@troupe/ring'
import { describe, expect, test } from 'vitest'
import { LONG_MS, MOMENTS, reentrantWorker, stubbornWorker, worker } from './workers.ts'

const SEEDS = Array.from({ length: Math.ceil(Number(process.env['SEEDS'] ?? 100) / 50) }, (_, seed) => seed)
const GIVE_UP_MS = 500
type Worker = Ref<typeof worker>

/** Runs a test on two nodes for each seed. Nothing may be logged, and `faults` must match. */
async function eachSeed(
  run: (sim: Simulation, cluster: SimulatedNodes) => Promise<void>,
  faults: string[] = [],
): Promise<void> {
  for (const seed of SEEDS) {
    const seen: string[] = []
    const play = (cluster: SimulatedNodes): Promise<void> => {
      for (const system of cluster.names.map(name => cluster.system(name))) {
        system.on('fault', ({ decision }) => seen.push(decision))
        system.on('log', ({ level, text }) => level === 'info' || seen.push(text))
      }
      return run(cluster.system('a'), cluster)
    }
    await simulateNodes(seed, play, { nodes: 2, threads: 2 })
    expect(seen, `seed ${seed}`).toEqual(faults)
  }
}
const outcomeOf = (reply: Promise<unknown>): Promise<unknown> =>
  reply.catch(({ code, ran }: TroupeError) => `${code}, ran: ${ran}`)

/** Each returns a ref whose caller gives up after `ms`. The key is the code of the error. */
const CAUSES = {
  aborted<R extends Worker>(sim: Simulation, ref: R, ms = GIVE_UP_MS): R {
    const abort = new AbortController()
    void sim.sleep(ms).then(() => abort.abort())
    return ref.with({ signal: abort.signal, deadline: LONG_MS }) as R
  },
  expired: <R extends Worker>(_sim: Simulation, ref: R, ms = GIVE_UP_MS): R => ref.with({ deadline: ms }) as R,
}

const passing = wrapper(import.meta, { name: 'passing', state: () => 0, around: (_ctx, call, next) => next(call) })
async function shardedKey(cluster: SimulatedNodes, key: string): Promise<Worker> {
  const [group] = await Promise.all(cluster.names.map(name => cluster.system(name).spawn(sharded(worker))))
  return group!.at(key)
}
const PLACES: Record<string, (sim: Simulation, cluster: SimulatedNodes) => Promise<Worker>> = {
  'on the same thread': sim => sim.spawn(worker, undefined, { on: thread(0) }),
  'on another thread': sim => sim.spawn(worker, undefined, { on: thread(1) }),
  'on another node': sim => sim.spawn(worker, undefined, { on: node('b') }),
  'in a wrapper': sim => sim.spawn(passing(worker)),
  'in a pool': sim => sim.spawn(pool(worker, { size: 1 })),
  'in a pool of another node': sim => sim.spawn(pool(worker, { size: 1 }), undefined, { on: node('b') }),
  'as one sharded key': (_sim, cluster) => shardedKey(cluster, 'ann'),
  'as another sharded key': (_sim, cluster) => shardedKey(cluster, 'bob'),
  'as a singleton': sim => sim.spawn(singleton(worker)),
}

/** Gives the worker an actor to ask, and a lock that is taken. */
async function equip(sim: Simulation, ref: Worker) {
  const inner = await sim.spawn(worker, undefined, { on: sim.random() < 0.5 ? node('b') : thread(1) })
  const locks = await sim.spawn(lockServer)
  const held = await mutex(locks, 'door').acquire()
  await ref.ask.meet({ inner, locks })
  return { inner, held, locks }
}

describe.each(Object.entries(CAUSES))('a caller whose ask is %s', (code, giveUp) => {
  describe.each(Object.entries(PLACES))('with the handler %s', (_place, spawn) => {
    test.each(MOMENTS)('ends the turn: %s', moment =>
      eachSeed(async (sim, cluster) => {
        const ref = await spawn(sim, cluster)
        const { inner, held, locks } = await equip(sim, ref)
        expect(await outcomeOf(giveUp(sim, ref).ask.work(moment))).toBe(`${code}, ran: unknown`)
        expect(await ref.with({ deadline: 300 }).ask.work('brief')).toBe('done')
        await held.release()
        await mutex(locks, 'door').using(() => {}, { wait: 300 })
        expect(await ref.ask.log()).toEqual(['started', code, 'started', 'done'])
        if (moment === 'nested ask') expect(await inner.ask.log()).toEqual(['started', expect.any(String)])
      }),
    )
    test('drops a queued ask, and knows it', () =>
      eachSeed(async (sim, cluster) => {
        const ref = await spawn(sim, cluster)
        await ref.ask.log()
        const pause = ref.ask.pause(2 * GIVE_UP_MS)
        expect(await outcomeOf(giveUp(sim, ref).ask.work('brief'))).toBe(`${code}, ran: no`)
        await pause
        await ref.ask.pause(50)
        expect(await ref.ask.log()).toEqual([])
      }))
    test('is told the truth around the start and the answer, and the next turn is left alone', () =>
      eachSeed(async (sim, cluster) => {
        const ref = await spawn(sim, cluster)
        for (let round = 0, before = 0; round < 20; round++) {
          const pause = ref.ask.pause(5)
          const outcome = outcomeOf(giveUp(sim, ref, 0.1 + round * sim.random()).ask.work('brief'))
          await Promise.all([pause, ref.ask.work('brief')])
          const starts = (await ref.ask.log()).filter(line => line === 'started').length
          const allowed =
            starts - before === 2 ? ['done', `${code}, ran: unknown`] : [`${code}, ran: no`, `${code}, ran: unknown`]
          expect(allowed).toContain(await outcome)
          before = starts
        }
      }))
  })

  describe.each([thread(2), node('b')])('and a move to %o', to => {
    test('ends a turn whose ask has moved in the mailbox', () =>
      eachSeed(async sim => {
        const ref = await sim.spawn(worker, undefined, { on: thread(sim.random() < 0.5 ? 0 : 1) })
        void ref.ask.pause(100)
        const outcome = outcomeOf(giveUp(sim, ref).ask.work('running'))
        await sim.sleep(50)
        await ref.move(to)
        expect(await outcome).toBe(`${code}, ran: unknown`)
        await ref.with({ deadline: 300 }).ask.pause(0)
        expect(await ref.ask.log()).toEqual(['started', code])
      }))
    test.each([-300, -2, -0.5, 0, 0.5, 2, 300])('drops an ask that is queued, if the move is %d ms later', offset =>
      eachSeed(async sim => {
        const ref = await sim.spawn(worker, undefined, { on: thread(sim.random() < 0.5 ? 0 : 1) })
        const pauses = [ref.ask.pause(GIVE_UP_MS + offset), ref.ask.pause(2 * GIVE_UP_MS)]
        const outcome = outcomeOf(giveUp(sim, ref).ask.work('brief'))
        await sim.sleep(50)
        await Promise.all([ref.move(to), ...pauses])
        await ref.ask.pause(50)
        expect(await ref.ask.log()).toEqual([])
        expect(await outcome).toMatch(Math.abs(offset) > 100 ? `${code}, ran: no` : code)
      }),
    )
    test('ends the turn when the caller has moved', () =>
      eachSeed(async sim => {
        const ref = await sim.spawn(worker, undefined, { on: thread(1) })
        const caller = await sim.spawn(client, undefined, { on: thread(1) })
        await caller.ask.begin(ref, code === 'expired' ? GIVE_UP_MS : undefined)
        await caller.move(to)
        await sim.sleep(code === 'expired' ? GIVE_UP_MS : 0)
        await ref.with({ deadline: 300 }).ask.pause(0)
        expect(await ref.ask.log()).toEqual(['started', code])
      }))
  })

  test('ends only its own of several reentrant turns, with their nested asks', () =>
    eachSeed(async sim => {
      const [ref, inner] = [await sim.spawn(reentrantWorker), await sim.spawn(reentrantWorker)]
      await ref.ask.meet({ inner })
      const patient = (): Promise<string> => ref.with({ deadline: 2 * LONG_MS }).ask.work('running')
      const others = [patient(), outcomeOf(giveUp(sim, ref, 3 * GIVE_UP_MS).ask.work('nested ask'))]
      await outcomeOf(giveUp(sim, ref).ask.work('nested ask'))
      await sim.sleep(200)
      expect(await ref.ask.log()).toEqual(['started', 'started', 'started', code])
      expect(await inner.ask.log()).toEqual(['started', 'started', expect.any(String)])
      expect(await Promise.all(others)).toEqual(['done', `${code}, ran: unknown`])
    }))

  test('leaves a handler without the option alone', () =>
    eachSeed(async sim => {
      const ref = await sim.spawn(stubbornWorker)
      await outcomeOf(giveUp(sim, ref).ask.work('running'))
      await sim.sleep(LONG_MS)
      expect(await ref.ask.log()).toEqual(['started', 'done'])
    }))

  test.each([
    ['both', []],
    ['piped', []],
    ['pipedWithSignal', []],
    ['replaced', ['resume']],
  ] as const)('restarts nothing in the handler %s', (handler, faults) =>
    eachSeed(
      async sim => {
        const [ref, inner] = [await sim.spawn(client), await sim.spawn(reentrantWorker)]
        await outcomeOf((giveUp(sim, ref as never) as typeof ref).ask[handler](inner))
        await sim.sleep(2_000)
        expect(await ref.ask.notes()).toEqual(handler === 'piped' ? [handler, 'result'] : [handler])
      },
      [...faults],
    ),
  )
})

const client = behavior(import.meta, {
  name: 'client',
  state: () => [] as string[],
  handlers: {
    async begin(ctx, to: Worker, deadline: number | undefined) {
      const limits = deadline === undefined ? { signal: ctx.signal } : { deadline }
      void outcomeOf(to.with(limits).ask.work('running'))
      await select({ started: after(50) })
    },
    async both(ctx, to: Worker) {
      ctx.state.push('both')
      const [first, second] = [to.ask.work('running'), to.ask.work('running')]
      await first
      await second
    },
    async piped(ctx, to: Worker) {
      ctx.state.push('piped')
      ctx.pipe(to.ask.pause(1_000), 'result')
      await select({ done: after(LONG_MS) }, { signal: ctx.signal })
    },
    async pipedWithSignal(ctx, _to: Worker) {
      ctx.state.push('pipedWithSignal')
      ctx.pipe(select({ done: after(1_000) }, { signal: ctx.signal }), 'result')
      await select({ done: after(LONG_MS) }, { signal: ctx.signal })
    },
    async replaced(ctx, to: Worker) {
      ctx.state.push('replaced')
      await to.ask.work('running').catch(() => Promise.reject(new Error('request failed')))
    },
    broken(): void {
      throw new Error('a bug')
    },
    result: (ctx, _value: unknown) => void ctx.state.push('result'),
    notes: ctx => ctx.state,
  },
  options: {
    both: { cancellable: true },
    piped: { cancellable: true },
    pipedWithSignal: { cancellable: true },
    replaced: { cancellable: true },
    broken: { cancellable: true },
  },
  supervision: { onFault: 'restart' },
})

test('a handler that throws without a cancellation is restarted', () =>
  eachSeed(async sim => await expect((await sim.spawn(client)).ask.broken()).rejects.toThrow('a bug'), ['restart']))

test('a thread that was blocked drops the ask that was aborted meanwhile, and does not hold the caller', () =>
  eachSeed(async (sim, cluster) => {
    const ref = await sim.spawn(worker, undefined, { on: thread(1) })
    const unblock = cluster.block('a', 1)
    const startedAt = sim.now()
    expect(await outcomeOf(CAUSES.aborted(sim, ref, 50).ask.work('running'))).toBe('aborted, ran: unknown')
    expect(sim.now() - startedAt).toBeLessThan(200)
    unblock()
    await ref.with({ deadline: 300 }).ask.pause(0)
    expect(await ref.ask.log()).not.toContain('done')
  }))

test('the loss of the thread of the caller ends the turn', async () => {
  await simulateNodes(1, async cluster => {
    const sim = cluster.system('a')
    const ref = await sim.spawn(worker, undefined, { on: node('b') })
    await (await sim.spawn(client, undefined, { on: thread(1) })).ask.begin(ref, LONG_MS)
    sim.loseThread(1)
    await sim.sleep(3_000)
    expect(await ref.ask.log()).toEqual(['started', 'aborted'])
  })
})

test.each([
  ['persistent', () => persistent(passing(client))],
  ['replicated', () => replicated(client, { replicas: 3 })],
  ['available', () => available(client as never)],
])('%s refuses a cancellable handler, and names the way out', (_host, host) => {
  expect(host).toThrow(/has the cancellable handler 'both', but .*; leave out cancellable, or move that work/)
})
