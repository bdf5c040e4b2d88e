// A store that is offered more than it can do keeps answering in time. Any load that fits is served whole.
import { simulate, type Simulation } from '@troupe/actors/testing'
import { afterEach, expect, test, vi } from 'vitest'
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
/** Makes the database apply one operation after another, at a fixed rate. */
function throttle(sim: Simulation): void {
  let queue = Promise.resolve()
  vi.spyOn(SimDatabase.prototype, 'exchange').mockImplementation(async function (this: SimDatabase, batch) {
    await (queue = queue.then(() => sim.sleep((batch.operations.length * 1_000) / OPERATIONS_PER_SECOND)))
    return await MemoryStore.prototype.exchange.call(this, batch)
  })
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
    const calls = await offer(sim, 450, 4, () => group.at(`${next++}`).ask.add(1))
    expect(await outcome(group.at('awake').ask.add(1))).toBe(REFUSED)
    expect(await group.at('awake').ask.state()).toMatchObject({ count: 1 })
    const patient = group.at('patient').with({ deadline: 120_000 }).ask.add(1)
    let told = 0
    void (await offer(sim, 150, 12, async () => group.at(`${told++}`).tell.note('told')))
    expect(await patient).toBe(1)
    vi.restoreAllMocks()
    await sim.sleep(60_000)
    for (const [n, result] of (await Promise.all(calls)).entries()) {
      const { count, log } = await group.at(`${n}`).ask.state()
      expect(log).toEqual(['told'])
      if (result === REFUSED || result === 1) expect(count).toBe(result === 1 ? 1 : 0)
    }
  }))

test('a burst that fits its deadlines is served whole, beside calls that are too impatient for it', () =>
  run(async (sim, group) => {
    throttle(sim)
    let next = 0
    const call = (deadline: number) => () => group.at(`${next++}`).with({ deadline }).ask.add(1)
    const [patient, impatient] = await Promise.all([offer(sim, 100, 12, call(20_000)), offer(sim, 2, 12, call(500))])
    expect(await errorsOf(patient)).toEqual([])
    expect(await errorsOf(impatient)).toContain(REFUSED)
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
