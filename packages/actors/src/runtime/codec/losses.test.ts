// What the codec would carry in a simpler form is found at any depth, and ordinary data is let through.
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { InvalidCall } from '../../core/errors.ts'
import { codec } from '../../core/values/sendable.ts'
import { findLoss } from './losses.ts'

class Declined extends Error {}
class Money {
  readonly cents = 1
}
codec(Money, { name: 'losses.money', pack: () => 1, unpack: () => new Money() })

const buffer = new ArrayBuffer(8)
const long = (): unknown[] => Array.from({ length: 100 }, (_, index) => index)

test.each<[string, unknown]>([
  ["a getter or setter 'total'", Object.defineProperty({}, 'total', { get: () => 1, enumerable: true })],
  ["a property 'x' that is not enumerable", Object.defineProperty(new Map(), 'x', { value: 1 })],
  ["a fixed property 'x'", Object.defineProperty({}, 'x', { value: 1, enumerable: true })],
  ['the symbol key Symbol(s)', { [Symbol('s')]: 1 }],
  ['the symbol key Symbol(s)', Object.assign(long(), { [Symbol('s')]: 1 })],
  ['a frozen or sealed object', Object.freeze([])],
  ['an array with holes', new Array(3)],
  ['a RegExp with a lastIndex', Object.assign(/a/g, { lastIndex: 2 })],
  ['a proxy', new Proxy({}, {})],
  ['an instance of Declined', new Declined()],
  ['a function', Object.assign(new Error('failed'), { retry() {} })],
  ['two views of the same bytes', [new Uint8Array(buffer, 4), new Uint8Array(buffer, 0, 5)]],
  ['two views of the same bytes', [buffer, new DataView(buffer)]],
  ['a view of shared memory', new Int32Array(new SharedArrayBuffer(4))],
  ['a resizable buffer', new ArrayBuffer(1, { maxByteLength: 2 })],
])('%s is found', (loss, value) => {
  const holders = [value, { a: [value] }, [...long(), value], new Map([[1, value]]), new Set([value])]
  expect(holders.map(findLoss)).toEqual(holders.map(() => loss))
})

test('ordinary data loses nothing', () => {
  const view = new Uint8Array(buffer, 0, 4)
  const state: Record<string, unknown> = {
    leaves: [1, 'a', 2n, null, undefined, new Date(), /a/g, Object.freeze(new Money())],
    errors: [new TypeError('failed', { cause: new Error('why') }), new InvalidCall('wrong')],
    bytes: [view, view, new Uint8Array(buffer, 4), Buffer.from('a'), Buffer.from('b')],
    foreign: runInNewContext('({ list: [new Map([[1, {}]])] })'),
    named: Object.assign([1], { columns: long() }),
  }
  state['self'] = state
  expect(findLoss(state)).toBeUndefined()
})
