// A store that is offered more than it can do keeps answering in time. Any load that fits is served whole.
import { importActors, persistent, remind, transaction, workflow } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { MemoryStore, SimDatabase } from '../../../actors/test/fixtures/store-access.ts'
import { type Group, open, outcome, script } from './script.ts'

const OPERATIONS_PER_SECOND = 100
const REFUSED = 'not-stored, ran: no'
afterEach(() => void vi.restoreAllMocks())

function run(body: (sim: Simulation, group: Group) => Promise<void>): Promise<void> {
  return simulate(
    1,
    async sim => {
      sim.on('storeChanged', () => {})
      await body(sim, await open(sim, script(), { idle: 600_000 }))
    },
    { threads: 1, askDeadline: 5_000, steps: 10_000_000 },
  )
}
/** Makes the database apply one operation after another, at a fixed rate. Returns a list that gets the time of each batch. */
function throttle(sim: Simulation): number[] {
  let queue = Promise.resolve()
  const times: number[] = []
  vi.spyOn(SimDatabase.prototype, 'exchange').mockImplementation(async function (this: SimDatabase, batch) {
    const since = sim.now()
    await (queue = queue.then(() => sim.sleep((batch.operations.length * 1_000) / OPERATIONS_PER_SECOND)))
    times.push(sim.now() - since)
    return await MemoryStore.prototype.exchange.call(this, batch)
  })
  return times
}
/** Makes calls at a steady rate, and returns their pending outcomes. */
async function offer(sim: Simulation, perSecond: number, seconds: number, call: () => Promise<unknown>) {
  const calls: Promise<unknown>[] = []
  for (let tick = 1; tick <= seconds * 10; tick++) {
    while (calls.length < (tick * perSecond) / 10) calls.push(outcome(call()))
    await sim.sleep(100)
  }
  return calls
}
const errorsOf = async (calls: Promise<unknown>[]) => (await Promise.all(calls)).filter(one => typeof one === 'string')
const burst = (group: Group, count: number, deadline = 5_000) =>
  Array.from({ length: count }, (_, n) => outcome(group.at(`${n}`).with({ deadline }).ask.add(1)))

test.each([
  ['cold', 1.5],
  ['cold', 3],
  ['cold', 10],
  ['warm', 3],
])('%s keys at %d times the capacity get 80 percent of it, and all is normal 5 s later', (kind, factor) =>
  run(async (sim, group) => {
    const [keys, capacity] = kind === 'warm' ? [1_500, OPERATIONS_PER_SECOND] : [Infinity, OPERATIONS_PER_SECOND / 2]
    if (kind === 'warm') await Promise.all(burst(group, keys))
    throttle(sim)
    let next = 0
    const call = () => group.at(`${next++ % keys}`).ask.add(1)
    void (await offer(sim, factor * capacity, 18, call))
    const during = await offer(sim, factor * capacity, 6, call)
    void (await offer(sim, capacity / 2, 5, call))
    expect(await errorsOf(await offer(sim, capacity / 2, 3, call))).toEqual([])
    const errors = await errorsOf(during)
    expect(new Set(errors)).toEqual(new Set([REFUSED]))
    expect((during.length - errors.length) / 6).toBeGreaterThan(0.8 * capacity)
  }),
)

test('under overload no tell is lost, no refused call runs, and reads of awake keys and patient calls are served', () =>
  run(async (sim, group) => {
    await group.at('awake').ask.add(1)
    throttle(sim)
    let next = 0
    const calls = await offer(sim, 200, 8, () => group.at(`${next++}`).ask.add(1))
    expect(await group.at('awake').ask.state()).toMatchObject({ count: 1 })
    const patient = group.at('patient').with({ deadline: 120_000 }).ask.add(1)
    let told = 0
    void (await offer(sim, 200, 8, async () => group.at(`${told++}`).tell.note('told')))
    expect(await patient).toBe(1)
    expect(await errorsOf(calls)).toContain(REFUSED)
    vi.restoreAllMocks()
    await sim.sleep(60_000)
    for (const [n, result] of (await Promise.all(calls)).entries()) {
      const { count, log } = await group.at(`${n}`).ask.state()
      expect(log).toEqual(['told'])
      if (result === REFUSED || result === 1) expect(count).toBe(result === 1 ? 1 : 0)
    }
  }))

test('a burst that fits its deadlines is served whole, and impatient calls pass it', () =>
  run(async (sim, group) => {
    throttle(sim)
    let next = 0
    const call = (deadline: number) => () => group.at(`${next++}`).with({ deadline }).ask.add(1)
    const [patient, impatient] = await Promise.all([offer(sim, 100, 12, call(20_000)), offer(sim, 2, 12, call(2_000))])
    expect(await errorsOf(patient)).toEqual([])
    expect(await errorsOf(impatient)).toEqual([])
  }))

test.each([
  [2_400, 0.1],
  [150, 2.3],
  [60, 22],
])('%d calls a second for %d s just fit their deadlines', (perSecond, seconds) =>
  run(async (sim, group) => {
    await group.at('first').ask.add(1)
    throttle(sim)
    let next = 0
    expect(await errorsOf(await offer(sim, perSecond, seconds, () => group.at(`${next++}`).ask.add(1)))).toEqual([])
  }),
)

