// What sending a value does to the program around it: each getter runs once, and no code is compiled from its keys.
import { afterEach, describe, expect, test, vi } from 'vitest'
import { ThreadIds } from '../../core/peers/thread-ids.ts'
import { Copier } from '../../core/values/copy.ts'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'
import { wireNames } from './wire-tables.ts'
import { RemoteThreads } from '../../core/remote-threads.ts'

const table = (): SharedTable => SharedTable.create({ entries: 1024, units: 1 << 16 })
const names = wireNames(new ThreadIds({ id: 'a~1', places: RemoteThreads.create(64) }), table(), () => 0)
const codec = new Codec(table(), [], undefined, names)
const frame = new Uint8Array(4096)

const ways: Record<string, (value: object) => unknown> = {
  copy: value => new Copier().copy(value, undefined),
  thread(value) {
    const packed = codec.packInto(value, frame, 8)
    if (typeof packed === 'number') return codec.readFlat(frame, 8)
    return codec.decode(packed.bytes, packed.start, packed.end, undefined)
  },
  process(value) {
    const { bytes, start, end } = codec.packWire(value)
    return codec.decode(bytes, start, end, undefined)
  },
}
const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i)

afterEach(() => vi.unstubAllGlobals())

describe.each(Object.entries(ways))('when a value is passed by %s', (_, send) => {
  test.each<[string, string | number, () => object]>([
    ['a flat record', 'a', () => ({ a: 0, b: 1 })],
    ['a record that turns out not to be flat', 'a', () => ({ a: 0, b: {} })],
    ['an object with a key that needs a mark', 'a', () => ({ a: 0, '\ud800': 1 })],
    ['a dictionary', 'k0', () => Object.fromEntries(numbers(30).map(i => [`k${i}`, i]))],
    ['an item of a short array', 1, () => numbers(3)],
    ['an item of a long array', 1, () => numbers(20)],
    ['a name of a short array', 'total', () => numbers(3)],
    ['a name of a long array with a hole', 'total', () => Object.assign(numbers(20), { 21: 0 })],
  ])('a getter runs once: %s', (_, key, create) => {
    let reads = 0
    const value = Object.defineProperty(create(), key, { get: () => ++reads, enumerable: true })
    // often enough for its shape to get a number
    for (let sent = 1; sent <= 8; sent++) expect([Reflect.get(send(value) as object, key), reads]).toEqual([sent, sent])
  })

  test.each([Object.prototype, null])('an object keeps its keys, their order and its prototype %s', prototype => {
    // There are more keys than the decoder's cache holds, in several scripts and lengths, and many start alike.
    const stems = ['k', 'ключ', '鍵', '🔑', 'é', 'k'.repeat(28), 'toString']
    const keys = [...stems, ...numbers(1_000).flatMap(n => stems.map(stem => stem + n))]
    for (const some of [keys, keys.toReversed(), ['__proto__', ...keys]]) {
      const entries = some.map((key, at) => [key, at])
      const received = send(Object.setPrototypeOf(Object.fromEntries(entries), prototype)) as object
      expect(Object.getPrototypeOf(received)).toBe(prototype)
      expect(JSON.stringify(Object.entries(received))).toBe(JSON.stringify(entries))
    }
  })

  test('an item that is not enumerable does not shift the others', () => {
    const hidden = Object.defineProperty(Object.assign(numbers(20), { total: -1 }), 3, { enumerable: false })
    expect([...(send(hidden) as number[])]).toEqual(numbers(20))
  })
})

test('keys that came from another process and are sent on to a thread never become code', () => {
  const compile = vi.fn<(...source: string[]) => unknown>()
  vi.stubGlobal('Function', new Proxy(Function, { construct: (Real, args) => (compile(...args), new Real(...args)) }))
  const value = { 'chosen by a peer': [{ 'and this': 1 }] }
  for (let i = 0; i < 100; i++) expect(ways['thread']!(ways['process']!(value) as object)).toEqual(value)
  expect(compile).not.toHaveBeenCalled()
})
