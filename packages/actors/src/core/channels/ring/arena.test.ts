import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Arena } from './arena.ts'
import { Ring } from './ring.ts'

const MEMORY_BYTES = 2 ** 20
const THREADS = 2

/** Returns each thread's view of a new arena. */
function createArenas(): Arena[] {
  const memory = new ArrayBuffer(MEMORY_BYTES)
  const create = (thread: number) => new Arena(memory, { thread, threadIdCount: THREADS, isVacated: () => false })
  return Array.from({ length: THREADS }, (_, thread) => create(thread))
}

test('blocks of any size lie inside the shared-memory arena, and never overlap each other or its tables', () => {
  const size = fc
    .tuple(fc.oneof(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 21, max: 34 })), fc.integer({ min: -1, max: 1 }))
    .map(([exponent, offset]) => 2 ** exponent + offset)
  const step = fc.record({ thread: fc.nat(THREADS - 1), bytes: size, toFree: fc.option(fc.nat(), { freq: 2 }) })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), steps => {
      const arenas = createArenas()
      const tablesEnd = createArenas()[0]!.allocate(1)
      const blocks: { arena: Arena; start: number; end: number }[] = []
      for (const { thread, bytes, toFree } of steps) {
        if (toFree !== null) for (const { arena, start } of blocks.splice(toFree % blocks.length, 1)) arena.free(start)
        const arena = arenas[thread]!
        const start = arena.allocate(bytes)
        if (start === 0) continue
        const end = start + bytes
        expect(start >= tablesEnd && end <= MEMORY_BYTES, `${bytes} bytes at ${start}`).toBe(true)
        expect(blocks.find(other => other.start < end && start < other.end)?.start).toBeUndefined()
        blocks.push({ arena, start, end })
      }
    }),
  )
})

test('an arena can allocate half its size after it has refused larger blocks', () => {
  const arena = createArenas()[0]!
  for (const bytes of [MEMORY_BYTES / 2 + 1, MEMORY_BYTES, 2 ** 31, 2 ** 31 + 1, 2 ** 32 + 1, Number.MAX_SAFE_INTEGER])
    expect(arena.allocate(bytes), `${bytes} bytes`).toBe(0)
  expect(arena.takenBytes).toBe(0)
  expect(arena.allocate(MEMORY_BYTES / 2)).toBeGreaterThan(0)
})

test('allocating a ring buffer larger than the shared-memory arena fails, and harms no other allocation', () => {
  const arena = createArenas()[0]!
  const block = arena.allocate(64)
  arena.bytes[block] = 7
  for (let exponent = 17; exponent <= 34; exponent++) {
    for (const cells of [2 ** exponent, 2 ** exponent + 1]) {
      expect(Ring.create(arena, cells) === undefined, `${cells} cells`).toBe(true)
      expect(arena.bytes[block]).toBe(7)
    }
  }
})
