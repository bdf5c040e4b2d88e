// Many keys of `sharded(replicated(b))` with disks: what a key costs, how keys affect each other, and how they sleep.
import { behavior, event, type Ref } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import { judge, type Operation, register, type SimulatedNodes, type Simulation } from '@troupe/actors/testing'
import { lockServer, mutex } from '@troupe/lock'
import { replicas, replicated, type ReplicatedOptions, stale } from '@troupe/paxos'
import { sharded } from '@troupe/ring'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  askStore,
  nodeReplicasOf,
  Random,
  ReplicaDriver,
  type StoredReplica,
} from '../../packages/paxos/test/fixtures/replica-internals.ts'
import { restart, simulateWithDisks } from '../harness/disks.ts'

const appended = event<string>('appended')
const note = behavior(import.meta, {
  name: 'note',
  state: () => ({ text: '', lateness: [] as number[] }),
  handlers: {
    append(ctx, text: string): void {
      ctx.state.text += text
      appended.emit(ctx, text)
    },
    read: ctx => ctx.state.text || null,
    remind: (ctx, ms: number) => void ctx.after(ms, 'ring', ctx.now() + ms),
    ring: (ctx, due: number) => void ctx.state.lateness.push(ctx.now() - due),
    lateness: ctx => ctx.state.lateness,
  },
  options: { read: { readonly: true }, lateness: { readonly: true } },
})
const reader = behavior(import.meta, {
  name: 'reader',
  state: () => [] as string[],
  handlers: {
    follow: (ctx, of: Ref<typeof note>) => appended.follow(ctx, of, 'heard'),
    heard: (ctx, text: string) => void ctx.state.push(text),
    all: ctx => ctx.state,
  },
})

const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
async function open(
  system: Simulation,
  { idle = Infinity, name = 'notes', ...options }: ReplicatedOptions & { idle?: number } = {},
) {
  const all = await system.spawn(sharded(replicated(note, options), { name, idle, shards: 3 }))
  return (key: number, deadline = 60_000) => all.at(`k${key}`).with({ deadline })
}
const isAwake = async (system: Simulation, key: number): Promise<boolean> =>
  (await (await nodeReplicasOf(system)).ask.running(`notes/k${key}`)).length > 0
async function timed(system: Simulation, call: Promise<unknown>): Promise<number> {
  const start = system.now()
  await call
  return system.now() - start
}
/** Returns a function that lists the events of all replicas since now: 'tick', or the kind of a message. */
function recordSteps(): () => string[] {
  const step = vi.spyOn(ReplicaDriver.prototype, 'step')
  onTestFinished(() => step.mockRestore())
  return () => step.mock.calls.map(([one]) => (one.on === 'message' ? one.message.kind : one.on))
}
const leaderOf = async (ref: Ref<typeof note>): Promise<string> =>
  (await replicas(ref).inspect()).leader!.split('!')[0]!
/** Runs a test whose caller is on node 'a', and whose replicas are on three other nodes. */
const withCaller = (seed: number, run: (a: Simulation, cluster: SimulatedNodes) => Promise<void>): Promise<void> =>
  simulateWithDisks(
    seed,
    cluster =>
      run(
        cluster
          .system('a')
          .on('log', () => {})
          .on('deadLetter', () => {}),
        cluster,
      ),
    { nodes: 4 },
  )
const nodes = ['b', 'c', 'd']

