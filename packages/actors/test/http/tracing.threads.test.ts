// A request whose sender follows it: the trace goes on in the actors.
import { createSystem, identity, thread } from '@troupe/actors'
import { door, gateway } from '@troupe/actors/http'
import { tracing } from '@troupe/actors/metrics'
import { expect, test } from 'vitest'
import { follower, takeSpans } from '../fixtures/traced.ts'

const id = '4bf92f3577b34da6a3ce929d0e0e4736'
const user = identity<string>('user')

test('an actor works in the trace of the request', async () => {
  await using system = await createSystem({ threads: 0, tracing })
  const ref = await system.spawn(follower, undefined, { on: thread(0) })
  const doors = { one: door(ref, { calls: ['here', 'heard'], allow: user }) }
  const api = gateway(system, doors, { identify: () => user('ann') })
  const headers = { traceparent: `00-${id}-00f067aa0ba902b7-01` }
  const call = (path: string) => api.fetch(new Request(`http://localhost/one/${path}`, { method: 'POST', headers }))
  expect(await (await call('here')).json()).toEqual([id, id])
  expect(await call('heard?tell')).toMatchObject({ status: 202 })
  await ref.ask.heard()
  const names = takeSpans().map(({ name, kind, trace }) => [name, kind, trace === id])
  expect(names.toSorted((a, b) => (String(a) < String(b) ? -1 : 1))).toEqual([
    ['follower/heard', 'consumer', true],
    ['follower/heard', 'producer', true],
    ['follower/here', 'client', true],
    ['follower/here', 'server', true],
  ])
})
