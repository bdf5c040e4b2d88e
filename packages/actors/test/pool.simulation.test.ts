// Pools on simulated threads, from many seeds: the three strategies, supervision, thread loss, and stopping as one.
//
// SEEDS in the environment sets the number of seeds.
import { ActorStopped, type Events, InvalidCall, pool, type PoolOptions, type Ref, SpawnFailed } from '@troupe/actors'
import { simulate, type Simulation, type SimulationOptions } from '@troupe/actors/testing'
import { expect, expectTypeOf, test } from 'vitest'
import { clerk, customer, passing, quitter } from './fixtures/pools.ts'

const SEEDS = Number(process.env['SEEDS'] ?? 3)
const LIMITS = { timeout: 20_000 + SEEDS * 500 }
const THREADS = 3

type Office = Ref<typeof clerk>

async function search(run: (sim: Simulation) => Promise<void>, options: SimulationOptions = {}): Promise<void> {
  for (let seed = 0; seed < SEEDS; seed++) await simulate(seed, run, { threads: THREADS, ...options })
}
function record<E extends keyof Events>(sim: Simulation, event: E): Events[E][] {
  const events: Events[E][] = []
  sim.on(event, data => events.push(data))
  return events
}
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const open = (sim: Simulation, options?: PoolOptions): Promise<Office> => sim.spawn(pool(clerk, options), 'post')
const askWho = (office: Office, times: number): Promise<string[]> =>
  Promise.all(range(times).map(() => office.ask.who()))
