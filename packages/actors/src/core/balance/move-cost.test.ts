// The estimate of a state's size counts all kinds of containers, and ends for any state.
import { expect, test } from 'vitest'
import { hasAtMost } from './move-cost.ts'

const numbers = Array.from({ length: 200 }, (_, index) => index)

test.each([
  ['an array', numbers],
  ['an object', Object.fromEntries(numbers.map(number => [number, number]))],
  ['a map', new Map([['all', numbers]])],
  ['a set', new Set(numbers)],
  ['a string', 'x'.repeat(50_000)],
  ['bytes', new Uint8Array(50_000)],
])('%s counts by its contents, at any depth', (_what, value) => {
  expect(hasAtMost([{ inner: [value] }], 100)).toBe(false)
  expect(hasAtMost([{ inner: [value] }], 300)).toBe(true)
})

test('a view counts by its own bytes, and a cycle counts once', () => {
  const state: Record<string, unknown> = { row: new Float64Array(2 ** 17).subarray(0, 8) }
  state['self'] = state
  expect(hasAtMost([state], 3)).toBe(true)
})

test('the walk ends as soon as the limit is passed', () => {
  let reads = 0
  const item = (): object => ({
    get value(): number {
      return reads++
    },
  })
  expect(hasAtMost([numbers.map(item)], 100)).toBe(false)
  expect(reads).toBe(0)
})
