// What becomes of the transferred objects and the output of a run that is refused, cancelled or lost.
import { createSystem, progress, type System, thread } from '@troupe/actors'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { abandon, crash, FATES, print } from '../fixtures/abandoned-runs.ts'

let system: System
beforeAll(async () => void (system = await createSystem({ threads: 1, offload: { maxThreads: 1 } })))
afterAll(() => system.close())
afterEach(() => void vi.restoreAllMocks())

describe.each([0, 1])('from thread %i', n => {
  test.each(FATES)('ports, streams and files are closed: %s', async fate => {
    expect(await system.go(abandon(fate), { on: thread(n) }).done).toBe('closed')
  })
})

// From another thread, the cancellation could arrive after the return.
test('run closes the arguments of a cancelled function that still returns', async () => {
  expect(await system.go(abandon('returned after a cancellation'), { on: thread(0) }).done).toBe('closed')
})

test('a slow sink gets all that was written before the thread ended', async () => {
  const [closed, open] = [new TransformStream(), new TransformStream()]
  await Promise.allSettled([system.run(crash, closed.writable, true), system.run(crash, open.writable, false)])
  expect(await Array.fromAsync(closed.readable)).toEqual(['a'])
  const reader = open.readable.getReader()
  expect((await reader.read()).value).toBe('a')
  await expect(reader.read()).rejects.toMatchObject({ code: 'thread-lost' })
})

test('output comes before the result, and before the progress of a function that never returns', async () => {
  let output = ''
  vi.spyOn(process.stdout, 'write').mockImplementation(chunk => Boolean((output += String(chunk))))
  await system.run(print)
  expect(output).toBe('abc')
  const cancel = progress(() => Promise.reject(new Error(output)))
  await expect(system.run(print, cancel)).rejects.toThrow('abcabc')
})
