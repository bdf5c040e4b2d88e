import { expect, test } from 'vitest'
import { AwakeKeys } from './awake-keys.ts'

function filled(count: number, mayLeave: (n: number) => boolean = () => true) {
  const evicted: number[] = []
  const awake = new AwakeKeys()
  const keys = Array.from({ length: count }, (_, n) => ({ evict: () => mayLeave(n) && evicted.push(n) > 0 }))
  for (const key of keys) awake.add(key)
  return { awake, keys, evicted }
}

test.each([
  [5_000, 0.6],
  [900, 0.69],
])('%d keys stay in a heap that is %d full', (count, heap) => {
  const { awake, evicted } = filled(count)
  awake.onCollected(heap)
  expect(evicted).toEqual([])
})

test('keys start to leave when the heap is over 60 percent full', () => {
  const { awake, evicted } = filled(5_000)
  awake.onCollected(0.61)
  expect(evicted).not.toEqual([])
})

test('the least recently used keys without work leave, until the rest fits into half of the heap', () => {
  const { awake, keys, evicted } = filled(3_000, n => n !== 2)
  awake.touch(keys[0]!)
  awake.onCollected(0.75)
  expect(evicted.slice(0, 3)).toEqual([1, 3, 4])
  expect(evicted).toHaveLength(128)
  for (const n of evicted) awake.remove(keys[n]!)
  expect(evicted.length).toBeCloseTo(1_000, -2)
  for (const key of keys) awake.remove(key)
  expect(awake.evictions).toBe(evicted.length)
})

test('on demand, a key leaves as soon as it is idle', () => {
  let isIdle = false
  const { awake, keys } = filled(100, n => isIdle && n === 50)
  expect(awake.evictIdle()).toBe(false)
  isIdle = true
  expect(awake.evictIdle()).toBe(true)
  awake.remove(keys[50]!)
  expect(awake.evictIdle()).toBe(false)
})
