import { expect, test } from 'vitest'
import { backoffMs } from './backoff.ts'

test('the pause doubles up to its limit', () => {
  expect([0, 1, 2, 3, 5_000].map(retries => backoffMs(10, retries, 50))).toEqual([10, 20, 40, 50, 50])
})
test('the pause grows by the given factor', () => {
  expect([0, 1, 2, 5_000].map(retries => backoffMs(16, retries, 50, 1.25))).toEqual([16, 20, 25, 50])
})
test('a first pause of 0 stays 0, however often it is doubled', () => expect(backoffMs(0, 5_000, 50)).toBe(0))
