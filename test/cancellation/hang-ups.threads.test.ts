// Callers that hang up on a `cancellable` handler, or abort: real threads, and a real server on the loopback address.
import { pool, type Ref, type System, thread } from '@troupe/actors'
import { client } from '@troupe/actors/client'
import { anyone, door, gateway, serve } from '@troupe/actors/http'
import { lockServer, mutex } from '@troupe/lock'
import { sharded } from '@troupe/ring'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { createTestSystem } from '../harness/system.ts'
import { ThreadGate } from '../harness/thread-gate.ts'
import { type Moment, MOMENTS, worker } from './workers.ts'

type Worker = Ref<typeof worker>
let system: System
const complaints: unknown[] = []
beforeAll(async () => {
  system = await createTestSystem({ threads: 2 })
  system.on('fault', fault => complaints.push(fault))
  system.on('log', line => line.level === 'info' || complaints.push(line))
})
afterAll(() => system.close())

const apiOf = (ref: Worker) =>
  gateway(system, { worker: door(ref, { calls: ['work'], allow: anyone, unchecked: true }) })
async function urlOf(ref: Worker): Promise<string> {
  const server = await serve(apiOf(ref), 0)
  onTestFinished(() => server.close())
  return server.url
}

/** Each makes the call, and returns the function that hangs up. */
const CALLERS: Record<string, (url: string, moment: Moment) => () => void> = {
  fetch(url, moment) {
    const abort = new AbortController()
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify([moment]) }
    fetch(`${url}/worker/work`, { ...request, signal: abort.signal }).catch(() => {})
    return () => abort.abort()
  },
  "Troupe's client"(url, moment) {
    const abort = new AbortController()
    const { worker } = client<ReturnType<typeof apiOf>>(url)
    worker
      .with({ signal: abort.signal })
      .ask.work(moment)
      .catch(() => {})
    return () => abort.abort()
  },
  WebSocket(url, moment) {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/all.feeds`, 'troupe')
    socket.on('open', () => socket.send(JSON.stringify({ of: 1, path: '/worker/work', args: [moment] })))
    return () => socket.terminate()
  },
}

async function expectCancelled(ref: Worker, hangUp: () => void): Promise<void> {
  await expect.poll(() => ref.ask.log(), { timeout: 4_000 }).toEqual(['started'])
  hangUp()
  await ref.ask.pause(0)
  expect(await ref.ask.log()).toEqual(['started', 'aborted'])
  expect(complaints).toEqual([])
}

describe.each(Object.entries(CALLERS))('a hang-up of %s ends the turn', (_caller, call) => {
  test.each(MOMENTS)('%s', async moment => {
    const [ref, inner, locks] = await Promise.all([
      system.spawn(worker),
      system.spawn(worker),
      system.spawn(lockServer),
    ])
    await ref.ask.meet({ inner, locks })
    await mutex(locks, 'door').using(async () => expectCancelled(ref, call(await urlOf(ref), moment)))
  })
})

test.each([
  ['a pool', () => system.spawn(pool(worker, { size: 1 }))],
  ['a sharded key', async () => (await system.spawn(sharded(worker))).at('ann')],
])('a hang-up reaches %s', async (_place, spawn) => {
  const ref = await spawn()
  await expectCancelled(ref, CALLERS['fetch']!(await urlOf(ref), 'running'))
})

test('an ask that is aborted while its thread is blocked never starts', async () => {
  const ref = await system.spawn(worker, undefined, { on: thread(1) })
  const gate = new ThreadGate()
  const blocked = ref.ask.block(gate.word)
  await gate.reached()
  await expect(ref.with({ signal: AbortSignal.timeout(20) }).ask.work('brief')).rejects.toMatchObject({
    code: 'aborted',
  })
  gate.open()
  await blocked
  await ref.ask.pause(0)
  expect(await ref.ask.log()).toEqual([])
})
