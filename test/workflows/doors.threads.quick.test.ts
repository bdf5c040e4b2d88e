// A workflow on real threads: through a door, in a trace, and in the metrics.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { trace } from '@opentelemetry/api'
import { identity, type Keyed, type System, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway } from '@troupe/actors/http'
import { prometheus, tracing } from '@troupe/actors/metrics'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createTestSystem } from '../harness/system.ts'
import { collector, type Seen } from '../../packages/actors/test/fixtures/traced.ts'
import { refund } from './refund.ts'

const dataDir = mkdtempSync(join(tmpdir(), 'troupe-workflows-'))
let system: System
let refunds: Keyed<typeof refund>
async function open(): Promise<void> {
  system = await createTestSystem({ threads: 1, dataDir, tracing })
  refunds = await system.spawn(sharded(refund, { shards: 2 }))
}
beforeAll(open, 60_000)
afterAll(async () => {
  await system.close()
  rmSync(dataDir, { recursive: true })
})

const pageOf = (key: string) =>
  client(
    gateway(system, {
      refund: door(refunds, {
        calls: ['start', 'signal', 'result', 'cancel'],
        signals: ['approved', 'note'],
        reads: ['status', 'timeline'],
        allow: anyone,
      }),
    }),
  ).refund.at(key)

test('a page starts a run, signals it, and follows it live', async () => {
  const page = pageOf('live')
  const seen: string[] = []
  const stop = page.live('status', ({ status, steps }) => seen.push(`${status} ${steps[0]?.name ?? ''}`))
  expect(await page.ask.start({ amount: 40 })).toBe(true)
  await expect.poll(() => seen.at(-1), { timeout: 10_000 }).toBe('running approved')
  await page.ask.signal('approved', true)
  await expect.poll(() => seen.at(-1), { timeout: 10_000 }).toBe('done ')
  stop()
  expect([await page.ask.result(), await page.ask.cancel()]).toEqual(['paid 40', false])
  expect(await page.ask.timeline({ after: 1, limit: 1 })).toMatchObject([{ kind: 'receive', status: 'done' }])
})

test('a door refuses a wrong input, signal or value, and shows no results of steps', async () => {
  const { ask } = pageOf('wrong')
  const calls = [
    ask.start({ amount: -1 }),
    // @ts-expect-error -- there is no such signal
    ask.signal('other', true),
    // @ts-expect-error -- this is the value of another signal
    ask.signal('approved', 'a note'),
    ask.timeline({ values: true }),
    ask.timeline({ limit: 0 }),
  ]
  const codes = await Promise.all(calls.map(call => call.catch((error: { code: string }) => error.code)))
  expect(codes).toEqual(calls.map(() => 'invalid-arguments'))
  expect(await ask.signal('note', 'a note')).toBe(true)
})

test('a workflow served over HTTP accepts only the signals that are listed for it', async () => {
  const { ask } = client(
    gateway(system, { mine: door(refunds, { calls: ['start', 'signal'], signals: ['note'], allow: anyone }) }),
  ).mine.at('own')
  // @ts-expect-error -- this door does not name the signal
  await expect(ask.signal('approved', true)).rejects.toMatchObject({ status: 422, ran: 'no' })
  expect(await ask.signal('note', 'please')).toBe(true)
  expect(await refunds.at('own').ask.status()).toMatchObject({ signals: 1 })
})

test('serving a workflow over HTTP is refused unless the signals listed for it exist', () => {
  // @ts-expect-error -- signals is missing
  expect(() => door(refunds, { calls: ['signal'], allow: anyone })).toThrow(/signals: \[.*has approved, note/)
  // @ts-expect-error -- also on one run, and without checks
  expect(() => door(refunds.at('a'), { calls: ['signal'], allow: anyone, unchecked: true })).toThrow(/signals: \[/)
  // @ts-expect-error -- there is no such signal
  expect(() => door(refunds, { calls: ['signal'], signals: ['aproved'], allow: anyone })).toThrow(/no signal 'aproved'/)
  expect(() => door(refunds, { calls: ['start'], signals: ['note'], allow: anyone })).toThrow(/'signal' in its calls/)
})

test('serving a sharded group over HTTP needs a rule for which keys callers may reach, or allow: anyone', () => {
  const user = identity<string>('user')
  const wayOut = /key: user.key.*enter:.*allKeys: true/
  // @ts-expect-error -- each user would reach every run
  expect(() => door(refunds, { reads: ['status'], allow: user })).toThrow(wayOut)
  // @ts-expect-error -- so would each caller whom a rule admits
  expect(() => door(refunds, { reads: ['status'], allow: [user.if(Boolean), () => true] })).toThrow(wayOut)
  // @ts-expect-error -- false opens nothing
  expect(() => door(refunds, { reads: ['status'], allow: user, allKeys: false })).toThrow(wayOut)
  expect(() => door(refunds, { allow: user, key: user.key(String), allKeys: true })).toThrow(/remove allKeys/)
  expect(() => door(refunds.at('a'), { allow: user, allKeys: true })).toThrow(/allKeys is for a group/)
  door(refunds, { reads: ['status'], allow: (who, { key }) => who?.who === key, allKeys: true })
  door(refunds, { reads: ['status'], allow: user, key: user.key(String) })
  door(refunds, { reads: ['status'], allow: user, enter: 'status' })
})

test('each attempt is a span in the trace of the start, also after a restart', async () => {
  const spans: Seen[] = []
  const collect = async (): Promise<void> => {
    for (const n of [0, 1])
      spans.push(...(await (await system.spawn(collector, undefined, { on: thread(n) })).ask.take()))
  }
  const id = await trace.getTracer('test').startActiveSpan('request', async span => {
    await refunds.at('traced').ask.start({ amount: 1 })
    span.end()
    return span.spanContext().traceId
  })
  await expect.poll(async () => (await refunds.at('traced').ask.status()).finished, { timeout: 10_000 }).toBe(1)
  await collect()
  await system.close()
  await open()
  await refunds.at('traced').ask.signal('approved', true)
  await refunds.at('traced').ask.result()
  await collect()
  const steps = spans.filter(({ name }) => name.startsWith('refund/step'))
  expect(steps.map(span => [span.name, span.failed, span.trace === id])).toEqual([
    ['refund/step check', true, true],
    ['refund/step check', false, true],
    ['refund/step pay', false, true],
  ])
  expect(spans.find(({ name, trace: own }) => name === 'query' && own === id)?.parent).toBe(steps[2]!.id)
})

test('metrics count runs by status', async () => {
  await refunds.at('counted').ask.start({ amount: 1 })
  await using metrics = await prometheus(system)
  const text = await metrics.text()
  const count = (status: string): string | undefined =>
    new RegExp(`^troupe_workflow_runs\\{troupe_workflow="refund",troupe_status="${status}".* (\\d+)$`, 'm').exec(
      text,
    )?.[1]
  expect([count('running'), count('stuck')]).toEqual(['1', '0'])
})
