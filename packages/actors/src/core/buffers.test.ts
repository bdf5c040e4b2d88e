import { expect, test } from 'vitest'
import type * as Buffers from './buffers.ts'

// Unit tests share their modules, and another file may still hold a slab. So these tests load their own copy.
const OWN_COPY = new URL('./buffers.ts?own', import.meta.url).href
const { allocate, claim, free, release, sliceBytes, temporary } = (await import(OWN_COPY)) as typeof Buffers

const SIZE = 100_000

test('a temporary buffer has at most one owner, who keeps it', () => {
  const bytes = temporary(allocate(SIZE))
  expect([claim(bytes, SIZE), claim(bytes, SIZE)]).toEqual([true, false])
  release(bytes)
  expect(allocate(SIZE).buffer === bytes.buffer).toBe(false)
})

test('a buffer that is much larger than its content cannot be claimed, as a queue would count too little', () => {
  expect(claim(temporary(allocate(SIZE)), 0.85 * SIZE)).toBe(false)
})

test('allocate reuses a freed buffer once, for a value that nearly fills it', () => {
  const bytes = allocate(SIZE)
  free(bytes)
  const later = [SIZE + 1, 0.85 * SIZE, 0.9 * SIZE, SIZE].map(size => allocate(size))
  expect(later.map(({ buffer }) => buffer === bytes.buffer)).toEqual([false, false, true, false])
  expect(later[2]!.length).toBe(0.9 * SIZE)
})

test('sliceBytes leaves no bytes of an earlier value in its buffer, which users may get', () => {
  free(allocate(SIZE))
  expect(sliceBytes(new Uint8Array(SIZE), 1, SIZE).buffer.byteLength).toBe(SIZE - 1)
})

test('a late release does not free a buffer that holds the next value', () => {
  const first = temporary(allocate(SIZE))
  claim(first, SIZE)
  free(first)
  const next = temporary(allocate(SIZE))
  release(first)
  expect([next, allocate(SIZE)].map(({ buffer }) => buffer === first.buffer)).toEqual([true, false])
})

const MIB = 2 ** 20

test('large values of mixed sizes share one buffer, which a queue may claim', () => {
  const buffers = [30, 5, 17, 1.5, 29].map(mib => {
    const bytes = temporary(allocate(mib * MIB))
    expect(claim(bytes, bytes.length)).toBe(true)
    free(bytes)
    return bytes.buffer
  })
  expect([new Set(buffers).size, buffers[0]!.detached]).toEqual([1, false])
})

test('at most two of many waiting values get an oversized buffer, and no two share one', () => {
  const waiting = Array.from({ length: 6 }, () => allocate(1.25 * MIB))
  expect(waiting.filter(({ buffer }) => buffer.byteLength > 1.25 * MIB)).toHaveLength(2)
  expect(new Set(waiting.map(({ buffer }) => buffer)).size).toBe(6)
  waiting.forEach(free)
})

test('at most 32 MiB of large spare buffers that fit no later value are left to the garbage collector', () => {
  const source = new Uint8Array(16 * MIB)
  const copies = [10, 10, 11, 12, 13, 14, 15, 16].map(mib => {
    const { buffer } = sliceBytes(source, 0, mib * MIB)
    free({ buffer })
    return buffer
  })
  expect(copies[1] === copies[0]).toBe(true)
  expect(copies.map(({ byteLength }) => byteLength / MIB)).toEqual([10, 10, 11, 0, 0, 0, 0, 16])
})