describe('bulk work does not starve other callers, and comes to its end', () => {
  const KEYS = Array.from({ length: 1_000 }, (_, n) => `${n}`)
  const LONG = { deadline: 300_000 }
  let world: Simulation
  let done = 0
  const count = (state = { count: 0 }): void => {
    state.count++
    done++
  }
  const bulk = script(
    {
      set: (ctx): void => count(ctx.state),
      setLater: ctx => world.sleep(200).then(() => count(ctx.state)),
      plan: ctx => remind(ctx, 'set', { in: 15_000 }),
      tellAll: ctx => KEYS.forEach(key => (ctx.group(bulk) as Group).at(key).tell.set()),
    },
    {},
    'bulk',
  )
  const job = workflow(import.meta, {
    name: 'job',
    run: async ctx => (await ctx.step('first', () => 1), await ctx.step('second', () => count())),
  })
  const inTransaction = (sim: Simulation, group: Group, key: string) =>
    transaction(sim, [group.at(key), group.at(`with ${key}`)], one => one.ask.set!(), LONG)
  const ways: Record<string, (sim: Simulation, group: Group) => unknown> = {
    asks: (_, group) => KEYS.map(key => group.at(key).with(LONG).ask.set()),
    'asks that await': (_, group) => KEYS.map(key => group.at(key).with(LONG).ask.setLater()),
    tells: (_, group) => KEYS.map(key => group.at(key).tell.set()),
    'stored tells': (_, group) => group.at('sender').tell.tellAll(),
    transactions: (sim, group) => KEYS.map(key => inTransaction(sim, group, key)),
    reminders: async (sim, group) => {
      await Promise.all(KEYS.map(key => group.at(key).ask.plan()))
      await sim.sleep(14_000)
    },
    jobs: async sim => {
      const jobs = await sim.spawn(sharded(job))
      for (const key of KEYS) jobs.at(key).tell.start()
    },
    importActors: sim => {
      const actors = KEYS.map(key => ({ key, state: { count: 0, log: [] }, version: 1, timers: [] }))
      void importActors(sim, persistent(bulk), actors).then(({ imported }) => (done = imported))
    },
  }
  test.for(Object.keys(ways))('%s', way =>
    run(async (sim, group) => {
      ;[world, done] = [sim, 0]
      await group.at('first').ask.add(1)
      await ways[way]!(sim, await open(sim, bulk, { idle: 600_000 }))
      throttle(sim)
      let next = 0
      expect(await errorsOf(await offer(sim, 20, 8, () => group.at(`${next++}`).ask.add(1)))).toEqual([])
      while (done < KEYS.length && sim.now() < 200_000) await sim.sleep(1_000)
      expect(done).toBe(KEYS.length)
    }),
  )
})

test('bulk work keeps the queue at the store short, as the callers of other threads cannot pass it', () =>
  run(async (sim, group) => {
    const times = throttle(sim)
    for (let n = 0; n < 1_000; n++) group.at(`${n}`).tell.add(1)
    await sim.sleep(5_000)
    times.length = 0
    await sim.sleep(5_000)
    expect(times.reduce((sum, ms) => sum + ms) / times.length).toBeLessThan(120)
  }))

test('a patient ask gets its share in a flood', () =>
  run(async (sim, group) => {
    throttle(sim)
    let next = 0
    const flooding = offer(sim, 100, 12, () => group.at(`${next++}`).ask.add(1))
    await sim.sleep(3_000)
    const patient = group.at('patient').with({ deadline: 120_000 }).ask.add(1)
    expect(await Promise.race([patient, flooding.then(() => 'too late')])).toBe(1)
    await Promise.all(await flooding)
  }))

test('a distant store absorbs a burst in larger batches', () =>
  run(async (sim, group) => {
    sim.store.delay = 1_200
    let next = 0
    const call = () => group.at(`steady ${next++}`).ask.add(1)
    await call().catch(() => {})
    const calls = [...(await offer(sim, 80, 6, call)), ...burst(group, 800), ...(await offer(sim, 80, 5, call))]
    expect(await errorsOf(calls)).toEqual([])
  }))

test('a store that is both distant and slow serves two thirds of its capacity', () =>
  run(async (sim, group) => {
    sim.store.delay = 600
    throttle(sim)
    let next = 0
    const call = () => group.at(`${next++}`).ask.add(1)
    await call()
    expect(await errorsOf(await offer(sim, 33, 20, call))).toEqual([])
  }))

test('calls wait for a store that is down', () =>
  run(async (sim, group) => {
    let next = 0
    const call = () => group.at(`${next++}`).ask.add(1)
    await call()
    sim.store.isDown = true
    const calls = await offer(sim, 100, 8, call)
    sim.store.isDown = false
    calls.push(...(await offer(sim, 100, 2, call)))
    expect(await errorsOf(calls)).not.toContain(REFUSED)
    expect(await errorsOf(calls.slice(500))).toEqual([])
  }))
