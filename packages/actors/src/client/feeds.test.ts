import { afterEach, expect, test, vi } from 'vitest'
import { Feeds } from './feeds.ts'
import { Requests } from './requests.ts'

afterEach(() => {
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

test('while the server is down, the pauses between probes grow', async () => {
  vi.useFakeTimers()
  const urls: string[] = []
  vi.stubGlobal('fetch', (url: string) => {
    urls.push(url)
    return Promise.reject(new TypeError('fetch failed'))
  })
  await vi.advanceTimersByTimeAsync(60_000)
  const ignore = (): void => {}
  const feeds = new Feeds(new Requests('/api', {}), {})
  const stop = feeds.follow('/likes/value', { onData: ignore, missed: ignore, problem: ignore })
  await vi.advanceTimersByTimeAsync(600_000)
  stop()
  expect(new Set(urls)).toEqual(new Set(['/api/all.feeds']))
  expect(urls.length).toBeGreaterThan(40)
  expect(urls.length).toBeLessThan(300)
})

test('the feeds of a gateway that closes come back in one request', async () => {
  vi.useFakeTimers()
  const headers = { 'troupe-offer': 'hash' }
  const sizes: number[] = []
  vi.stubGlobal('fetch', (_: string, { body }: RequestInit) => {
    if (typeof body !== 'string') return Promise.resolve(new Response(null, { status: 204, headers }))
    const wanted = JSON.parse(body) as { of: number }[]
    const notices = wanted.map(({ of }) => `data: {"of":${of},"event":"again","data":2000}\n\n`)
    const stream = sizes.push(wanted.length) === 1 ? notices.join('') : new ReadableStream()
    return Promise.resolve(new Response(stream, { headers }))
  })
  const ignore = (): void => {}
  const feeds = new Feeds(new Requests('/api', {}), {})
  for (let n = 0; n < 10; n++) feeds.follow(`/likes/${n}/value`, { onData: ignore, missed: ignore, problem: ignore })
  await vi.advanceTimersByTimeAsync(3_000)
  expect(sizes).toEqual([10, 10])
})

test.each([
  { failures: 1, carrier: 'the second WebSocket' },
  { failures: 9, carrier: 'the first event stream' },
])('after $failures refused upgrades, $carrier carries the feeds', async ({ failures }) => {
  vi.useFakeTimers()
  const headers = { 'troupe-offer': 'hash', 'troupe-feeds': 'websocket' }
  const streams: AbortSignal[] = []
  const subscribed: number[] = []
  let sockets = 0
  vi.stubGlobal('fetch', (_: string, { body, signal }: RequestInit) => {
    if (typeof body !== 'string') return Promise.resolve(new Response(null, { status: 204, headers }))
    streams.push(signal!)
    return Promise.resolve(new Response(new ReadableStream(), { headers }))
  })
  class Socket {
    onopen?: () => void
    onerror?: () => void
    constructor() {
      const isRefused = ++sockets <= failures
      setTimeout(() => (isRefused ? this.onerror : this.onopen)?.(), 5)
    }
    send = (text: string): number => subscribed.push((JSON.parse(text) as { of: number }).of)
    close(): void {}
  }
  vi.stubGlobal('WebSocket', Socket)
  const ignore = (): void => {}
  const feeds = new Feeds(new Requests('http://localhost/api', {}), {})
  feeds.follow('/likes/value', { onData: ignore, missed: ignore, problem: ignore })
  await vi.advanceTimersByTimeAsync(4_000)
  expect({ sockets, subscribed, hasEnded: streams.map(({ aborted }) => aborted) }).toEqual(
    failures === 1
      ? { sockets: 2, subscribed: [1], hasEnded: [true] }
      : { sockets: 2, subscribed: [], hasEnded: [false] },
  )
})
