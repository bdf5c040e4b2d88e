// What a running system shows of itself: real threads, read as Prometheus reads them.
import { request } from 'node:http'
import { createSystem, type System, thread } from '@troupe/actors'
import { observe, prometheus, serveMetrics } from '@troupe/actors/metrics'
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { serve } from '@troupe/actors/http'
import { ThreadGate } from '../../../test/harness/thread-gate.ts'
import { behind, worker } from './fixtures/busy.ts'
import { as, json, opened } from './http/open.ts'

let system: System
beforeEach(async () => void (system = await createSystem({ threads: 1, blockedAfter: 500 })), 60_000)
afterEach(async () => {
  await system.close()
  vi.restoreAllMocks()
})

/** The lines of one metric, by their labels. */
function figures(text: string, name: string): Record<string, number> {
  const lines = [...text.matchAll(new RegExp(`^troupe_${name}(?:\\{(.*)\\})? (.*)$`, 'gm'))]
  return Object.fromEntries(lines.map(([, labels = '', value]) => [labels, Number(value)]))
}
const ofWorker = 'troupe_behavior="worker"'
const patient = { timeout: 20_000, interval: 300 }

test('shows who is there, who waits and for how long, and what fails', async () => {
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {})
  await using shown = await prometheus(system)
  const [slow, other] = await Promise.all([system.spawn(worker), system.spawn(worker)])
  const gate = system.channel<never>()
  slow.tell.wait(gate)
  await expect.poll(async () => figures(await shown.text(), 'turn_age')[ofWorker], patient).toBeGreaterThan(0)
  for (let n = 0; n < 12; n++) slow.tell.note()
  other.tell.fail()
  await expect.poll(async () => figures(await shown.text(), 'mailbox_messages')[ofWorker], patient).toBe(10)
  const text = await shown.text()
  expect(figures(text, 'actor_count')).toEqual({ [ofWorker]: 2 })
  expect(figures(text, 'mailbox_utilization')).toEqual({ [ofWorker]: 1 })
  expect(figures(text, 'message_undelivered_total')).toEqual({ [`${ofWorker},troupe_reason="full"`]: 2 })
  expect(figures(text, 'actor_faults_total')).toEqual({
    [`${ofWorker},troupe_method="fail",error_type="RangeError"`]: 1,
  })
  expect(figures(text, 'events_total')).toMatchObject({ 'troupe_event="fault"': 1, 'troupe_event="threadLost"': 0 })
  expect(Object.keys(figures(text, 'thread_utilization'))).toEqual(['thread_id="0"', 'thread_id="1"'])
  expect(printed).toHaveBeenCalledWith(expect.stringContaining('fault in worker'), expect.any(RangeError))
  gate.close()
})

test('a thread that does not answer is busy, and is back once it goes on', async () => {
  await using shown = await prometheus(system)
  const one = await system.spawn(worker, undefined, { on: thread(1) })
  const read = async (): Promise<{ busy: number; delay: number }> => {
    const text = await shown.text()
    const of = (name: string): number => figures(text, `thread_${name}`)['thread_id="1"']!
    return { busy: of('utilization'), delay: of('delay') }
  }
  // its thread looks at turns once it has been asked for figures
  await expect.poll(async () => figures(await shown.text(), 'actor_count')[ofWorker], patient).toBe(1)
  const gate = new ThreadGate()
  one.tell.hold(gate.word)
  await gate.reached()
  const blockedAt = performance.now()
  const isBlocked = async (): Promise<boolean> => {
    const { busy, delay } = await read()
    return busy === 1 && delay >= 1
  }
  await expect.poll(isBlocked, patient).toBe(true)
  const blockedSeconds = (performance.now() - blockedAt) / 1_000
  gate.open()
  await one.ask.note()
  await expect.poll(async () => (await read()).delay, patient).toBeLessThan(1)
  await expect
    .poll(async () => figures(await shown.text(), 'turn_time_total')[ofWorker], patient)
    .toBeGreaterThan(blockedSeconds - 0.1)
})

