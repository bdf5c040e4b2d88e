import { describe, expect, test } from 'vitest'
import { clip, decodeStoredJson, shownText, valueText, withoutLogins } from './value-text.ts'

describe('valueText', () => {
  test('writes values as JavaScript', () => {
    const state = { n: 1n, 'a b': [null, undefined], seen: new Map([['x', new Set([1])]]) }
    expect(valueText(state, 1_000)).toEqual({
      text: '{\n  n: 1n,\n  "a b": [null, undefined],\n  seen: Map(1) { "x" => Set(1) { 1 } }\n}',
      truncated: false,
    })
    expect(valueText([new Date(0), new Error('no'), Uint8Array.of(1, 255)], 1_000).text).toBe(
      '[\n  Date(1970-01-01T00:00:00.000Z),\n  Error("no"),\n  Uint8Array(2 bytes: 01 ff)\n]',
    )
  })

  test('hides a value without a limit to show it in', () => {
    expect(valueText('secret', 0)).toEqual({ text: null, truncated: false })
  })

  test('reads no more of a value than it shows', () => {
    let read = 0
    const counted = new Proxy(
      Array.from({ length: 100_000 }, () => 'item'),
      {
        get: (items, key) => (read++, Reflect.get(items, key) as unknown),
      },
    )
    const { text, truncated } = valueText({ counted }, 200)
    expect([text!.length, truncated]).toEqual([200, true])
    expect(read).toBeLessThan(200)
  })

  test('ends on cycles and deep nests, and never cuts a character in half', () => {
    const ring: { next?: object } = {}
    ring.next = ring
    expect(valueText(ring, 100).text).toBe('{ next: [circular] }')
    const deep = Array.from({ length: 10_000 }).reduce<unknown>(inner => [inner], 0)
    expect(valueText(deep, 1_000_000).truncated).toBe(true)
    expect(valueText('😀'.repeat(10), 4).text!.isWellFormed()).toBe(true)
    expect(clip('😀😀', 3).isWellFormed()).toBe(true)
  })

  test('runs no code of the value', () => {
    const trap = (): never => expect.unreachable()
    const value = Object.defineProperty({ toJSON: trap, toString: trap }, 'total', { get: trap, enumerable: true })
    expect(valueText(value, 100).text).toBe('{ toJSON: [function], toString: [function], total: [getter] }')
  })
})

test('shownText shows no part of a password where it cuts', () => {
  expect(shownText('at postgres://ann:hunter2@db', 22)).toBe('at postgres://…@db')
})

test('withoutLogins removes passwords, and keeps the rest of a message', () => {
  expect(withoutLogins('cannot reach postgres://ann:p@ss@db:5432/shop?password=x1&ssl=true')).toBe(
    'cannot reach postgres://…@db:5432/shop?password=…&ssl=true',
  )
  expect(withoutLogins('?sslpassword=x1&access_token=x2')).toBe('?sslpassword=…&access_token=…')
  expect(withoutLogins('mail to ann@example.com via https://example.com/a@b')).toBe(
    'mail to ann@example.com via https://example.com/a@b',
  )
})

test.each([
  ['[{"$undefined":true},{"$bytes":"AQ=="}]', '[undefined, Uint8Array(1 bytes: 01)]'],
  ['{"$codec":["Money",{"cents":{"$bigint":"5"}}]}', 'Money({ cents: 5n })'],
  ['{"$future":[1]}', 'future([1])'],
])("the stored value %s is displayed without the store's type tags", (json, text) =>
  expect(valueText(decodeStoredJson(json), 100).text).toBe(text),
)
