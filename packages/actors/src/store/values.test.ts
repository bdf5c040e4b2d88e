import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { fromJson } from '../client/value.ts'
import { Refusal } from '../core/errors.ts'
import { asPlain } from '../core/values/plain.ts'
import { codec, serializerKey } from '../core/values/sendable.ts'
import { decode, encode, MAX_VALUE_CHARS, type RefHooks } from './values.ts'

class Price {
  readonly cents: bigint
  constructor(cents: bigint) {
    this.cents = cents
  }
}
codec(Price, { name: 'stored price', pack: price => price.cents, unpack: (cents: bigint) => new Price(cents) })

class KeyRef {
  readonly name: readonly string[]
  constructor(name: readonly string[]) {
    this.name = name
  }
}
const refs: RefHooks = {
  nameOf: value => (value instanceof KeyRef ? value.name : undefined),
  refTo: name => new KeyRef(name),
}

class Channel {
  get [serializerKey](): object {
    return { tag: 'channel' }
  }
}

// This is a stored format: a line here never changes.
test.each<[unknown, string]>([
  [{ z: [1.5, true, null], a: 'é😀' }, '{"z":[1.5,true,null],"a":"é😀"}'],
  [{ a: undefined }, '{"a":{"$undefined":true}}'],
  [[-0, Number.NaN, -Infinity], '[{"$number":"-0"},{"$number":"NaN"},{"$number":"-Infinity"}]'],
  [-12n, '{"$bigint":"-12"}'],
  [[new Date(0), new Date(Number.NaN)], '[{"$date":"1970-01-01T00:00:00.000Z"},{"$date":""}]'],
  [new Uint8Array([1, 255]), '{"$bytes":"Af8="}'],
  [new Map([[1, new Set(['a'])]]), '{"$map":[[1,{"$set":["a"]}]]}'],
  [{ $date: 1 }, '{"$$date":1}'],
  [{ $date: 1, b: 2 }, '{"$date":1,"b":2}'],
])('%o is written as a door reads it', (value, text) => {
  expect(encode(value)).toBe(text)
  expect(decode(text)).toStrictEqual(value)
  expect(fromJson(text)).toStrictEqual(value)
})

test.each<[unknown, string]>([
  ['a\0\uD800', String.raw`{"$text":"\"a\\u0000\\ud800\""}`],
  [{ '\0': 1, b: 2 }, String.raw`{"$object":[[{"$text":"\"\\u0000\""},1],["b",2]]}`],
  [new Price(5n), '{"$codec":["stored price",{"$bigint":"5"}]}'],
  [new KeyRef(['cart', 'ann']), '{"$ref":["cart","ann"]}'],
  [Buffer.from('hi'), '{"$native":["b",{"$bytes":"aGk="}]}'],
  [new Int8Array([-1]), '{"$native":["i8",{"$bytes":"/w=="}]}'],
  [/a+/gu, '{"$native":["x","a+","gu"]}'],
])('%o has a form of its own in stores', (value, text) => {
  expect(encode(value, refs)).toBe(text)
  expect(decode(text, refs)).toStrictEqual(value)
})

test('any value comes back equal, in a text that a database can hold', () => {
  const unit = fc.constantFrom('a', '$', '"', '\\', '\0', '\uD800', '\uDC00', '__proto__', '$text', '1')
  const all = { withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true }
  fc.assert(
    fc.property(fc.anything({ ...all, key: fc.string({ unit, maxLength: 2 }), stringUnit: unit }), value => {
      const text = encode(value)
      expect(decode(text)).toEqual(value)
      expect(encode(decode(text))).toBe(text)
      expect(text.replaceAll('\\\\', '')).not.toMatch(/\\u(0000|d[89a-f])/)
    }),
  )
})

test('a key named __proto__ stays a key', () => {
  const back = decode(encode(JSON.parse('{"__proto__":{"$x":1}}'))) as object
  expect([Object.getPrototypeOf(back), Object.entries(back)]).toEqual([Object.prototype, [['__proto__', { $x: 1 }]]])
})

test('an object without a prototype, as from Object.groupBy, is stored like a plain one', () => {
  expect(encode(Object.groupBy([1, 2], n => (n > 1 ? 'many' : 'one')))).toBe('{"one":[1],"many":[2]}')
})

