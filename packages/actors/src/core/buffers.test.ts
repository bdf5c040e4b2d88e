import { expect, test } from 'vitest'
import { allocate, claim, release, sliceBytes, temporary } from './buffers.ts'

const SIZE = 100_000

test('a temporary buffer has at most one owner, who keeps it', () => {
  const bytes = temporary(allocate(SIZE))
  expect([claim(bytes, SIZE), claim(bytes, SIZE)]).toEqual([true, false])
  release(bytes)
  expect(bytes.length).toBe(SIZE)
})

test('a buffer that is much larger than its content cannot be claimed, as a queue would count too little', () => {
  expect(claim(temporary(allocate(SIZE)), 0.95 * SIZE)).toBe(false)
})

test('copying from a released buffer throws, instead of leaving old bytes in the copy', () => {
  const bytes = temporary(allocate(SIZE))
  release(bytes)
  expect(() => sliceBytes(bytes, 0, SIZE)).toThrow(/freed|detached|out of/)
})
