import { expect, test } from 'vitest'
import { RecentKeys } from './recent-keys.ts'

const keys = (prefix: string): string[] => Array.from({ length: 20_000 }, (_, n) => `${prefix}${n}`)

test('it knows each key that was added, and no other, also after it was stored', () => {
  const first = new RecentKeys(1_000)
  for (const [n, key] of keys('a').entries()) first.add(key, n % 1_000)
  const restored = new RecentKeys(1_000)
  restored.restore(structuredClone(first.stored()))
  for (const recent of [first, restored]) {
    expect(recent.size).toBe(20_000)
    expect(keys('a').every(key => recent.has(key))).toBe(true)
    expect(keys('b').some(key => recent.has(key))).toBe(false)
  }
})

test.each([0, 1, 99])('a key of the time %i is known for its full time, and a tenth more at most', time => {
  const recent = new RecentKeys(1_000)
  recent.add('a', time)
  recent.expire(time + 1_000)
  expect(recent.has('a')).toBe(true)
  recent.expire(time + 1_100)
  expect([recent.has('a'), recent.size]).toEqual([false, 0])
})
