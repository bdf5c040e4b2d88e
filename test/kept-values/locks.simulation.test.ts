// A lock in the state of an actor, crossed with what else may happen during a move.
import { behavior, goroutine, node, type Ref } from '@troupe/actors'
import { simulate, type SimulatedNodes, simulateNodes, type Simulation } from '@troupe/actors/testing'
import { type HeldLock, type LockServer, lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { play, problemsOf } from '../disturbed/play.ts'

type Locks = Ref<LockServer>
const LEASE_MS = 3_000
const SEEDS = Number(process.env['SEEDS'] ?? 10)

const definition = {
  state: () => ({ lock: undefined as HeldLock | undefined, extra: undefined as unknown }),
  handlers: {
    async take(ctx: Holding, locks: Locks, renew = true) {
      ctx.state.lock = await mutex(locks, 'it', { renew }).acquire({ lease: LEASE_MS })
    },
    release: (ctx: Holding) => ctx.state.lock!.release(),
    remaining: (ctx: Holding) => ctx.state.lock!.remaining(),
  },
}
interface Holding {
  state: ReturnType<typeof definition.state>
}
export const holder = behavior(import.meta, {
  name: 'holder',
  state: definition.state,
  handlers: {
    ...definition.handlers,
    takeLater: (ctx, locks: Locks) => ctx.pipe(mutex(locks, 'it').acquire(), 'got'),
    got: (ctx, lock: HeldLock) => void (ctx.state.lock = lock),
    work: ctx => ctx.pipe(new Promise(() => {}), 'remaining'),
    spoil: ctx => void (ctx.state.extra = () => {}),
    mend(ctx) {
      ctx.state.extra = undefined
      return ctx.state.lock!.release()
    },
    crash() {
      throw new Error('crash')
    },
    give: ctx => ctx.state.lock,
  },
  supervision: { onFault: 'restart' },
})
export const saved = behavior(import.meta, { name: 'saved holder', checkpoint: 'turn', ...definition })
export const leader = behavior(import.meta, {
  name: 'leader',
  state: (locks: Locks) => ({ locks, lock: undefined as HeldLock | undefined }),
  async started({ state }) {
    state.lock = await mutex(state.locks, 'it').acquire()
  },
  handlers: { token: ctx => ctx.state.lock!.remaining() > 0 && ctx.state.lock!.token },
})

/** Runs a scenario with a lock server on node a, and a holder on node b. Returns what was reported. */
function scenario(
  run: (given: {
    cluster: SimulatedNodes
    locks: Locks
    ref: Ref<typeof holder>
    isFree: () => Promise<boolean>
  }) => Promise<void>,
  seed = 1,
): Promise<string[]> {
  const inCluster = async (cluster: SimulatedNodes): Promise<string[]> => {
    const problems: string[] = []
    for (const name of cluster.names) problemsOf(cluster.system(name), problems)
    const locks = await cluster.system('a').spawn(lockServer, undefined, { on: node('a') })
    const ref = await cluster.system('a').spawn(holder, undefined, { on: node('b', 1) })
    await run({ cluster, locks, ref, isFree: async () => (await locks.ask.inspect('it')).holders === 0 })
    return problems
  }
  return simulateNodes(seed, inCluster, { threads: 2 })
}

test.each(['threads', 'nodes'] as const)('holders on disturbed %s exclude each other', async place => {
  const run: Parameters<typeof play>[2]['run'] = async system => {
    const locks = await system.spawn(lockServer)
    let inside = 0
    const use = async (): Promise<unknown[]> => {
      const ref = await system.spawn(holder)
      await ref.with({ deadline: 600_000 }).ask.take(locks)
      const isAlone = ++inside === 1
      for (let turn = 0; turn < 10; turn++) await ref.ask.remaining()
      const isTrusted = (await ref.ask.remaining()) > 0
      inside--
      return [isAlone, isTrusted, await ref.ask.release()]
    }
    return (await Promise.all([use(), use(), use()])).flat().every(Boolean)
  }
  for (let seed = 0; seed < SEEDS; seed++)
    await expect(play(place, seed, { run, result: true })).resolves.toBeUndefined()
})

test('a lock survives many moves that are queued at once', async () => {
  const problems = await scenario(async ({ locks, ref }) => {
    await ref.ask.take(locks)
    const places = Array.from({ length: 30 }, (_, at) => node(at % 2 === 0 ? 'c' : 'b', 1))
    await Promise.all(places.map(place => ref.move(place)))
    expect(await ref.ask.release()).toBe(true)
  })
  expect(problems).toEqual([])
})

test('a `started` hook that acquires again gets the lock that has moved', async () => {
  const problems = await scenario(async ({ cluster, locks, isFree }) => {
    const ref = await cluster.system('a').spawn(leader, locks, { on: node('b', 1) })
    const token = await ref.ask.token()
    for (const place of [node('b', 2), node('c')]) await ref.move(place)
    await cluster.leave('c')
    await cluster.system('a').sleep(30_000)
    expect(await ref.ask.token()).toBe(token)
    await ref.stop()
    await cluster.system('a').sleep(100)
    expect(await isFree()).toBe(true)
  })
  expect(problems).toEqual([])
})

test.each([0, 500, 1_200, 2_000])(
  'after an offer that took %i ms, a copy trusts no longer than the lease',
  async ms => {
    await scenario(async ({ cluster, locks, ref }) => {
      const a = cluster.system('a')
      // Another actor takes the way first, so that only the offer is left to send.
      await (await a.spawn(holder, undefined, { on: node('b', 1) })).move(node('c', 1))
      await a.sleep(1_000)
      const leaseEnd = a.now() + LEASE_MS
      await ref.ask.take(locks, false)
      const unblock = cluster.block('c', 1)
      const moved = ref.move(node('c', 1)).catch((error: { why: string }) => error.why)
      await a.sleep(ms)
      unblock()
      expect(await moved).toBe(ms < 1_000 ? undefined : 'late')
      const remaining = await ref.ask.remaining()
      expect(remaining).toBeGreaterThan(0)
      expect(a.now() + remaining).toBeLessThan(leaseEnd)
    })
  },
)

test('a lock stays with piped code that a move cuts', async () => {
  const problems = await scenario(async ({ cluster, locks, ref, isFree }) => {
    await ref.ask.take(locks)
    await ref.ask.work()
    await ref.move(node('c'))
    expect([await ref.ask.remaining(), await ref.ask.release(), await isFree()]).toEqual([0, false, false])
    await cluster.system('a').sleep(LEASE_MS + 100)
    expect(await isFree()).toBe(true)
  })
  expect(problems).toContainEqual(expect.stringContaining("a lock of 'holder' did not end in time"))
})

test('a piped lock reaches its actor, cannot be sent to another, and outlasts a move that fails', async () => {
  await scenario(async ({ cluster, locks, ref }) => {
    await ref.ask.takeLater(locks)
    await cluster.system('a').sleep(100)
    await ref.move(node('c'))
    await expect(ref.ask.give()).rejects.toThrow('only the actor that has acquired it can keep it')
    await ref.ask.spoil()
    await expect(ref.move(node('b'))).rejects.toMatchObject({ why: 'state' })
    await cluster.system('a').sleep(30_000)
    expect(await ref.ask.release()).toBe(true)
  })
})

test('a leave waits for a lock while the rest of the state cannot be copied', async () => {
  const problems = await scenario(async ({ cluster, locks, ref }) => {
    await ref.ask.take(locks)
    await ref.ask.spoil()
    const leaving = cluster.leave('b')
    await cluster.system('a').sleep(2_000)
    expect(await ref.ask.mend()).toBe(true)
    expect(await leaving).toMatchObject({ left: [] })
    expect(await ref.ask.remaining()).toBe(0)
  })
  expect(problems).toEqual([])
})

test('a restart frees a lock that has moved', async () => {
  await scenario(async ({ cluster, locks, ref, isFree }) => {
    await ref.ask.take(locks)
    await ref.move(node('c'))
    await expect(ref.ask.crash()).rejects.toThrow('crash')
    await cluster.system('a').sleep(100)
    expect(await isFree()).toBe(true)
  })
})

let sleep: (ms: number) => Promise<void>
const writing = goroutine(import.meta, 'writing', () => sleep(1_000))
const cleaningUp = {
  'its stopping hook': behavior(import.meta, {
    name: 'flusher',
    ...definition,
    supervision: { onFault: 'restart' },
    stopping: () => sleep(1_000),
  }),
  'its goroutine': behavior(import.meta, {
    name: 'writer',
    ...definition,
    started: ctx => void ctx.go(writing(), { localName: 'write', kind: 'job' }),
    supervision: { onFault: 'restart' },
  }),
}

test.for([
  ['stop', 'its stopping hook'],
  ['stop', 'its goroutine'],
  ['restart', 'its stopping hook'],
  ['restart', 'its goroutine'],
] as const)('a %s frees the lock only when %s has ended', async ([end, code]) => {
  await scenario(async ({ cluster, locks, isFree }) => {
    const a = cluster.system('a')
    sleep = ms => cluster.system('b').sleep(ms)
    const ref = await a.spawn(cleaningUp[code], undefined, { on: node('b', 1) })
    await ref.ask.take(locks)
    if (end === 'stop') void ref.stop()
    else ref.tell.take(undefined as never)
    await a.sleep(500)
    expect(await isFree()).toBe(false)
    await a.sleep(700)
    expect(await isFree()).toBe(true)
  })
})

test('a stopping hook can take the lock of its actor again, and it is free when the stop resolves', async () => {
  let flushes = 0
  const flusher = behavior(import.meta, {
    name: 'flusher with a lock of its own',
    state: (locks: Locks | undefined) => ({ ...definition.state(), locks }),
    handlers: definition.handlers,
    stopping: ({ state: { locks } }) => locks && mutex(locks, 'it').using(() => void flushes++),
  })
  const run = async (sim: Simulation): Promise<void> => {
    const locks = await sim.spawn(lockServer)
    for (const init of [locks, undefined]) {
      const ref = await sim.spawn(flusher, init)
      await ref.ask.take(locks)
      await ref.stop()
      expect(await (await mutex(locks, 'it').tryAcquire())?.release()).toBe(true)
    }
    expect(flushes).toBe(1)
  }
  await simulate(1, run, { threads: 0 })
})

test('a lock from a checkpoint is lost', async () => {
  await scenario(async ({ cluster, locks }) => {
    const ref = await cluster.system('a').spawn(saved, undefined, { on: node('b', 1) })
    await ref.ask.take(locks)
    await ref.move(node('b', 2))
    expect(await ref.ask.remaining()).toBeGreaterThan(0)
    cluster.system('b').loseThread(2)
    await cluster.system('a').sleep(500)
    expect(await ref.ask.remaining()).toBe(0)
  })
})

test('an idle key keeps a state that has a released lock', async () => {
  const problems = await scenario(async ({ cluster, locks }) => {
    const key = (await cluster.system('a').spawn(sharded(saved, { shards: 1, idle: 500 }))).at('k')
    await key.ask.take(locks)
    await key.ask.release()
    await cluster.system('a').sleep(2_000)
    expect([await key.ask.remaining(), await key.ask.release()]).toEqual([0, false])
  })
  expect(problems).toEqual([])
})

test('a key keeps its lock when it follows its shard, and beyond its `idle`', async () => {
  const problems = await scenario(async ({ cluster, locks }) => {
    const key = (await cluster.system('a').spawn(sharded(holder, { idle: LEASE_MS }))).at('k')
    await key.ask.take(locks)
    await cluster.join('d')
    for (const name of ['b', 'c', 'd']) expect(await cluster.leave(name)).not.toHaveProperty('cut')
    await cluster.system('a').sleep(2 * LEASE_MS)
    expect(await key.ask.release()).toBe(true)
  })
  expect(problems).toEqual([])
})