describe('keys that are awake', () => {
  test.each<ReplicatedOptions>([{}, { reads: { lease: 800, drift: 0.01 } }])(
    'a call starts no heartbeats: %j',
    options =>
      withCaller(1, async a => {
        const at = await open(a, options)
        await at(0).ask.append('x')
        await a.sleep(5_000)
        const steps = recordSteps()
        await at(0).ask.append('y')
        await a.sleep(40_000)
        expect(steps()).not.toContain('heartbeat')
        expect(steps().length).toBeLessThanOrEqual(30)
        const { value, age } = await stale(at(0)).read()
        expect([value, await at(0).ask.read()]).toEqual(['xy', 'xy'])
        expect(age).toBeLessThan(1_000)
      }),
  )

  test('a frozen leader is replaced for a call, and for a timer that nobody waits for', () =>
    withCaller(2, async (a, cluster) => {
      const at = await open(a, { nodes })
      await at(0).ask.append('x')
      await at(1).ask.remind(5_500)
      await a.sleep(5_000)
      const leader = await leaderOf(at(0))
      expect(await leaderOf(at(1))).toBe(leader)
      for (const thread of [0, 1]) cluster.block(leader, thread)
      expect(await timed(a, at(0).ask.append('y'))).toBeLessThan(1_500)
      await a.sleep(5_000)
      expect((await at(1).ask.lateness())[0]).toBeLessThan(2_500)
    }))

  test('a caller that cannot reach the leader is served through a follower', () =>
    withCaller(3, async (a, cluster) => {
      const at = await open(a, { nodes })
      await at(0).ask.append('x')
      const leader = await leaderOf(at(0))
      cluster.cut('a', leader)
      cluster.cut(leader, 'a')
      expect(await timed(a, at(0).ask.append('y'))).toBeLessThan(1_200)
    }))

  test('keys without a majority delay no others, keep their deadlines, fall silent, and recover', () =>
    withCaller(4, async (a, cluster) => {
      const lost = await open(a, { nodes })
      const healthy = await open(a, { name: 'healthy', nodes: ['b'], replicas: 1 })
      await Promise.all([healthy(0), ...range(40).map(key => lost(key))].map(ref => ref.ask.append('x')))
      for (const node of ['c', 'd']) cluster.kill(node)
      await a.sleep(3_000)
      const failures = range(40).map(key =>
        lost(key, 3_000)
          .ask.append('y')
          .catch((error: { code: string }) => error.code),
      )
      for (const key of [0, 1]) expect(await timed(a, healthy(key).ask.append('y'))).toBeLessThan(300)
      expect(new Set(await Promise.all(failures))).toEqual(new Set(['no-quorum']))
      await a.sleep(8_000)
      const steps = recordSteps()
      await a.sleep(10_000)
      expect(steps().length).toBeLessThan(40 * 5)
      const patient = lost(0).ask.append('z')
      await a.sleep(35_000)
      await restart(cluster, 'c')
      await Promise.all([patient, ...range(40).map(key => lost(key, 5_000).ask.read())])
    }))

  test('a flood of searches does not crowd out a disk write', () =>
    simulateWithDisks(
      6,
      async cluster => {
        const registry = await nodeReplicasOf(cluster.system('a'))
        const searches = range(200).map(key => registry.ask.running(`notes/k${key}`).catch(() => {}))
        await expect(registry.ask.write('a!1', [])).resolves.toBeUndefined()
        await Promise.all(searches)
      },
      { nodes: 1, threads: 0, mailbox: { capacity: 100 } },
    ))

  test('on a slow network, keys keep their leaders', () =>
    withCaller(7, async (a, cluster) => {
      const at = await open(a, { nodes })
      const burst = () => Promise.all(range(6).map(key => at(key).ask.append('x')))
      await burst()
      const steps = recordSteps()
      const links = cluster.names.flatMap(from =>
        cluster.names.filter(to => to !== from).map(to => [from, to] as const),
      )
      // a message that misses an opening waits for the next, so a link is sometimes silent for 600 ms
      let isDone = false
      const calls = burst()
        .then(burst)
        .then(burst)
        .finally(() => (isDone = true))
      for (; !isDone; await a.sleep(0.5)) {
        for (const link of links) cluster.cut(...link)
        await a.sleep(200)
        for (const link of links) cluster.mend(...link)
      }
      await calls
      expect(steps()).not.toContain('prepare')
    }))

  test('keys open in a simulation with a high latency', () =>
    simulateWithDisks(
      1,
      async cluster => {
        const at = await open(cluster.system('a'))
        await expect(Promise.all(range(8).map(key => at(key, 30_000).ask.append('x')))).resolves.toHaveLength(8)
      },
      { latency: 80 },
    ))

  test('a new caller reaches a key once the majority has expelled an isolated node', () =>
    withCaller(1, async (a, cluster) => {
      await (await open(a, { nodes: ['a', 'b', 'c'] }))(0).ask.append('x')
      const at = await open(cluster.system('b'), { nodes: ['a', 'b', 'c'] })
      for (const node of nodes) {
        cluster.cut('a', node)
        cluster.cut(node, 'a')
      }
      const expelled = a.sleep(2_000).then(() => cluster.expel('a'))
      expect(await at(0, 5_000).ask.read()).toBe('x')
      await expelled
    }))

  test('a burst reaches the leaders a few keys at a time', () =>
    withCaller(5, async (a, cluster) => {
      const at = await open(a, { nodes: ['b', 'c'], replicas: 2 })
      await Promise.all(range(36).map(key => at(key).ask.append('x')))
      await a.sleep(3_000)
      const steps = recordSteps()
      cluster.cut('b', 'c')
      const burst = Promise.all(range(36).map(key => at(key).ask.append('y')))
      await a.sleep(90)
      expect(steps().filter(step => step === 'propose')).toHaveLength(32)
      cluster.mend('b', 'c')
      await burst
    }))
})

