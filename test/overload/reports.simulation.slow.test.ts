// What an operator sees of overload and of endless retries. The reason `memory` needs a real heap, so it is in
// persistent/full-heap.threads.slow.test.ts.
import { event, offload } from '@troupe/actors'
import { retryLog } from '@troupe/actors/internal'
import { anyone, door, gateway } from '@troupe/actors/http'
import { persistent } from '@troupe/actors/persistent'
import { simulate, type Simulation } from '@troupe/actors/testing'
import { sharded } from '@troupe/ring'
import { expect, test } from 'vitest'
import { refusalReasons } from '../../packages/actors/test/fixtures/refusal-reasons.ts'
import { waiter } from './actors.ts'
import { offer } from './load.ts'
import { OPTIONS, throttleStore } from './simulated.ts'
import { serve, SUBJECTS } from './subjects.ts'

const POST = { method: 'POST', headers: { 'content-type': 'application/json' } }

let world: Simulation
export const crunch = offload(import.meta, 'crunch', () => world.sleep(200))

type Load = (sim: Simulation) => Promise<() => Promise<unknown>>
const byDoor =
  (name: string): Load =>
  async sim => {
    const service = await serve(sim, SUBJECTS[name]!)
    throttleStore(sim)
    return () => service.api.fetch(new Request(`http://localhost${service.pathOf(service.nextKey())}`, POST))
  }
const hangingUp: Load = async sim => {
  const api = gateway(sim, { one: door(await sim.spawn(waiter), { calls: ['work'], allow: anyone }) })
  return () => {
    const patience = new AbortController()
    void sim.sleep(500).then(() => patience.abort())
    return api.fetch(new Request('http://localhost/one/work', { ...POST, signal: patience.signal }))
  }
}

test.each<[reason: string, rate: number, Load]>([
  ['actor', 0.06, byDoor('actor')],
  ['thread', 0.06, byDoor('sharded-cold')],
  ['offload', 0.06, async sim => () => sim.run(crunch.with({ deadline: 5_000 }))],
  ['lock', 0.06, byDoor('lock')],
  ['replicas', 0.06, byDoor('replicated')],
  ['store', 0.15, byDoor('stored-cold')],
  ['door', 0.06, hangingUp],
])('the metrics count refusals for the reason %s', (reason, rate, load) =>
  simulate(
    1,
    async sim => {
      world = sim.on('storeChanged', () => {}).on('fault', () => {})
      const call = await load(sim)
      await Promise.all(await offer(sim, rate, 7_000, () => call().catch(() => {})))
      // A door only shortens deadlines. The actor then refuses what it cannot do by them.
      expect(await refusalReasons(sim)).toEqual(new Set(reason === 'door' ? ['door', 'actor'] : [reason]))
    },
    { ...OPTIONS, threads: reason === 'replicas' ? 3 : 1 },
  ),
)

function withLog(body: (sim: Simulation, lines: readonly string[]) => Promise<void>): Promise<void> {
  const lines: string[] = []
  return simulate(
    1,
    sim =>
      body(
        sim
          .on('fault', () => {})
          .on('deadLetter', () => {})
          .on('log', ({ text }) => lines.push(text)),
        lines,
      ),
    OPTIONS,
  )
}

test('subscriptions that keep failing are reported once', () =>
  withLog(async (sim, lines) => {
    const keys = await sim.spawn(sharded(persistent(waiter)))
    sim.on('storeChanged', () => {}).store.isDown = true
    for (const key of 'ab') event('said').on(sim, keys.at(key), () => {})
    await sim.sleep(50_000)
    expect(lines).toEqual([])
    await sim.sleep(100_000)
    expect(lines).toEqual([expect.stringMatching(/cannot follow the event 'said'.*goes on: .+/)])
  }))

test('a task is reported only if one of its keys fails without a success or a long pause', () =>
  withLog(async (sim, lines) => {
    const retries = retryLog(sim)
    for (let round = 0; round < 50; round++) {
      retries.failed('mend', 'why')
      retries.succeeded('mend')
      retries.failed('vary', 'why', `${round}`)
      if (round % 13 === 0) retries.failed('pause', 'why')
      retries.failed('last', 'why', 'a')
      retries.succeeded('last', 'b')
      await sim.sleep(10_000)
    }
    expect(lines).toEqual([expect.stringContaining('cannot last')])
  }))
