// The store's gate must not take a distant database with uneven latency for an overloaded one.
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStore, SimDatabase } from '../../packages/actors/test/fixtures/store-access.ts'
import { tally } from './actors.ts'
import { OPTIONS } from './simulated.ts'

/** Their number is prime, so that each burst meets them in another order. */
const ROUND_TRIPS_MS = [125, 480, 200, 500, 140, 330, 450]

function delayBatches(sim: Simulation, nextMs: () => number): void {
  const exchange = vi.spyOn(SimDatabase.prototype, 'exchange')
  onTestFinished(() => exchange.mockRestore())
  exchange.mockImplementation(async function (this: SimDatabase, batch) {
    await sim.sleep(nextMs())
    return await MemoryStore.prototype.exchange.call(this, batch)
  })
}

test.each<[string, nearCalls: number, roundTripsMs: number[]]>([
  [
    'that takes five of them for a new connection',
    0,
    [300, 1_500, 300, 620, 300, 300, 900, 300, 300, 300, 310, 600, 300],
  ],
  [
    'that has been near, and whose connections are often in use',
    10,
    [303, 620, 606, 310, 305, 443, 470, 306, 303, 580, 304],
  ],
])('ten calls a second are all answered, with round trips of 300 ms, by a database %s', (_, nearCalls, roundTripsMs) =>
  simulate(
    1,
    async sim => {
      const tallies = await sim.on('storeChanged', () => {}).spawn(sharded(persistent(tally)))
      const outcomes: Promise<unknown>[] = []
      let batches = 0
      delayBatches(sim, () =>
        outcomes.length <= nearCalls && nearCalls > 0 ? 2 : roundTripsMs[batches++ % roundTripsMs.length]!,
      )
      for (; outcomes.length < 130; await sim.sleep(100))
        outcomes.push(tallies.at(`${outcomes.length}`).ask.work().catch(String))
      expect(new Set(await Promise.all(outcomes))).toEqual(new Set([undefined]))
    },
    OPTIONS,
  ),
)

test.each([0, 1, 2, 3])(
  'forty calls a second are all answered by a near database that becomes distant, and stalls (%i)',
  offset =>
    simulate(
      1,
      async sim => {
        const tallies = await sim.on('storeChanged', () => {}).spawn(sharded(persistent(tally)))
        const roundTripsMs = [300, 1_500, 300, 620, 300, 300, 900, 300, 300, 300, 310, 600, 300]
        const outcomes: Promise<unknown>[] = []
        let batches = offset
        delayBatches(sim, () => (outcomes.length <= 40 ? 2 : roundTripsMs[batches++ % roundTripsMs.length]!))
        for (; outcomes.length < 500; await sim.sleep(25))
          outcomes.push(tallies.at(`${outcomes.length}`).ask.work().catch(String))
        expect((await Promise.all(outcomes)).filter(outcome => outcome !== undefined).length).toBe(0)
      },
      OPTIONS,
    ),
)

test('bursts between calms are answered in time by a database whose round trips vary from 125 to 500 ms', () =>
  simulate(
    1,
    async sim => {
      const tallies = await sim.spawn(sharded(persistent(tally)))
      let batches = 0
      delayBatches(sim, () => ROUND_TRIPS_MS[batches++ % ROUND_TRIPS_MS.length]!)
      let keys = 0
      const call = () => tallies.at(`${keys++}`).ask.work()
      for (let round = 0; round < 8; round++) {
        await Promise.all([0, 80, 160].map(ms => sim.sleep(ms).then(call)))
        await sim.sleep(2_000)
        await call()
        const burst = await Promise.allSettled(Array.from({ length: 100 }, call))
        expect(burst.filter(({ status }) => status === 'rejected')).toHaveLength(0)
      }
    },
    OPTIONS,
  ))
