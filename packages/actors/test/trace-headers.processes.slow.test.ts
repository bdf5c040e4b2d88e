// `tracestate` and baggage go wherever the trace goes, and no span is lost when the system closes.
import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { TraceState } from '@opentelemetry/core'
import { createSystem, node, thread } from '@troupe/actors'
import { anyone, door, gateway } from '@troupe/actors/http'
import { tracing } from '@troupe/actors/metrics'
import { expose, nats } from '@troupe/actors/nats'
import { expect, test } from 'vitest'
import { hasNats, NatsServer } from './fixtures/nats-server.ts'
import { program } from './fixtures/program.ts'
import { follower } from './fixtures/traced.ts'

const ids = { traceId: '4bf92f3577b34da6a3ce929d0e0e4736', spanId: '00f067aa0ba902b7' }
const seen = { state: 'ot=th:c', tenant: 'ä, b=c' }

function within<T>(tenant: string, send: () => T): T {
  const traced = trace.setSpanContext(ROOT_CONTEXT, { ...ids, traceFlags: 1, traceState: new TraceState(seen.state) })
  return context.with(propagation.setBaggage(traced, propagation.createBaggage({ tenant: { value: tenant } })), send)
}

test('to other threads and nodes, through a forward, and from a door', async () => {
  const cluster = `trace-headers-${process.pid}`
  await using a = await createSystem({ threads: 1, tracing, node: { name: 'a', cluster } })
  await using _b = await createSystem({ threads: 0, tracing, node: { name: 'b', cluster, join: ['a'] } })
  await expect.poll(() => a.nodes().find(member => member.node === 'b')?.state).toBe('up')
  const far = await a.spawn(follower, undefined, { on: node('b') })
  const near = await a.spawn(follower, far, { on: thread(1) })
  // each length of the tail, as frames consist of whole words
  for (const tenant of ['', 'x', 'xx', 'xxx'].map(end => seen.tenant + end))
    expect(await within(tenant, () => near.ask.headers(1))).toEqual({ ...seen, tenant })
  expect(await within('x'.repeat(20_000), () => far.ask.headers(0))).toEqual({ state: seen.state })

  const api = gateway(a, { one: door(near, { calls: ['headers'], allow: anyone, unchecked: true }) })
  const headers = {
    'content-type': 'application/json',
    traceparent: `00-${ids.traceId}-${ids.spanId}-01`,
    tracestate: seen.state,
    baggage: `tenant=${encodeURIComponent(seen.tenant)}`,
  }
  const answer = await api.fetch(new Request('http://localhost/one/headers', { method: 'POST', headers, body: '[1]' }))
  expect(await answer.json()).toEqual(seen)
})

test.skipIf(!hasNats)('to another cluster over NATS', async () => {
  const server = await NatsServer.start()
  const over = nats({ servers: server.url })
  try {
    await using eu = await createSystem({ threads: 0, tracing, node: { name: 'a', cluster: 'eu', over, expect: 1 } })
    await using us = await createSystem({ threads: 0, tracing, node: { name: 'a', cluster: 'us', over, expect: 1 } })
    await expose(
      gateway(eu, {
        one: door(await eu.spawn(follower, undefined), { calls: ['headers'], allow: anyone, unchecked: true }),
      }),
    )
    const there = await us.remote('eu').lookup(follower, 'one')
    expect(await within(seen.tenant, () => there.ask.headers(0))).toEqual(seen)
  } finally {
    await server.close()
  }
})

test('close() waits for the last batch of a host thread', async () => {
  expect(await program('last-spans')).toMatchObject({ code: 0, stdout: '3 handled\n' })
})