describe('keys that sleep', () => {
  test('a key sleeps only with `idle`, and wakes for a call, a timer and `inspect`', () =>
    simulateWithDisks(1, async cluster => {
      const a = cluster.system('a')
      const [at, other] = [await open(a, { idle: 2_000 }), await open(a, { name: 'other' })]
      await Promise.all([
        other(0).ask.append('x'),
        at(0).ask.append('x'),
        at(1).ask.remind(20_000),
        at(2).ask.append(''),
      ])
      await a.sleep(10_000)
      for (const key of range(3)) expect(await isAwake(a, key)).toBe(false)
      expect(await (await nodeReplicasOf(a)).ask.running('other/k0')).toHaveLength(1)
      expect((await stale(at(0)).read()).value).toBe('x')
      expect((await replicas(at(2)).inspect()).leader).toBeDefined()
      await a.sleep(30_000)
      for (const key of range(3)) expect(await isAwake(a, key)).toBe(false)
      expect((await at(1).ask.lateness())[0]).toBeLessThan(100)
    }))

  test.for([2, 4])('a replicated key woken by its timer fires it on time, with no second election (seed %i)', seed =>
    simulateWithDisks(seed, async cluster => {
      const a = cluster.system('a')
      const at = await open(a, { idle: 2_000 })
      await Promise.all(range(3).map(key => at(key).ask.remind(10_000)))
      await a.sleep(12_000)
      for (const key of range(3)) expect((await at(key).ask.lateness())[0]).toBeLessThan(100)
    }),
  )

  test('the leader of a sleeping key can be replaced, and the new replica is repaired in its turn', () =>
    withCaller(6, async (a, cluster) => {
      await cluster.join('e')
      const at = await open(a, { idle: 1_000, nodes })
      await at(0).ask.append('x')
      await a.sleep(8_000)
      await replicas(at(0)).replace(await leaderOf(at(0)), 'e')
      await a.sleep(10_000)
      expect(await isAwake(cluster.system('e'), 0)).toBe(false)
      cluster.kill('e')
      await a.sleep(3_000)
      const e = await restart(cluster, 'e', 'empty')
      await a.sleep(10_000)
      expect(await (await nodeReplicasOf(e)).ask.seats('notes/k0')).toHaveLength(1)
    }))

  test('a sleeping key fires its timer although its thread is lost', () =>
    simulateWithDisks(
      4,
      async cluster => {
        const a = cluster.system('a').on('threadLost', () => {})
        const at = await open(a, { idle: 1_000, replicas: 1 })
        await at(0).ask.remind(20_000)
        await a.sleep(8_000)
        expect(await isAwake(a, 0)).toBe(false)
        a.loseThread(1)
        await a.sleep(30_000)
        expect((await at(0).ask.lateness())[0]).toBeLessThan(100)
      },
      { nodes: 1 },
    ))

  test.each([
    [Infinity, 1_000],
    [1_000, Infinity],
  ])('a rolling update changes idle from %d to %d', (before, idle) =>
    simulateWithDisks(5, async cluster => {
      await (await open(cluster.system('a'), { idle: before }))(0).ask.append('x')
      for (const node of ['a', 'b', 'c']) {
        await cluster.leave(node)
        await open(await restart(cluster, node), { idle })
        await cluster.system(node).sleep(5_000)
      }
      const a = cluster.system('a')
      for (let round = 0; round < 2; round++) {
        expect(await (await open(a, { idle }))(0).ask.read()).toBe('x')
        await a.sleep(15_000)
        expect(await isAwake(a, 0)).toBe(idle === Infinity)
      }
    }),
  )

  test.each(['empty', 'old'] as const)('sleeping keys are repaired when nodes return with an %s disk', disk =>
    withCaller(2, async (a, cluster) => {
      const at = await open(a, { idle: 1_000, nodes })
      await Promise.all(range(18).map(key => at(key).ask.append('x')))
      await a.sleep(5_000)
      cluster.kill('b')
      await Promise.all(range(18).map(key => at(key).ask.append('y')))
      await a.sleep(10_000)
      expect(await isAwake(cluster.system('c'), 0)).toBe(false)
      const b = await restart(cluster, 'b', disk)
      await a.sleep(20_000)
      expect(await isAwake(b, 0)).toBe(false)
      const registry = await nodeReplicasOf(b)
      for (const key of range(18)) {
        const [{ log }] = (await askStore(registry, { for: 'logs', group: `notes/k${key}` })) as [StoredReplica]
        expect(unseal(b, log.snapshot!.state as Sealed)).toMatchObject({ actor: { state: { text: 'xy' } } })
      }
    }),
  )

  test.each(range(Number(process.env['KEY_SEEDS'] ?? 2)))(
    'a leave soon after a restart of all nodes stalls no key, timer or lock: seed %i',
    seed =>
      simulateWithDisks(
        seed,
        async cluster => {
          const [random, { names }, keys] = [new Random(seed), cluster, range(8)]
          const start = async (system: Simulation) => ({
            system,
            door: mutex(await system.spawn(replicated(lockServer)), 'door'),
            at: await open(system, { idle: 2_000 }),
          })
          const first = await start(cluster.system('a'))
          for (const key of keys) await first.at(key).ask.remind(15_000 + 2_000 * key)
          await first.system.sleep(random.below(8_000))
          for (const node of names) cluster.kill(node)
          for (const node of names) await restart(cluster, node)
          const all = await Promise.all(names.map(node => start(cluster.system(node))))
          const { system, door, at } = all[(seed + 1) % 3]!
          const left = system.sleep(random.below(15_000)).then(() => cluster.leave(names[seed % 3]!))
          for (const end = system.now() + 32_000; system.now() < end; await system.sleep(1_000)) {
            const calls = Promise.all([at(random.below(3)).ask.append('x'), door.using(() => {})])
            expect(await timed(system, calls)).toBeLessThan(3_000)
          }
          expect((await left).left).toEqual([])
          for (const key of keys) expect((await at(key).ask.lateness()).map(ms => ms < 3_000)).toEqual([true])
        },
        { threads: seed % 2 },
      ),
  )

  test('a subscriber gets the events of a key that has been idle, and a held lock stays held', () =>
    withCaller(3, async a => {
      const at = await open(a, { idle: 1_000 })
      const locks = (await a.spawn(sharded(replicated(lockServer), { idle: 1_000, shards: 1 }))).at('locks')
      const subscriber = await a.spawn(reader)
      await subscriber.ask.follow(at(0))
      const held = await mutex(locks, 'door').acquire()
      for (const text of ['x', 'y']) {
        await a.sleep(20_000)
        await at(0).ask.append(text)
        expect(await mutex(locks, 'door').tryAcquire()).toBeUndefined()
      }
      await held.release()
      await a.sleep(60_000)
      expect(await subscriber.ask.all()).toEqual(['x', 'y'])
      expect((await mutex(locks, 'door').tryAcquire())!.token).toBeGreaterThan(held.token)
    }))

  test.each(range(Number(process.env['KEY_SEEDS'] ?? 3)))(
    'all calls are answered and linearizable, and all timers fire: seed %i',
    seed =>
      withCaller(seed, async (a, cluster) => {
        const random = new Random(seed)
        const at = await open(a, { idle: 300, nodes })
        const [history, keys, end] = [[] as Operation[], range(12), a.now() + 40_000]
        await Promise.all(keys.map(key => at(key).ask.remind(5_000 + random.below(30_000))))
        const client = async (number: number): Promise<void> => {
          for (let count = 0; a.now() < end; await a.sleep(random.below(1_500))) {
            const [key, call, input] = [random.pick(keys), a.now(), `${number}.${count++};`]
            const done = random.chance(0.5)
              ? { op: 'read', output: await at(key).ask.read() }
              : { op: 'append', input, output: await at(key).ask.append(input) }
            history.push({ ...done, client: number, key: String(key), call, return: a.now(), status: 'ok' })
          }
        }
        const faults = async (): Promise<void> => {
          for (; a.now() < end; await a.sleep(2_000 + random.below(4_000))) {
            const [node, other] = [random.pick(nodes), random.pick(cluster.names)]
            const isKill = node === other || random.chance(0.4)
            if (isKill) cluster.kill(node)
            else cluster.cut(node, other)
            await a.sleep(500 + random.below(2_000))
            if (isKill) await restart(cluster, node)
            else cluster.mend(node, other)
          }
        }
        await Promise.all([faults(), ...range(3).map(client)])
        expect(judge(history, register())).toMatchObject({ verdict: 'linearizable' })
        await a.sleep(40_000)
        for (const key of keys) {
          expect(await isAwake(cluster.system('b'), key), `key ${key}`).toBe(false)
          expect(await at(key).ask.lateness()).toEqual([expect.toSatisfy((ms: number) => ms < 6_000)])
        }
      }),
  )
})
