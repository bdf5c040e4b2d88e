// The shard of a singleton that a node of release 8 has spawned has no timer that starts the singleton.
import { behavior, thread } from '@troupe/actors'
import { simulate } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'
import { shardCoordinator } from '../src/sharding/shard-coordinator.ts'
import { singleton } from '../src/sharding/singleton.ts'
import { scheduleStarts } from '../src/sharding/singleton-start.ts'

vi.mock('../src/sharding/singleton-start.ts', { spy: true })

test('a shard without that timer gets it when it moves', async () => {
  let starts = 0
  const started = (_ctx: unknown, why: string): void => void (starts += Number(why === 'spawned'))
  const poller = behavior(import.meta, { name: 'poller', state: () => 0, started, handlers: {} })
  vi.mocked(scheduleStarts).mockReturnValueOnce(undefined as never) // as release 8
  await simulate(1, async sim => {
    const ref = await sim.spawn(singleton(poller))
    await sim.sleep(500)
    await ref.stop()
    starts = 0
    await sim.sleep(2_000)
    expect(starts).toBe(0)
    const { routers } = await (await sim.lookup(shardCoordinator, 'poller'))!.ask.table(0)
    for (const to of [1, 2]) await routers[0]!.move(thread(to))
    await sim.sleep(2_000)
    expect(starts).toBe(1)
  })
})
