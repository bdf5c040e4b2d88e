import { trace } from '@opentelemetry/api'
import { createSystem, thread } from '@troupe/actors'
import { tracing } from '@troupe/actors/metrics'
import { expect, test } from 'vitest'
import { follower } from '../../test/fixtures/traced.ts'
import { inTrace } from './in-trace.ts'

const id = '4bf92f3577b34da6a3ce929d0e0e4736'
const header = `00-${id}-00f067aa0ba902b7-01`
const none = [undefined, undefined]

test('a request brings its trace along, unless a span has begun for it already', async () => {
  await using system = await createSystem({ threads: 1, tracing })
  const ref = await system.spawn(follower, undefined, { on: thread(1) })
  expect(await inTrace(system, header, () => ref.ask.here())).toEqual([id, id])
  expect(await inTrace(system, 'nonsense', () => ref.ask.here())).toEqual(none)
  expect(await inTrace(system, null, () => ref.ask.here())).toEqual(none)
  await trace.getTracer('program').startActiveSpan('request', async span => {
    const { traceId } = span.spanContext()
    expect(await inTrace(system, header, () => ref.ask.here())).toEqual([traceId, traceId])
    span.end()
  })
})

test('where nothing is followed, it is a plain call', async () => {
  await using system = await createSystem({ threads: 0 })
  const ref = await system.spawn(follower, undefined)
  expect(await inTrace(system, header, () => ref.ask.here())).toEqual(none)
})
