import { jest } from '@jest/globals'
import { useSystem } from './fake-time.js'

test.each([0, 1])(
  'works under fake timers with %i threads',
  async threads => {
    jest.useFakeTimers()
    const closed = useSystem({ threads, url: process.env.PG_URL, advance: ms => jest.advanceTimersByTime(ms) })
    await expect(closed).resolves.toBeUndefined()
  },
  60_000,
)
