// Releases side by side. What an earlier one has written, to another node or to a disk, opens whole; and what this one
// writes is made of marks that an earlier one knows, each of which it reads as something that has all that was sent.
import { Unpackr } from 'msgpackr/pack'
import { expect, test } from 'vitest'
import { Codec } from './codec.ts'
import { SharedTable } from './shared-table.ts'
import { WireCodec } from './wire-codec.ts'

const none = (): never => expect.unreachable('no value here has a name')
const names = { place: none, thread: none, protocol: none, protocolNumber: none, now: none, Encoder: WireCodec }
const codec = new Codec(SharedTable.create({ entries: 16, units: 1024 }), [], undefined, names)

function decoded(body: Uint8Array): unknown {
  return codec.decode(body, 0, body.length, undefined)
}
/** The tree that any release finds in the frame. */
function written(value: unknown): unknown {
  const { bytes, start, end } = codec.packWire(value)
  return new Unpackr({ useRecords: false }).unpack(Uint8Array.from(bytes.subarray(start + 1, end)))
}

/** By commit a7eef74. */
const OLD = `
wZKiACGLpHRleHSSogB1ryLFgsOzZMW6XHVkODAwIqpfX3Byb3RvX194AaRsaXN0lAHUAAChYaEApnNoYXJlZIGhbpGiAHqjbWFwk6MALm2SogAmApOjAC5z0wAAAAAAAAABkqIA
brI0MDAwMDAwMDAwMDAwMDAwMDCkZGF0ZZKjAC5kBadwYXR0ZXJuk6MALniiYSuhZ6VieXRlc5KkAC51OMQCAQKmYnVmZmVykqMALmLEAWKlZXJyb3KcowAuZQKnbWVzc2FnZaVm
YXVsdKVzdGFja7FSYW5nZUVycm9yOiBmYXVsdKVjYXVzZZijAC5lB6dtZXNzYWdlo2FsbKVzdGFja6NhbGymZXJyb3JzkQGkY29kZaFFomF0kqIAJgKnZW50cmllc5WiAG+mbGVu
Z3RoAqlfX3Byb3RvX18D`

test('what a7eef74 has written opens whole', () => {
  const shared = { n: -0 }
  const cause = new AggregateError([1], 'all')
  const error = Object.assign(new RangeError('fault', { cause }), { code: 'E', at: shared })
  const made = decoded(Buffer.from(OLD, 'base64')) as { error: Error; shared: unknown; map: Map<unknown, unknown> }
  expect(made).toEqual({
    text: 'łódź\ud800',
    __proto__x: 1,
    list: [1, undefined, 'a', '\0'],
    shared,
    map: new Map([[shared, new Set([1n, 2n ** 70n])]]),
    date: new Date(5),
    pattern: /a+/g,
    bytes: new Uint8Array([1, 2]),
    buffer: Buffer.from('b'),
    error,
    entries: JSON.parse('{"length":2,"__proto__":3}'),
  })
  expect(made.error).toMatchObject({ code: 'E', stack: 'RangeError: fault', cause: { errors: [1] } })
  expect([...made.map.keys()][0]).toBe(made.shared)
})

const error = (Class: string, more: unknown[] = []) => [
  '\0!',
  ['\0.e', 0, 'name', Class, 'message', 'm', 'stack', 's', ...more],
]
const withStack = (value: Error): Error => Object.assign(value, { stack: 's' })
test.each<[string, unknown, unknown]>([
  ['a text that begins with U+FEFF: as JSON', '\ufeffa', ['\0!', ['\0u', '"\ufeffa"']]],
  ['so does a key', { '\ufeffa': 1 }, ['\0!', ['\0o', ['\0u', '"\ufeffa"'], 1]]],
  ['so does a pattern: spelt out', /\ufeffa/, ['\0!', ['\0.x', String.raw`\ufeffa`, '']]],
  [
    'an array with names: an object that has items, length and names',
    Object.assign(['\0', 7], { total: 8 }),
    ['\0!', ['\0o', 'length', 2, '0', '\0', '1', 7, 'total', 8, 'length', 2]],
  ],
  ['an empty object without a prototype: an object', Object.create(null), ['\0!', ['\0o']]],
  [
    'another one: an object whose first key is set twice',
    { __proto__: null, length: 2 },
    ['\0!', ['\0o', ['\0u', '"length"'], null, 'length', 2]],
  ],
  [
    'a SuppressedError: an Error of that name, with both',
    withStack(new SuppressedError(1, 2, 'm')),
    error('SuppressedError', ['error', 1, 'suppressed', 2]),
  ],
  [
    'a DOMException: an Error of its name',
    withStack(new DOMException('m', 'AbortError')),
    error('DOMException', ['name', 'AbortError']),
  ],
])('what an earlier release reads: %s', (_, value, tree) => {
  expect(written(value)).toEqual(tree)
})

test.for([[], [''], ['length'], ['__proto__', 'a'], ['\ufeffa'], ['\0', 'length'], ['b', '1']].map(keys => ({ keys })))(
  'encoding an object with the keys $keys preserves whether it has a prototype, except for storage',
  ({ keys }) => {
    const ordinary = Object.fromEntries(keys.map(key => [key, [key]]))
    const bare: object = Object.setPrototypeOf({ ...ordinary }, null)
    const value = [bare, ordinary, bare]
    const local = codec.encode(value)
    const ways = [() => codec.pack(value), () => codec.packWire(value), () => codec.transcode(local, 0, local.length)]
    for (const way of ways) {
      const { bytes, start, end } = way()
      const made = decoded(bytes.slice(start, end)) as object[]
      expect(made.map(one => Object.getPrototypeOf(one))).toEqual([null, Object.prototype, null])
      expect(made.map(one => Object.entries(one))).toEqual(value.map(one => Object.entries(one)))
      expect(made[2]).toBe(made[0])
    }
    const { bytes, start, end } = codec.encodeIntoReusedBuffer([bare], true)
    const stored = Array.from(bytes.subarray(start, end))
    const expected = codec.packWire([ordinary])
    expect(stored).toEqual(Array.from(expected.bytes.subarray(expected.start, expected.end)))
  },
)

test('an error of a class that only a later release has: an Error of its name', () => {
  const { bytes, start, end } = codec.packWire(new SuppressedError(1, 2, 'm'))
  const text = Buffer.from(bytes.subarray(start, end)).toString('latin1')
  const made = decoded(Buffer.from(text.replaceAll('SuppressedError', 'SurprisingError'), 'latin1'))
  expect(made).toMatchObject({ name: 'SurprisingError', message: 'm', error: 1, suppressed: 2 })
  expect(Object.getPrototypeOf(made)).toBe(Error.prototype)
})

test('an array with names that nobody has written so gets no longer than what it has', () => {
  const { bytes, start, end } = codec.packWire(Object.assign(['a'], { n05: 1, langth: 2 }))
  const text = Buffer.from(bytes.subarray(start, end)).toString('latin1')
  const body = Buffer.from(text.replace('n05', '999').replace('langth', 'length'), 'latin1')
  const made = decoded(body) as unknown[]
  expect(made).toEqual(['a'])
  expect(Object.keys(made)).toEqual(['0'])
})
