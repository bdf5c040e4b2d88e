// Objects of another realm arrive as what they are here; what only looks like one of the platform's is refused as
// before.
import { runInNewContext } from 'node:vm'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { NotSendable } from '../errors.ts'
import { Copier } from './copy.ts'
import { MovedBytes } from './transfer.ts'

const copy = (value: unknown): unknown => new Copier().copy(value, undefined)
const elsewhere = (code: string): unknown => runInNewContext(code)

describe('of another realm', () => {
  test.each<[string, unknown]>([
    ['["a.txt"]', ['a.txt']],
    ['({ a: { constructor: 1 } })', { a: { constructor: 1 } }],
    ['new Date(5)', new Date(5)],
    ['new Map([[{}, new Set([1])]])', new Map([[{}, new Set([1])]])],
    ['/a+/g', /a+/g],
    ['new Uint8Array([1, 2])', new Uint8Array([1, 2])],
    ['new Float64Array([0.5]).subarray(0)', new Float64Array([0.5])],
    ['new BigInt64Array([5n])', new BigInt64Array([5n])],
    ['new Uint8Array([1, 2]).buffer', new Uint8Array([1, 2]).buffer],
    ['new DataView(new ArrayBuffer(2), 1)', new DataView(new ArrayBuffer(1))],
  ])('%s', (code, expected) => {
    const made = copy(elsewhere(code))
    expect(made).toStrictEqual(expected)
    expect(Object.getPrototypeOf(made)).toBe(Object.getPrototypeOf(expected))
    if (ArrayBuffer.isView(made)) expect(made.buffer).toBeInstanceOf(ArrayBuffer)
  })

  test.each([TypeError, RangeError, AggregateError, SuppressedError])(
    '%o, and a class that is derived from it',
    Kind => {
      const made = copy(elsewhere(`Object.assign(new ${Kind.name}([], []), { code: 'E' })`))
      expect(made).toMatchObject({ name: Kind.name, code: 'E' })
      expect(Object.getPrototypeOf(made)).toBe(Kind.prototype)
      const derived = copy(elsewhere(`new (class Own extends ${Kind.name} { name = 'Own' })([], [])`))
      expect(Object.getPrototypeOf(derived)).toBe(Kind.prototype)
      expect((derived as Error).name).toBe('Own')
    },
  )

  test.each([
    ['new (class Socket {})()', 'an instance of Socket'],
    ['new (class Map extends globalThis.Map {})()', 'an instance of Map'],
    ['new (class Array extends globalThis.Array {})()', 'an instance of Array'],
    ['Object.create({ a: 1 })', 'an object with a prototype of its own'],
    ['new (function Old() {})()', 'an instance of Old'],
    ['const old = function () {}; old.prototype = { method() {} }; new old()', 'an object with a prototype of its own'],
    ['Promise.resolve()', 'an instance of Promise'],
    ['Object.create(Date.prototype)', 'no usable Date'],
  ])('refused: %s', (code, what) => {
    const send = () => copy({ a: elsewhere(code) })
    expect(send).toThrow(NotSendable)
    expect(send).toThrow(`value.a is ${what}, which cannot travel`)
  })

  test('bytes are handed over, and those who get them have them of this realm', () => {
    for (const code of ['new Uint8Array([1, 2])', 'new Uint8Array([1, 2]).buffer']) {
      const bytes = elsewhere(code) as Uint8Array | ArrayBuffer
      const taken = new MovedBytes(bytes).take()
      expect(bytes.byteLength).toBe(0)
      expect('buffer' in taken ? taken.buffer : taken).toStrictEqual(new Uint8Array([1, 2]).buffer)
    }
    expect(() => new MovedBytes(elsewhere('new Uint8Array(new SharedArrayBuffer(1))'))).toThrow('SharedArrayBuffer')
  })
})

describe('while a test has faked the time', () => {
  afterEach(() => void vi.useRealTimers())

  test('dates travel, of then and of now; what names Date as its class does not become one', () => {
    const before = new Date(5)
    vi.useFakeTimers({ now: 7 })
    expect(copy([before, new Date()])).toEqual([new Date(5), new Date(7)])
    const posing = Object.defineProperty(new (class {})(), 'constructor', { value: before.constructor })
    expect(() => copy(posing)).toThrow('no usable Date')
  })
})
