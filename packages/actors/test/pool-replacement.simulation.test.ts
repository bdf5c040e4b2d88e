// Calls to a pool while one of its members is being replaced, for each way in which a member ends.
//
// SEEDS in the environment sets the number of seeds.
import { behavior, broadcast, pool, type PoolOptions, type Ref, thread } from '@troupe/actors'
import { simulate, type Simulation, type SimulationOptions } from '@troupe/actors/testing'
import { describe, expect, test } from 'vitest'

const SEEDS = Number(process.env['SEEDS'] ?? 2)
const LIMITS = { timeout: 20_000 + SEEDS * 2_000 }
const STRATEGIES = ['leastBusy', 'roundRobin', 'byKey'] as const
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const homeOf = (id: string): number => Number(/#(\d+)/.exec(id)![1])

/** `onHang` gets the id of each member that begins to hang. `startMs`: how long a member takes to start. */
const world = { sim: undefined as unknown as Simulation, onHang: (_id: string): void => {}, startMs: 0 }
const never = (): Promise<void> => new Promise(() => {})
const parts = {
  state: () => ({ numbers: [] as number[] }),
  started: () => world.sim.sleep(world.startMs),
  stopping: () => world.sim.sleep(50),
}

export const converter = behavior(import.meta, {
  name: 'converter',
  ...parts,
  supervision: { onFault: error => (String(error).includes('escalate') ? 'escalate' : 'stop') },
  options: { overrun: { deadline: 10 } },
  handlers: {
    who: (ctx, _key: string) => ctx.self.id,
    note: (ctx, _key: string, number: number) => void ctx.state.numbers.push(number),
    numbers: (ctx, _key: string) => ctx.state.numbers,
    hang: (ctx, _key: string) => (world.onHang(ctx.self.id), never()),
    fail(_ctx, decision: string): never {
      throw new Error(decision)
    },
    overrun: (_ctx, _key: string) => never(),
    quit: (ctx, _key: string): Promise<void> => ctx.self.stop({ drain: false }),
  },
})
export const saved = behavior(import.meta, {
  name: 'saved',
  checkpoint: 'turn',
  state: () => ({ calls: 0 }),
  handlers: {
    call: (ctx, _key: string) => ++ctx.state.calls,
    hang: (ctx, _key: string) => (world.onHang(ctx.self.id), never()),
  },
})

async function search(run: (sim: Simulation) => Promise<void>, options: SimulationOptions = {}): Promise<void> {
  const quietly = (sim: Simulation): Promise<void> => {
    for (const event of ['fault', 'deadLetter', 'threadLost', 'quarantined'] as const) sim.on(event, () => {})
    Object.assign(world, { sim, startMs: 0, onHang: () => void sim.sleep(5).then(() => sim.loseThread(1)) })
    return run(sim)
  }
  for (let seed = 0; seed < SEEDS; seed++)
    await simulate(seed, quietly, { threads: 1, askDeadline: 30_000, ...options })
}
const open = (sim: Simulation, options: PoolOptions): Promise<Ref<typeof converter>> =>
  sim.spawn(pool(converter, options))

const ENDS: Record<string, (ref: Ref<typeof converter>) => Promise<unknown>> = {
  'loses its thread': ref => ref.ask.hang('key'),
  'stops at a fault': ref => ref.ask.fail('stop'),
  escalates: ref => ref.ask.fail('escalate'),
  'overruns its turn': ref => ref.ask.overrun('key'),
  'stops itself': ref => ref.ask.quit('key'),
}

describe.each(STRATEGIES)('%s', strategy => {
  test.each(Object.keys(ENDS))('calls made after a member %s go to its replacement, in order', LIMITS, end =>
    search(async sim => {
      const ref = await open(sim, { strategy })
      for (const _ of range(4)) {
        const before = await ref.ask.who('key')
        await ENDS[end]!(ref).catch(() => {})
        for (const number of range(10)) ref.tell.note('key', number)
        const noted = broadcast(ref, 'numbers', 'key')
        const after = ref.ask.who('key')
        expect(await noted).toEqual([range(10)])
        // A member that a fault ends starts afresh in place, and keeps its id.
        expect((await after) === before).toBe(end !== 'loses its thread' && end !== 'stops itself')
      }
    }),
  )

  test.each(['stop', 'escalate', 'overrun'])(
    'the messages queued for a pool member are still handled after a fault ends that member: %s',
    LIMITS,
    how =>
      search(async sim => {
        const ref = await open(sim, { strategy })
        ref.tell.note('key', -1)
        if (how === 'overrun') ref.tell.overrun('key')
        else ref.tell.fail(how)
        for (const number of range(10)) ref.tell.note('key', number)
        expect(await ref.ask.numbers('key')).toEqual(range(10))
      }),
  )

  test('a member with a checkpoint keeps its state, and the one after its quarantine gets the next call', LIMITS, () =>
    search(async sim => {
      const ref = await sim.spawn(pool(saved, { strategy }))
      const calls = [await ref.ask.call('key')]
      for (const _ of range(5)) {
        await ref.ask.hang('key').catch(() => {})
        calls.push(await ref.ask.call('key'))
      }
      expect(calls.slice(0, 3)).toEqual([1, 2, 3])
    }),
  )

  test('a member on a thread that is not replaced is followed by one on another thread', LIMITS, () =>
    search(
      async sim => {
        world.onHang = id => void sim.sleep(5).then(() => sim.loseThread(homeOf(id)))
        const ref = await open(sim, { strategy, size: 1 })
        await ref.ask.hang('key').catch(() => {})
        expect(await ref.ask.who('key')).toContain('converter')
      },
      { threads: 2, replaceThreads: false },
    ),
  )
})

test('crashing inputs in a row do not count as members that cannot start', LIMITS, () =>
  search(async sim => {
    const ref = await open(sim, {})
    for (const _ of range(7)) await expect(ref.ask.hang('key')).rejects.toMatchObject({ code: 'thread-lost' })
    expect(await ref.ask.who('key')).toContain('converter')
  }),
)

test('the keys of other members do not wait for a slow replacement', LIMITS, () =>
  search(async sim => {
    const ref = await open(sim, { strategy: 'byKey', size: 2 })
    const keys = range(10).map(String)
    const members = await Promise.all(keys.map(key => ref.ask.who(key)))
    world.startMs = 2_000
    await ref.ask.quit(keys[0]!)
    const waiting = ref.ask.who(keys[0]!)
    const other = members.findIndex(id => id !== members[0])
    expect(await ref.with({ deadline: 500 }).ask.who(keys[other]!)).toBe(members[other])
    expect(await waiting).not.toBe(members[0])
  }),
)

test('a flood that waits for a replacement stays in order, and within the mailbox', LIMITS, () =>
  search(
    async sim => {
      const ref = await open(sim, { strategy: 'byKey' })
      world.startMs = 500
      await ref.ask.quit('key')
      for (const number of range(2_000)) {
        ref.tell.note('key', number)
        if (number % 100 === 0) await ref.ready()
      }
      expect(await ref.ask.numbers('key')).toEqual(range(2_000))
    },
    { mailbox: { capacity: 600 } },
  ),
)

test('a wait for a replacement may be longer than the limit of a turn', LIMITS, () =>
  search(
    async sim => {
      const ref = await open(sim, { size: 2, strategy: 'roundRobin' })
      const [, second] = [await ref.ask.who('key'), await ref.ask.who('key')]
      world.startMs = 60
      await ref.ask.quit('key')
      const ids = await Promise.all(range(3).map(() => ref.ask.who('key')))
      expect([ids[0], ids[2]]).toEqual([second, second])
    },
    { turnLimit: 80 },
  ),
)

test.each(['stop', 'drain', 'move'])('a pool can %s while calls wait for a replacement', LIMITS, action =>
  search(
    async sim => {
      const ref = await open(sim, { size: 1 })
      await ref.ask.quit('key')
      const waiting = Promise.allSettled(range(3).map(() => ref.ask.who('key')))
      await sim.sleep(1)
      await (action === 'move' ? ref.move(thread(2)) : ref.stop({ drain: action === 'drain' }))
      const outcomes = (await waiting).map(one => (one.status === 'fulfilled' ? 'answered' : one.reason.code))
      expect(outcomes).toEqual(range(3).map(() => (action === 'stop' ? 'stopped' : 'answered')))
    },
    { threads: 2 },
  ),
)

test('a burst of messages that each make a pool member fail does not stop the whole pool', LIMITS, () =>
  search(async sim => {
    const ref = await open(sim, { size: 2 })
    for (const _ of range(30)) ref.tell.fail('stop')
    await sim.sleep(5_000)
    expect(await ref.ask.who('key')).toContain('converter')
  }),
)
