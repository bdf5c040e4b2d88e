import { expect, test } from 'vitest'
import { pauseAfter, RetryAfter } from './backoff.ts'

const pause = (error: unknown, jitter?: number): number =>
  pauseAfter({ failed: 3, error, now: 10_000 }, { backoff: { jitter } }, () => 0.5)

test.for([
  [250, 250, 'in 250 ms'],
  ['120', 120_000, 'in 120000 ms'],
  ['Thu, 01 Jan 1970 00:01:00 GMT', 50_000, 'at 1970-01-01T00:01:00.000Z'],
  [new Date(0), 0, 'at 1970-01-01T00:00:00.000Z'],
] as const)('RetryAfter(%o) pauses for %i ms', ([after, ms, when]) => {
  const error = new RetryAfter(after)
  expect([pause(error), error.message]).toEqual([ms, `try again ${when}`])
})

test.for([null, '', 'in 5', '99:99', Number.NaN, Infinity])(
  'RetryAfter(%o) leaves the pause to the back-off',
  after => {
    expect(pause(new RetryAfter(after))).toBe(4_000)
  },
)

test('jitter shortens a back-off, and extends a pause that the step has named', () => {
  expect([pause(new Error('down'), 0.5), pause(new RetryAfter(100), 0.5)]).toEqual([3_000, 125])
})
