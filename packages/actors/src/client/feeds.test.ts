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
