// What `run` offers beyond a call: limits, progress, shared and moved memory, and the options of its pool.
import { createSystem, InvalidCall, NotSendable, progress, type System, thread } from '@troupe/actors'
import { prometheus } from '@troupe/actors/metrics'
import { simulate } from '@troupe/actors/testing'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import * as runs from './fixtures/runs.ts'
import { increment } from './fixtures/slow-to-load.ts'

const range = (length: number): number[] => Array.from({ length }, (_, n) => n)
const sharedWord = (): Int32Array => new Int32Array(new SharedArrayBuffer(4))
const SHARED = { shared: [1, 2, 3, 4, 5], left: 0, last: 7 }
const SOON = { timeout: 20_000 }

let system: System
const strays: string[] = []
beforeAll(async () => {
  const offload = { minThreads: 1, maxThreads: 1, resourceLimits: { maxOldGenerationSizeMb: 64 } }
  system = await createSystem({ threads: 1, offload })
  system.on('unhandledRejection', ({ error }) => strays.push(String(error)))
})
afterAll(() => system.close())

describe.each([0, 1])('from thread %i', n => {
  const on = { on: thread(n) }
  test.each([undefined, 'throw', 'exit'] as const)('all progress arrives in order before the end: %s', async end => {
    expect(await system.go(runs.counting(1_000, end), on).done).toEqual(range(1_000))
  })
  test('a signal, a deadline or a listener that throws ends an endless loop', async () => {
    expect(await system.go(runs.givingUp(), on).done).toEqual([
      'Aborted unknown',
      'Aborted no',
      'Expired unknown',
      'SyntaxError',
    ])
  })
  test('an async listener slows its function down, and its rejection fails the call', async () => {
    const out = system.channel<number>()
    const { done } = system.go(runs.streaming(Infinity, out), on)
    for (const value of range(300)) expect(await out.receive()).toMatchObject({ value })
    out.close()
    expect(await done).toBe('ChannelClosed')
  })
  test('the result waits for an async listener, but the next call on its thread does not', async () => {
    const out = system.channel<number>()
    const { done } = system.go(runs.streaming(257, out), on)
    await out.receive()
    expect(await system.go(runs.counting(300), on).done).toEqual(range(300))
    for (const value of range(257).slice(1)) expect(await out.receive()).toMatchObject({ value })
    expect(await done).toBe(257)
  })
  test('only the deadline ends the wait for a listener', () =>
    simulate(n, async sim => {
      expect(await sim.go(runs.streaming(3, sim.channel<number>(), 600_000), on).done).toBe('Expired')
    }))
  test('memory is shared and moved, also inside objects', async () => {
    expect(await system.go(runs.sharing(), on).done).toEqual(SHARED)
  })
  test('a simulation does the same', () =>
    simulate(n, async sim => {
      expect(await sim.go(runs.counting(20), on).done).toEqual(range(20))
      expect(await sim.go(runs.sharing(), on).done).toEqual(SHARED)
    }))
})

test('values that could leave the process hold no shared memory and no listener', async () => {
  const channel = system.channel<unknown>({ capacity: 1 })
  for (const value of [new SharedArrayBuffer(1), progress(() => {})])
    await expect(channel.send({ value })).rejects.toThrow(NotSendable)
})

test('calls beyond maxThreads wait, show in the metrics, and can expire there', async () => {
  await using metrics = await prometheus(system)
  const abort = new AbortController()
  const stoppable = runs.innocent.with({ signal: abort.signal })
  const calls = Promise.allSettled(range(3).map(() => system.run(stoppable, sharedWord())))
  expect((await metrics.text()).match(/^troupe_offload.*/gm)).toEqual([
    'troupe_offload_running 1',
    'troupe_offload_waiting 2',
  ])
  await expect(system.run(runs.identify.with({ deadline: 5 }))).rejects.toMatchObject({ code: 'expired', ran: 'no' })
  abort.abort()
  expect(await calls).toMatchObject(['unknown', 'no', 'no'].map(ran => ({ reason: { code: 'aborted', ran } })))
})

test('a call that exceeds the memory limit, or throws from a timer, fails alone', async () => {
  const calls = [system.run(runs.hoard), system.run(runs.guilty), system.run(runs.identify)]
  expect(await Promise.allSettled(calls)).toMatchObject([
    { reason: { code: 'thread-lost', message: expect.stringContaining('memory') } },
    { reason: { code: 'thread-lost', message: expect.stringContaining('JSON') } },
    { value: { limit: 64 } },
  ])
})

test('calls whose deadline is shorter than the start of a thread succeed again after a bad one', async () => {
  await expect(system.run(runs.guilty)).rejects.toThrow('JSON')
  const first = sharedWord()
  const hurried = increment.with({ deadline: 200 })
  await expect(system.run(hurried, first)).rejects.toMatchObject({ code: 'expired' })
  await expect.poll(() => system.run(hurried, sharedWord()), SOON).toBe(1)
  expect(first[0]).toBe(0)
})

test('a callback or a signal among the arguments is refused with the way to pass it', async () => {
  await expect(system.run(runs.spin, () => {})).rejects.toThrow('progress(…)')
  await expect(system.run(runs.spin, { signal: AbortSignal.abort() } as never)).rejects.toThrow('with({ signal })')
})

test('the timers of an idle thread run', async () => {
  const ticks = sharedWord()
  await system.run(runs.tick, ticks)
  await expect.poll(() => Atomics.load(ticks, 0), SOON).toBeGreaterThan(10)
})

test.each(['idle', 'busy'])('an exception that an earlier call left behind fails no other: %s thread', async state => {
  const word = sharedWord()
  const { threadId } = await system.run(runs.identify)
  await system.run(runs.careless, word)
  if (state === 'idle') Atomics.store(word, 0, 1)
  else expect(await system.run(runs.innocent, word)).toBe('ok')
  await expect.poll(() => strays.splice(0), SOON).toEqual([expect.stringContaining('has thrown: left behind')])
  expect((await system.run(runs.identify)).threadId).not.toBe(threadId)
})

test('a call whose thread ends before it begins gets another', async () => {
  const word = sharedWord()
  await system.run(runs.doomed, word)
  Atomics.store(word, 0, 1)
  await expect.poll(() => Atomics.load(word, 0), SOON).toBe(2)
  const next = system.run(runs.identify)
  Atomics.store(word, 0, 3)
  Atomics.notify(word, 0)
  expect(await next).toMatchObject({ limit: 64 })
})

test('options that make no sense are refused', async () => {
  for (const offload of [
    { maxThreads: 0 },
    { minThreads: 2, maxThreads: 1 },
    { size: 1 },
    { resourceLimits: { mb: 1 } },
    null,
  ])
    await expect(createSystem({ offload: offload as never })).rejects.toThrow(InvalidCall)
  for (const options of [{ deadline: 0 }, { signal: 1 }, { timeout: 1 }, undefined])
    expect(() => runs.spin.with(options as never)).toThrow(InvalidCall)
})
