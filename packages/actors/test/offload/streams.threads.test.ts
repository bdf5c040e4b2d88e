// Streams and Blobs among the values of `run`.
import { once } from 'node:events'
import { openAsBlob } from 'node:fs'
import { createSystem, type System, thread } from '@troupe/actors'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import * as runs from '../fixtures/stream-runs.ts'

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 1, offload: { maxThreads: 1 } })))
afterAll(() => system.close())

describe.each([0, 1])('from thread %i', n => {
  test.each([
    ['resolves after its WritableStream has closed', '', 'a,b,close'],
    ['rejects with the error of the last write', 'b', 'a,ENOSPC'],
    ["rejects with the error of the sink's close", 'close', 'a,b,ENOSPC'],
  ])('run %s', async (_, failsAt, entries) => {
    expect(await system.go(runs.writing(failsAt), { on: thread(n) }).done).toBe(entries)
  })
})

test('a WritableStream that run returns reports the error of its last write', async () => {
  const sink = await system.run(runs.openSink, 'b')
  await expect(ReadableStream.from('ab').pipeTo(sink)).rejects.toMatchObject({ code: 'ENOSPC' })
})

test('run resolves with a warning if its short output is read only afterwards', async () => {
  const { readable, writable } = new TransformStream<string, string>()
  const warned = once(process, 'warning')
  await system.run(runs.pipe, ReadableStream.from('ab'), writable)
  expect(await Array.fromAsync(readable)).toEqual(['a', 'b'])
  expect(String(await warned)).toContain('Start to read before')
})

test('streams stay open after run returns, and carry a view without the rest of its buffer', async () => {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
  await system.run(runs.writeViews, writable)
  for (const stream of [readable, await system.run(runs.openViews)])
    expect(await Array.fromAsync(stream, ({ buffer }) => [...new Uint8Array(buffer)])).toEqual([[0, 7]])
})

test('run rejects with NotSendable for a Blob of which any part reads from a file', async () => {
  const [file, memory] = [await openAsBlob(import.meta.filename), new Blob([new Uint8Array(3_000_000), 'a'])]
  const refusal = { code: 'not-sendable', message: expect.stringContaining('reads from a file') }
  for (const blob of [file, file.slice(0, 9), new File([file], 'upload'), new Blob([memory, file, 'a'])])
    await expect(system.run(runs.measure, { blob })).rejects.toMatchObject(refusal)
  await expect(system.run(runs.openSlice)).rejects.toMatchObject(refusal)
  for (const blob of [memory, new Blob([])]) expect(await system.run(runs.measure, { blob })).toBe(blob.size)
})