test('values of another realm are stored like those of this one', () => {
  expect(encode(runInNewContext('({ list: [new Date(0)], map: new Map() })'))).toBe(
    encode({ list: [new Date(0)], map: new Map() }),
  )
})

test('an error comes back with its class and its fields, and without what cannot be stored', () => {
  const request: Record<string, unknown> = { url: '/' }
  const error = Object.assign(new TypeError('no', { cause: new Refusal('out', { left: 0 }) }), {
    status: 7,
    request,
    retry() {},
  })
  request['error'] = error
  const back = decode(encode(error)) as typeof error
  expect(back).toBeInstanceOf(TypeError)
  expect(back).toMatchObject({ message: 'no', stack: error.stack, status: 7, retry: undefined })
  expect(back.cause).toBeInstanceOf(Refusal)
  expect(back.cause).toMatchObject({ code: 'out', data: { left: 0 } })
})

test("a bug in a getter below an error's field is not hidden", () => {
  const request = {
    get url(): string {
      throw new RangeError('bug')
    },
  }
  expect(() => encode(Object.assign(new Error('no'), { request }))).toThrow(RangeError)
})

const cyclic = { list: [{}] }
cyclic.list.push(cyclic)
const nested = (depth: number, wrap: (inner: unknown) => unknown): unknown =>
  Array.from({ length: depth }).reduce(wrap, 0)

test.each<[unknown, string]>([
  [{ items: [0, { 'on click': () => {} }] }, 'state.items[1]["on click"] is a function'],
  [new Map([['a', new Set([Symbol('s')])]]), 'state.get("a").values()[0] is a symbol'],
  [{ home: new URL('http://localhost') }, 'state.home is an instance of URL without a codec'],
  [[new Channel()], 'state[0] is an instance of Channel that lasts only as long as its process'],
  [Object.assign([1], { total: 1 }), 'state.total is a named property of an array'],
  [Object.assign(new Date(), { zone: 1 }), 'state.zone is a named property of a Date'],
  [cyclic, 'state.list[1] is a reference to an object that holds it'],
  [nested(257, inner => [inner]), '… is nested more than 256 levels deep'],
  [nested(257, inner => new Map([[1, inner]])), '… is nested more than 256 levels deep'],
  [{ text: 'x'.repeat(MAX_VALUE_CHARS) }, 'state is longer than'],
  [nested(20, inner => [inner, inner, 'x'.repeat(9_999)]), 'state is longer than'],
])('what would not come back is refused with its path (%#)', (value, message) => {
  expect(() => encode(value, refs, 'state')).toThrow(message)
  expect(() => encode(value)).toThrow(expect.objectContaining({ code: 'not-storable' }))
})

test.each([
  ['{"$codec":["gone",1]}', "needs the codec 'gone'"],
  ['{"$ref":["cart"]}', 'holds a ref'],
  ['{ "$future": 1 }', 'needs a newer Troupe'],
])('%s is not read as something else', (text, message) => {
  expect(() => decode(text)).toThrow(message)
})

test('a hidden toJSON changes nothing, a huge sparse array is refused, and an unknown form is named', () => {
  expect(encode(Object.defineProperty({ n: 1 }, 'toJSON', { value: () => 2 }))).toBe('{"n":1}')
  expect(() => encode(Object.assign([], { length: 2 ** 30 }))).toThrow('a sparse array')
  expect(() => decode('{"$native":["unheard"]}')).toThrow('needs a newer Troupe')
})

test('instances inside asPlain() are stored as plain objects, except those of built-in classes', () => {
  class Point {
    x = 1
  }
  expect(decode(encode({ points: asPlain([new Point()]) }))).toStrictEqual({ points: [{ x: 1 }] })
  expect(() => encode([asPlain([]), new Point()])).toThrow('an instance of Point')
  expect(() => encode(asPlain([new URL('a:b')]))).toThrow('an instance of URL')
})

test('a key with an escape is read back as it was, whichever keys were read before', () => {
  for (const key of ['\\', '"', '\n', 'x\\n', 'x\ny', 'C:\\\\', 'C:\\x', '%5C\t', '\u0001é']) {
    const value = { first: ['100%', 'a\\"\n'], [key]: new Map([[key, { ['__proto__']: key }]]) }
    expect(encode(decode(encode(value)))).toBe(encode(value))
  }
})
