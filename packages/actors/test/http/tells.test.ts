import { after, behavior, select, thread } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { simulate } from '@troupe/actors/testing'
import { expect, test, vi } from 'vitest'
import { receiver } from '../../src/hosting/host.ts'

const worker = behavior(import.meta, {
  name: 'told-worker',
  state: () => ({}),
  handlers: { quick: () => {}, slow: async () => void (await select({ later: after(1_000) })) },
})

test.each([
  ['quick', 0],
  ['slow', 1],
])('a gateway confirms a tell to a %s handler with %i probes', (name, probes) =>
  simulate(
    1,
    async system => {
      const ref = await system.spawn(worker, undefined, { on: thread(1) })
      const api = gateway(system, { worker: door(ref, { calls: ['quick', 'slow'], allow: anyone }) })
      const flush = vi.spyOn(receiver(system).core.calls, 'flush')
      const { status } = await api.fetch(new Request(`http://localhost/worker/${name}?tell`, { method: 'POST' }))
      expect([status, flush.mock.calls.length]).toEqual([202, probes])
    },
    { latency: 1 },
  ),
)