/** The thread of an actor's spawn is in its id. */
const homeOf = (id: string): number => Number(/#(\d+)/.exec(id)![1])

test('by default each host thread has one member, and the router is with its spawner', LIMITS, () =>
  search(async sim => {
    const office = await sim.spawn(pool(clerk), 'post', { name: 'main' })
    expectTypeOf(office).toEqualTypeOf<Office>()
    expect([...new Set(await askWho(office, 12))].map(homeOf).toSorted((a, b) => a - b)).toEqual([1, 2, 3])
    expect(homeOf(office.id)).toBe(0)
    expect((await sim.lookup(pool(clerk), 'main'))?.id).toBe(office.id)
    expect(await (await sim.spawn(customer)).ask.visit(office)).toBe('post')
  }),
)

test('a system of one thread has all members on it', LIMITS, () =>
  search(
    async sim => {
      expect(new Set(await askWho(await open(sim, { size: 2 }), 4)).size).toBe(2)
    },
    { threads: 0 },
  ),
)

test('roundRobin gives each member a message in turn', LIMITS, () =>
  search(async sim => {
    const ids = await askWho(await open(sim, { size: 4, strategy: 'roundRobin' }), 12)
    expect(new Set(ids).size).toBe(4)
    expect(ids.slice(4)).toEqual(ids.slice(0, 8))
  }),
)

test('leastBusy passes over a member that is in a long turn, and uses it again afterwards', LIMITS, () =>
  search(async sim => {
    const office = await open(sim, { size: 2 })
    const gate = sim.channel<void>()
    const waiting = office.with({ deadline: 60_000 }).ask.wait(gate)
    const others = new Set<string>()
    for (const _ of range(6)) {
      others.add(await office.ask.who())
      await sim.sleep(400)
    }
    await gate.send()
    expect(others.size).toBe(1)
    expect(others.has(await waiting)).toBe(false)
    await sim.sleep(100)
    expect(new Set(await askWho(office, 2)).size).toBe(2)
  }),
)

test('leastBusy uses a member again whose messages have expired without a turn', LIMITS, () =>
  search(async sim => {
    record(sim, 'deadLetter')
    const office = await open(sim, { size: 2 })
    const gates = [sim.channel<void>(), sim.channel<void>()]
    const waiting = gates.map(gate => office.ask.wait(gate))
    await Promise.allSettled(range(9).map(() => office.with({ deadline: 200 }).ask.who()))
    for (const gate of gates) await gate.send()
    await Promise.all(waiting)
    await sim.sleep(3_000)
    const ids = new Set<string>()
    for (const _ of range(2)) {
      ids.add(await office.ask.who())
      await sim.sleep(100)
    }
    expect(ids.size).toBe(2)
  }),
)

test('byKey keeps the messages of each key with one member and in order, also while members move', LIMITS, () =>
  search(
    async sim => {
      const office = await open(sim, { size: 5, strategy: 'byKey' })
      const keys = range(12).map(index => `key ${index}`)
      for (const number of range(30)) for (const key of keys) office.tell.file(key, number)
      for (const key of keys) expect(await office.ask.filed(key)).toEqual(range(30))
      expect(new Set(await Promise.all(keys.map(key => office.ask.who(key)))).size).toBeGreaterThan(2)
    },
    { balance: 'on' },
  ),
)

test('byKey refuses a message without a key, and goes on', LIMITS, () =>
  search(async sim => {
    const faults = record(sim, 'fault')
    const office = await open(sim, { strategy: 'byKey' })
    const before = await office.ask.who('ann')
    await expect(office.ask.who()).rejects.toThrow('needs a string or a number')
    expect(await office.ask.who('ann')).toBe(before)
    expect(faults).toMatchObject([{ actor: office.id, decision: 'resume' }])
  }),
)

test(
  'a pool member that faults restarts in place, and one that is stopped by its ref is replaced while the others continue',
  LIMITS,
  () =>
    search(async sim => {
      record(sim, 'fault')
      const office = await open(sim, { size: 3, strategy: 'roundRobin' })
      const before = await askWho(office, 3)
      await Promise.allSettled([office.ask.fail('for now'), office.ask.fail('for good'), office.ask.quit()])
      await sim.sleep(500)
      const after = await askWho(office, 3)
      expect(after.map((id, slot) => id === before[slot])).toEqual([true, true, false])
      expect(after.map(homeOf)).toEqual(before.map(homeOf))
    }),
)

test('a pool stops whose members keep failing', LIMITS, () =>
  search(async sim => {
    const faults = record(sim, 'fault')
    record(sim, 'deadLetter')
    const office = await open(sim, { size: 2 })
    for (const _ of range(6)) {
      await expect(office.ask.fail('for good')).rejects.toThrow('for good')
      await sim.sleep(200)
    }
    await expect(office.ask.who()).rejects.toThrow(ActorStopped)
    expect(faults.at(-1)).toMatchObject({ actor: office.id, decision: 'escalate' })
  }),
)

test('the spawn of a pool fails if a member cannot start', LIMITS, () =>
  search(async sim => {
    const faults = record(sim, 'fault')
    for (const event of ['spawnFailed', 'deadLetter'] as const) record(sim, event)
    await expect(sim.spawn(pool(clerk), 'closed')).rejects.toThrow(SpawnFailed)
    await sim.sleep(100)
    expect(faults.map(({ error }) => String(error)).join()).toContain('the office is closed')
  }),
)

for (const replaceThreads of [true, false]) {
  test(`the members of a lost thread are replaced, with replaceThreads: ${replaceThreads}`, LIMITS, () =>
    search(
      async sim => {
        record(sim, 'threadLost')
        const office = await open(sim, { size: 6, strategy: 'roundRobin' })
        const before = await askWho(office, 6)
        sim.loseThread(2)
        await sim.sleep(1_000)
        const after = await askWho(office, 6)
        expect(after.map((id, slot) => id === before[slot])).toEqual(before.map(id => homeOf(id) !== 2))
      },
      { replaceThreads },
    ),
  )
}

test('stop with drain handles all that the pool has accepted, and ends all members', LIMITS, () =>
  search(async sim => {
    const [lines, dead] = [record(sim, 'log'), record(sim, 'deadLetter')]
    const office = await open(sim, { size: 4 })
    for (const number of range(100)) office.tell.log(String(number))
    await office.stop({ drain: true })
    await sim.sleep(100)
    expect([lines.length, dead]).toEqual([100, []])
    await expect(office.ask.who()).rejects.toThrow(ActorStopped)
  }),
)

test('a pool that is a child ends with its parent', LIMITS, () =>
  search(async sim => {
    record(sim, 'deadLetter')
    const parent = await sim.spawn(customer)
    const office = await parent.ask.open('branch')
    expect(await office.ask.office()).toBe('branch')
    expect(homeOf(office.id)).toBe(homeOf(parent.id))
    await parent.stop()
    await expect(office.ask.who()).rejects.toThrow(ActorStopped)
  }),
)

test('ready() of a pool waits while a member has no room', async () => {
  await simulate(
    1,
    async sim => {
      const dead = record(sim, 'deadLetter')
      const office = await open(sim, { size: 1, strategy: 'roundRobin' })
      const gate = sim.channel<void>()
      office.tell.wait(gate)
      void sim.sleep(900).then(() => gate.send())
      for (const number of range(2_000)) {
        office.tell.file('key', number)
        if (number % 100 === 0) await office.ready()
      }
      expect([await office.ask.filed('key'), dead]).toEqual([range(2_000), []])
    },
    { mailbox: { capacity: 600 } },
  )
})

test('the spawn of a pool says so if a member stops while it starts', LIMITS, () =>
  search(async sim => {
    for (const event of ['fault', 'spawnFailed', 'deadLetter'] as const) record(sim, event)
    await expect(sim.spawn(pool(quitter))).rejects.toThrow(
      /its member pooled\(quitter\)\S+ has stopped while it started/,
    )
  }),
)

test('a wrapper goes inside a pool, and no wrapper or pool goes around one', LIMITS, () =>
  search(async sim => {
    expect(() => passing(pool(clerk))).toThrow('wrap the behavior first: pool(passing(…))')
    expect(() => pool(pool(clerk))).toThrow('is a pool already')
    expect(await (await sim.spawn(pool(passing(clerk)), 'post')).ask.office()).toBe('post')
  }),
)

test('options that make no sense are refused', () => {
  for (const options of [{ size: 0 }, { size: 1.5 }, { size: 1e9 }, { strategy: 'random' }, { sizes: 2 }, null]) {
    expect(() => pool(clerk, options as PoolOptions)).toThrow(InvalidCall)
  }
  for (const what of [undefined, {}, 'clerk']) expect(() => pool(what as never)).toThrow(InvalidCall)
})
