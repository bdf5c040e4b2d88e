import { expect, test } from 'vitest'
import { isSelfContained, readsClock, shapeOf } from './index-source.ts'

test.each([
  "state => ({ isOpen: state.status === 'open', total: state.total * 1e3, city: state.address?.city ?? null })",
  '({ customer: name, total = 0, ...rest }     ) => ({ name, total, ...rest }) // LIMIT',
  'index(s) { const { lines } = s; return { sum: lines.reduce((sum, line) => sum + line.price, 0) } }',
  'function (s) { if (!s.at) return; return { at: new Date(s.at), both: `${s.a} and ${Math.round(s.b / 2)}` } }',
  '() => ({})',
  's => ({ zip: isNaN(s.zip) ? null : parseInt(s.zip, 10) })',
])('%s is self-contained', source => expect(isSelfContained(source)).toBe(true))

test.each([
  's => ({ isLarge: s.total >= LARGE })',
  's => ({ tier: s.isNew ? basic : 0 })',
  's => ({ region, id: s.id })',
  's => ({ ...common, id: s.id })',
  's => ({ [field]: s.id })',
  '({ [field]: id }) => ({ id })',
  '({ total: sum }) => ({ isLarge: sum > total })',
  '(s, limit = LARGE) => ({ isLarge: s.total > limit })',
  's => fieldsOf(s)',
  's => ({ total: s.price.inCents() })',
  's => ({ id: `${größe}-${s.id}` })',
  's => ({ id: `${s.a ? `` : prefix}` })',
  "s => ({ url: '//' + host })",
  "s => ({ a: /'/.test(s.a), b: LIMIT, c: /'/.test(s.c) })",
  'index(s) { return { a: this.limit } }',
  'function () { [native code] }',
])('%s is not self-contained', source => expect(isSelfContained(source)).toBe(false))

test('a date of the state, a text and a comment read no clock', () =>
  expect(readsClock("s => ({ a: new Date(s.a), b: new Date('2020'), c: 'new Date()' }) // Date.now()")).toBe(false))

test.each([
  ['({ a, b }) => ({ a, c: b ? 1 : f(...b), "d": a[0] })', 'fixed'],
  ['index({ a }) {\n const b = 1\n return {\n a,\n b }\n}', 'fixed'],
  ['s => (s?.a ? { a: s.a } : undefined)', 'fixed or none'],
  ['s => {\n if (!s.a) return\n return { a: s.a }\n}', 'fixed or none'],
  ['s => { if (s.a) return { a: s.a }; }', 'fixed or none'],
  ['s => (s.a ? { a: 1 } : { b: 1 })', 'varying'],
  ['s => (s.a ? { a: 1 } : s.tags)', 'varying'],
  ['s => ({ a: 1, ...(s.b && { b: 1 }) })', 'varying'],
  ['s => ({ [s.kind]: 1 })', 'varying'],
  ['s => clean({ a: s.a })', 'varying'],
  ['s => { const f = { a: 1 }; if (s.b) f.b = 1; return f }', 'varying'],
])('the fields of %s are %s', (source, shape) => expect(shapeOf(source)).toBe(shape))
