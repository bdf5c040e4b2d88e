import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { withIdleTimeout } from './body.ts'

test('only the silence of the sender counts, and not the pauses of the reader', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const sender = new PassThrough()
  const pieces = withIdleTimeout(sender)
  sender.write('a')
  expect(String((await pieces.next()).value)).toBe('a')
  await vi.advanceTimersByTimeAsync(60_000)
  const second = pieces.next()
  await vi.advanceTimersByTimeAsync(9_000)
  sender.write('b')
  expect(String((await second).value)).toBe('b')
  const third = pieces.next().catch((error: unknown) => error)
  await vi.advanceTimersByTimeAsync(10_000)
  expect(await third).toMatchObject({ code: 'request-timeout' })
})

test.each([
  [{ status: 413 }, 'content-too-large'],
  [{ code: 'ECONNRESET' }, 'bad-request'],
])('a body whose stream fails with %j is refused as %s', async (fields, code) => {
  const body = new ReadableStream<Uint8Array>({ start: stream => stream.error(Object.assign(new Error(), fields)) })
  await expect(withIdleTimeout(body).next()).rejects.toMatchObject({ code })
})
