// What the threads of `run` do without the main thread's help, and what a long list or a cancelled call costs them.
import { createSystem, moved, progress, type System, thread } from '@troupe/actors'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { count, listing } from '../fixtures/platform-runs.ts'

let system: System
let threadId: number
beforeAll(async () => {
  system = await createSystem({ threads: 1, offload: { minThreads: 1, maxThreads: 1 } })
  threadId = await system.run(count, newWords())
})
afterAll(() => system.close())

const newWords = (): Int32Array => new Int32Array(new SharedArrayBuffer(8))
const block = (ms: number): unknown => Atomics.wait(newWords(), 0, 0, ms)
/** Blocks the main thread until `count` has been called so often. Returns false if no call comes for `timeoutMs`. */
function blockUntil(words: Int32Array, calls: number, timeoutMs = 20_000): boolean {
  for (let seen = 0; seen < calls; seen = Atomics.load(words, 0))
    if (Atomics.wait(words, 0, seen, timeoutMs) === 'timed-out') return false
  return true
}
/** Keeps the pool's thread in a call until `release`. */
function occupy(work = count) {
  const words = newWords().fill(1, 1)
  const call = system.run(work, words)
  blockUntil(words, 1)
  return { call, release: () => (Atomics.store(words, 1, 0), Atomics.notify(words, 1)) }
}

test.each<[string, () => unknown]>([
  ['text', () => 'x'.repeat(100_000)],
  ['a large object', () => ({ text: 'x'.repeat(1_000_000) })],
  ['moved bytes', () => moved(new Uint8Array(100_000))],
  ['new shared memory', () => new SharedArrayBuffer(8)],
  ['a blob', () => new Blob(['text'])],
  ['a listener', () => progress(() => {})],
])('calls with %s start while the main thread is blocked', async (_, ballast) => {
  const words = newWords()
  const calls = Array.from({ length: 10 }, () => system.run(count, words, ballast()))
  expect(blockUntil(words, 10)).toBe(true)
  await Promise.all(calls)
})

test('calls with large buffers do too, once the main thread has kept a thread waiting', async () => {
  const startsAll = async (): Promise<boolean> => {
    const words = newWords()
    const calls = Array.from({ length: 4 }, () => system.run(count, words, moved(new Uint8Array(2 ** 22))))
    const hasStartedAll = blockUntil(words, 4, 200)
    await Promise.all(calls)
    return hasStartedAll
  }
  await expect.poll(startsAll, { timeout: 20_000 }).toBe(true)
})

test('a call does not start after its deadline while the main thread is blocked', async () => {
  const [late, last, { call, release }] = [newWords(), newWords(), occupy()]
  const calls = Promise.allSettled([call, system.run(count.with({ deadline: 5 }), late), system.run(count, last)])
  block(10)
  release()
  expect([blockUntil(last, 1), late[0]]).toEqual([true, 0])
  const reason = { code: 'expired', ran: 'no', message: "run 'count': no result within 5 ms" }
  expect((await calls)[1]).toMatchObject({ reason })
})

test('a cancelled call that returns soon keeps its thread', async () => {
  const abort = new AbortController()
  const [words, { call, release }] = [newWords(), occupy(count.with({ signal: abort.signal }))]
  const next = system.run(count, words)
  abort.abort()
  release()
  expect(blockUntil(words, 1)).toBe(true)
  await expect(call).rejects.toMatchObject({ code: 'aborted' })
  expect(await next).toBe(threadId)
})

test.each([0, 1])('100,000 calls from thread %i wait for their turn', async n => {
  expect(await system.go(listing(100_000), { on: thread(n) }).done).toBe(100_000)
})
