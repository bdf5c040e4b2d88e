// The store's gate must not take a distant database with uneven latency for an overloaded one.
import { persistent } from '@troupe/actors/persistent'
import { simulate } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryStore, SimDatabase } from '../../packages/actors/test/fixtures/store-access.ts'
import { tally } from './actors.ts'
import { OPTIONS } from './simulated.ts'

/** Their number is prime, so that each burst meets them in another order. */
const ROUND_TRIPS_MS = [125, 480, 200, 500, 140, 330, 450]

test('bursts between calms are answered in time by a database whose round trips vary from 125 to 500 ms', () =>
  simulate(
    1,
    async sim => {
      const tallies = await sim.spawn(sharded(persistent(tally)))
      let batches = 0
      const exchange = vi.spyOn(SimDatabase.prototype, 'exchange')
      onTestFinished(() => exchange.mockRestore())
      exchange.mockImplementation(async function (this: SimDatabase, batch) {
        await sim.sleep(ROUND_TRIPS_MS[batches++ % ROUND_TRIPS_MS.length]!)
        return await MemoryStore.prototype.exchange.call(this, batch)
      })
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
