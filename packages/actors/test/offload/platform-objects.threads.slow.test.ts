// `run` takes and returns what Node.js can clone or transfer.
import { createSystem, type System, thread } from '@troupe/actors'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import * as runs from '../fixtures/platform-runs.ts'

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 1, offload: { maxThreads: 1 } })))
afterAll(() => system.close())

test('the shared memory of two threads is not mixed up', async () => {
  const tasks = [0, 1].map(n => system.go(runs.sharing(n + 1), { on: thread(n) }))
  expect(await Promise.all(tasks.map(task => task.done))).toEqual([[1], [2]])
})

describe.each([0, 1])('from thread %i', n => {
  const on = { on: thread(n) }
  test('WebAssembly, keys and blobs are cloned', async () => {
    const copy = [
      'secret',
      'HMAC',
      'an upload',
      'Module',
      'BlockList',
      'SocketAddress',
      'RecordableHistogram',
      'BigInt',
    ]
    expect(await system.go(runs.cloning(), on).done).toEqual({ copies: [copy, copy, copy], writes: 3 })
  })
  test('ports, streams and file handles are transferred', async () => {
    expect(await system.go(runs.transferring(), on).done).toEqual(['// Functions', false, 'A', 'B'])
  })
  test('what Node.js refuses fails only its own call', async () => {
    const refusals = ['yes', 'no', 'no', 'no', 'no', 'no'].map(ran => `not-sendable ${ran}`)
    expect(await system.go(runs.refusing(), on).done).toEqual([...refusals, 'fine'])
  })
})

test('a returned TransformStream works after its call', async () => {
  const doubled = ReadableStream.from([1, 2, 3]).pipeThrough(await system.run(runs.doubling))
  expect(await Array.fromAsync(doubled)).toEqual([2, 4, 6])
})

test('returned streams fail when their thread ends', async () => {
  const { readable, writable } = await system.run(runs.silentStreams)
  const transform = await system.run(runs.doubling)
  const ends = [
    transform.readable.getReader().read(),
    readable.getReader().read(),
    ReadableStream.from('abcdefgh').pipeTo(writable),
    system.run(runs.exit),
  ]
  expect(await Promise.allSettled(ends)).toMatchObject(ends.map(() => ({ reason: { code: 'thread-lost' } })))
})
