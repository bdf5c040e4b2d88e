// Lanes that compete for the blocks of one process. All ends run in this thread, so every interleaving is a list of steps.
import { deepStrictEqual } from 'node:assert'
import fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BLOCK_BYTES, Blocks } from './blocks.ts'
import { LaneReader } from './reader.ts'
import { SharedMemory } from './shared-memory.ts'
import { LaneWriter } from './writer.ts'

/** Each frame has its length, its number, and a pattern of its own whose length is a prime. */
function frameOf(number: number, length: number): Buffer {
  const frame = Buffer.alloc(
    length,
    Uint8Array.from({ length: 251 }, (_, at) => at * (2 * number + 1) + number),
  )
  new Int32Array(frame.buffer).set([length, number])
  return frame
}
function post(writer: LaneWriter, number: number, length: number, isSystem = false): void {
  const frame = frameOf(number, length)
  writer.post(new Int32Array(frame.buffer), frame, length, isSystem, false)
  writer.flush()
}
/** Returns the numbers of the frames. Throws if one has changed. */
function read(reader: LaneReader, budget = 1_000): number[] {
  const numbers: number[] = []
  reader.read((bytes, words, start, length) => {
    numbers.push(words[(start >> 2) + 1]!)
    if (!frameOf(numbers.at(-1)!, length).equals(bytes.subarray(start, start + length))) throw new Error('changed')
  }, budget)
  return numbers
}
function open() {
  const memory = SharedMemory.create(3, { cores: 2, hasBlocks: true })
  const laneTo = (to: number) => ({
    writer: new LaneWriter(memory, 0, to, { bytes: Infinity }),
    reader: new LaneReader(memory, 0, to),
  })
  return { memory, lanes: [laneTo(1), laneTo(2)] as const }
}
const borrowAll = (blocks: Blocks): number[] => Array.from({ length: 100 }, () => blocks.borrow()).filter(Boolean)

const FREE_BLOCKS = 5
const step = fc.record({
  lane: fc.nat(1),
  length: fc
    .tuple(fc.nat(3), fc.integer({ min: -2, max: 2 }))
    .map(([blocks, words]) => Math.max(16, blocks * BLOCK_BYTES + 4 * words)),
  isSystem: fc.boolean(),
  reads: fc.nat(2),
})
const arrivesUnchanged = fc.property(fc.array(step, { minLength: 8, maxLength: 16 }), steps => {
  const { memory, lanes } = open()
  for (const ticket of borrowAll(memory.blocks!).slice(0, FREE_BLOCKS)) memory.blocks!.free(ticket)
  const received: number[] = []
  for (const [number, { lane, length, isSystem, reads }] of steps.entries()) {
    post(lanes[lane]!.writer, number, length, isSystem)
    received.push(...read(lanes[1 - lane]!.reader, reads))
  }
  for (const { writer, reader } of lanes)
    for (; writer.unread !== undefined; writer.flush()) received.push(...read(reader))
  deepStrictEqual(
    received.toSorted((a, b) => a - b),
    [...steps.keys()],
  )
  deepStrictEqual(borrowAll(memory.blocks!).length, FREE_BLOCKS)
})

test('frames arrive unchanged while blocks run out and are reused, and all blocks come back', () => {
  expect(
    fc.defaultReportMessage(fc.check(arrivesUnchanged, { numRuns: Number(process.env['SEEDS'] ?? 30) })),
  ).toBeUndefined()
})

test('that search fails if two fragments get the same block', () => {
  const { fill } = Blocks.prototype
  const spy = vi.spyOn(Blocks.prototype, 'fill').mockImplementation(function (this: Blocks, ticket, ...bytes) {
    for (const block of [ticket, 0]) fill.call(this, block, ...bytes)
  })
  onTestFinished(() => spy.mockRestore())
  expect(fc.check(arrivesUnchanged, { endOnFailure: true }).errorInstance).toEqual(new Error('changed'))
})

test('of a lost thread and a survivor that read the same frame, the later drops it, and frees no block of others', () => {
  const { memory, lanes } = open()
  const survivor = new LaneReader(memory, 0, 1)
  post(lanes[0].writer, 1, 4 * BLOCK_BYTES)
  expect(read(lanes[0].reader)).toEqual([1])
  post(lanes[1].writer, 2, 4 * BLOCK_BYTES)
  expect([read(survivor), survivor.broken]).toEqual([[], 1])
  expect(read(lanes[1].reader)).toEqual([2])
})
