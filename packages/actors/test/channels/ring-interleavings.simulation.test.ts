// The ring under schedules that switch threads between any two accesses to memory, and terminate threads anywhere.
// Each run is compared with a plain queue, and checked for data races (ring-memory.ts). SEEDS sets the number of runs.
import { expect, test } from 'vitest'
import type { Arena } from '../../src/core/channels/ring/arena.ts'
import { Encoded, Ring, type RingOutcome } from '../../src/core/channels/ring/ring.ts'
import { Random } from '../../src/testing/simulation/random.ts'
import { type MemoryOptions, ModelMemory, type ModelThread } from './ring-memory.ts'

const SEEDS = 6 * Number(process.env['SEEDS'] ?? 50)
const FIRST_SEED = Number(process.env['FIRST_SEED'] ?? 1)
const THREADS = 4
/** No thread waits for another, so each ends after a bounded number of accesses, wherever the others have stopped. */
const MAX_ACCESSES = 3_000
/** The flag in a cell that ends its segment, and the place of the next segment's address in a header. */
const HAS_NEXT_SEGMENT = 4
const NEXT_BYTE = 80

type Operation = 'push' | 'pop' | 'close' | 'seal' | 'empty'
const OPERATIONS: Operation[] = [...Array<Operation>(12).fill('push'), ...Array<Operation>(12).fill('pop')]

const encode = (value: number): Encoded =>
  Object.assign(new Encoded(new Uint8Array(3).fill(value)), { end: 1 + (value % 3), tag: value % 4 })
function decode({ bytes, end, tag }: Encoded): number {
  const value = bytes[0]!
  expect({ tag, bytes: [...bytes.subarray(0, end)] }).toEqual({
    tag: value % 4,
    bytes: Array(1 + (value % 3)).fill(value),
  })
  return value
}

function search(seed: number, isRelaxed?: (method: string, offset: number) => boolean): void {
  const random = new Random(seed)
  // In half of the runs, the ring starts with one cell, and grows once or twice.
  const grows = seed % 4 < 2
  const capacity = 1 + random.below(grows ? 7 : 3)
  // The model changes at the instruction by which an operation takes effect.
  const queue: number[] = []
  let [isEnded, isFrozen] = [false, false]
  /** By thread: the value that it is sending or has just taken, and the lengths of the queue during its operation. */
  const values: (number | undefined)[] = []
  const lengths: number[][] = Array.from({ length: THREADS }, () => [])
  const onChange: MemoryOptions['onChange'] = (thread, byte, word) => {
    const flags = typeof word === 'bigint' ? new Int32Array(BigInt64Array.of(word).buffer)[1]! & 7 : 0
    if (flags === HAS_NEXT_SEGMENT) return
    if (segments.has(byte - NEXT_BYTE)) segments.add(Number(word))
    else if (segments.has(byte) && (Number(word) & 1) === 1) isFrozen = true
    else if (segments.has(byte)) {
      memory.useReads(memory.threads[thread]!)
      values[thread] = queue.shift()
    } else if (flags !== 0) isEnded = true
    else if (typeof word === 'bigint') {
      expect({ isEnded, hasRoom: queue.length < capacity }).toEqual({ isEnded: false, hasRoom: true })
      queue.push(values[thread]!)
    }
    for (const seen of lengths) seen.push(queue.length)
  }
  const memory: ModelMemory = new ModelMemory(THREADS, {
    onChange,
    isRelaxed: isRelaxed && ((method, byte) => isRelaxed(method, byte - address)),
  })
  const { address } = Ring.create(memory.plainArena(THREADS), capacity, grows ? 1 : capacity)!
  const segments = new Set([address])

  const perform = (thread: ModelThread, ring: Ring, operation: Operation, value: number): void => {
    const { id } = thread
    const into = new Encoded(new Uint8Array(4))
    if (thread.isLive && !started.has(value)) [values[id], lengths[id]] = [value, [queue.length]]
    if (thread.isLive) started.add(value)
    let outcome: RingOutcome = 'ok'
    const taken: number[] = []
    if (operation === 'push') outcome = ring.push(encode(value), 0)
    else if (operation === 'pop') outcome = ring.pop(into, 0)
    else if (operation === 'close') outcome = ring.close()
    else if (operation === 'seal') ring.seal()
    else
      ring.empty(into, () => {
        if (thread.isLive) memory.useReads(thread)
        taken.push(decode(into))
      })
    if (!thread.isLive || finished.has(value)) return
    finished.add(value)
    if (operation === 'empty') expect(taken).toEqual(queue.splice(0))
    if (operation === 'pop' && outcome === 'ok') expect(decode(into)).toBe(values[id])
    if (outcome === 'blocked') expect(lengths[id]).toContain(operation === 'push' ? capacity : 0)
    if (outcome === 'closed' || outcome === 'sealed') expect(isEnded).toBe(true)
    if (operation === 'pop' && outcome === 'closed' && !isFrozen) expect(queue).toEqual([])
  }
  const [started, finished] = [new Set<number>(), new Set<number>()]
  const programs = memory.threads.map(thread => {
    const operations = Array.from({ length: 10 }, () => OPERATIONS[random.below(OPERATIONS.length)]!)
    if (thread.id < 2 && random.below(2) === 0) operations[6] = thread.id === 0 ? 'empty' : seed % 2 ? 'close' : 'seal'
    return (arena: Arena): void => {
      const ring = new Ring(arena, address, capacity)
      for (const [index, operation] of operations.entries()) {
        perform(thread, ring, operation, 1 + 10 * thread.id + index)
        if (index % 4 === 3) ring.freeTaken()
      }
    }
  })

  // Thread 0 stands for the ring's owner, whose loss ends the channel.
  const terminated = new Map([1, 2].map(id => [id, random.below(3) === 0 ? random.below(120) : Infinity]))
  for (let running = memory.threads; running.length > 0;) {
    const thread = running[random.below(running.length)]!
    memory.run(thread, 1 + random.below(random.below(8) === 0 ? 90 : 6), programs[thread.id]!)
    expect(thread.log.length).toBeLessThan(MAX_ACCESSES)
    running = running.filter(({ id, isDone, log }) => !isDone && log.length < (terminated.get(id) ?? Infinity))
  }
  if (isFrozen) return
  const into = new Encoded(new Uint8Array(4))
  const remaining: number[] = []
  new Ring(memory.plainArena(THREADS), address, capacity).empty(into, () => remaining.push(decode(into)))
  expect(remaining).toEqual(queue)
}

test('a ring behaves like a plain queue, and has no data race, while threads are interrupted and terminated', () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++)
    expect(() => search(seed), `seed ${seed}`).not.toThrow()
}, 600_000)

test.each([
  ['the load of a cell', (method: string, offset: number) => method === 'load' && offset >= 128],
  ['the load of HEAD', (_: string, offset: number) => offset === 0],
])('the search finds a data race if %s does not synchronize', (_, isRelaxed) => {
  expect(() => {
    for (let seed = 1; seed <= 300; seed++) search(seed, isRelaxed)
  }).toThrow(/race/)
})