test('the thread that takes a lost one’s place is seen', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => {})
  await using shown = await prometheus(system)
  const one = await system.spawn(worker, undefined, { on: thread(1) })
  expect(await shown.text()).toContain('troupe_thread_delay{thread_id="1"}')
  one.tell.exit()
  const delays = async () => figures(await shown.text(), 'thread_delay')
  await expect.poll(delays, patient).toMatchObject({ 'thread_id="1"': 0, 'thread_id="2"': expect.any(Number) })
  expect(figures(await shown.text(), 'events_total')).toMatchObject({ 'troupe_event="threadLost"': 1 })
})

test('an SDK gets the same, until it is closed', async () => {
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE)
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 1e6, exportTimeoutMillis: 5_000 })
  const meterProvider = new MeterProvider({ readers: [reader] })
  const observed = await observe(system, { meterProvider })
  const read = async (): Promise<string> => {
    exporter.reset()
    await reader.forceFlush()
    return JSON.stringify(exporter.getMetrics().at(-1)?.scopeMetrics)
  }
  expect(await read()).toContain('troupe.thread.utilization')
  await system.spawn(worker)
  await expect.poll(read, patient).toContain('worker')
  await observed.close()
  await system.spawn(behind)
  await new Promise(done => setTimeout(done, 1_100)) // by then the figures are too old to be shown again
  expect(await read()).not.toContain('behind')
  await meterProvider.shutdown()
})

test('doors: requests and how long they took, who was refused and why, connections and feeds', async () => {
  const server = await serve(await opened(system), 0)
  const post = async (path: string, ...args: unknown[]): Promise<number> => {
    const response = await fetch(server.url + path, json(args))
    await response.bytes()
    return response.status
  }
  expect(await post('/shop/make')).toBe(200) // nobody looks yet
  await using shown = await prometheus(system)
  expect(await post('/shop/make')).toBe(200)
  expect(await post('/shop/take', 5)).toBe(422)
  expect(await post('/shop/take', 'saw', 99)).toBe(409)
  expect(await post('/talk/say', 'hi')).toBe(401)
  expect(await post('/back/door')).toBe(404)
  const { talk } = as(server.url, 'ann')
  const stops = [talk.live('past', () => {}), talk.on('said', () => {})]
  const of = async (name: string) => figures(await shown.text(), name)
  await expect.poll(() => of('door_feeds'), patient).toEqual({ 'troupe_door="talk"': 2 })
  expect(await of('door_request_duration_count')).toEqual({
    'troupe_door="shop"': 3,
    'troupe_door="talk"': 3,
    'troupe_door=""': 1,
  })
  expect(await of('door_refusals_total')).toEqual({
    'troupe_door="shop",error_type="invalid-arguments"': 1,
    'troupe_door="shop",error_type="sold-out"': 1,
    'troupe_door="talk",error_type="unauthorized"': 1,
    'troupe_door="",error_type="not-found"': 1,
  })
  expect((await of('gateway_connections'))['']).toBeGreaterThan(0)
  expect(await of('gateway_waiting')).toEqual({ '': 0 })
  for (const stop of stops) stop()
  await expect.poll(() => of('door_feeds'), patient).toEqual({ 'troupe_door="talk"': 0 })
  await server.close()
  await expect.poll(() => of('gateway_connections'), patient).toEqual({ '': 0 })
})

test('serves them to this machine, at one path, and to nobody under another name', async () => {
  await using served = await serveMetrics(system, { port: 0 })
  expect(served.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/metrics$/)
  const status = (method: string, path: string, headers = {}): Promise<number> =>
    new Promise((done, failed) => {
      const { port } = new URL(served.url)
      const sent = request({ host: '127.0.0.1', port, path, method, headers }, response => {
        response.resume()
        done(response.statusCode!)
      })
      sent.on('error', failed).end()
    })
  const tried = [
    status('GET', '/metrics'),
    status('GET', '/metrics?x=1', { host: 'localhost:1' }),
    status('GET', '/'),
    status('POST', '/metrics'),
    status('GET', '/metrics', { host: 'rebound.example' }),
  ]
  expect(await Promise.all(tried)).toEqual([200, 200, 404, 405, 403])
  await expect(serveMetrics(system, { port: Number(new URL(served.url).port) })).rejects.toThrow('EADDRINUSE')
})
