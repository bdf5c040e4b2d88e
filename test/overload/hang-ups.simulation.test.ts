import { behavior } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { simulate } from '@troupe/actors/testing'
import { expect, test } from 'vitest'

let world: { sleep(ms: number): Promise<void> }
const handled: string[] = []
export const desk = behavior(import.meta, {
  name: 'desk',
  state: () => ({}),
  handlers: {
    work: () => world.sleep(500),
    read: () => handled.push('read'),
    write: () => handled.push('write'),
  },
  options: { read: { readonly: true } },
})

test.each([
  ['a busy door drops the read of a caller that has hung up, and passes its write on', 6, ['read', 'write']],
  ['an idle door passes on all calls of a caller that has hung up', 0, ['read', 'read', 'write']],
])('%s', (_, waiting, expected) =>
  simulate(
    1,
    async sim => {
      world = sim
      const doors = { desk: door(await sim.spawn(desk), { reads: ['read'], calls: ['work', 'write'], allow: anyone }) }
      const api = gateway(sim, doors, { identify: () => sim.sleep(100).then(() => undefined) })
      const call = (method: string, handler: string, signal: AbortSignal | null = null): Promise<Response> =>
        api.fetch(
          new Request(`http://localhost/desk/${handler}`, {
            method,
            signal,
            headers: { 'content-type': 'application/json' },
          }),
        )
      const calls = Array.from({ length: waiting }, () => call('POST', 'work'))
      await sim.sleep(200)
      const patience = new AbortController()
      calls.push(call('GET', 'read'), call('GET', 'read', patience.signal), call('POST', 'write', patience.signal))
      await sim.sleep(50)
      patience.abort()
      await Promise.all(calls)
      expect(handled.splice(0).toSorted()).toEqual(expected)
    },
    { latency: 1 },
  ),
)
