import { expect, test } from 'vitest'
import { readsClock, shapeOf } from './index-source.ts'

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
  ['s => { const f = a => { return /["{]/.test(a) }; return { a: f(s.a) } }', 'fixed'],
  ['s => clean({ a: s.a })', 'varying'],
  ['s => { const f = { a: 1 }; if (s.b) f.b = 1; return f }', 'varying'],
])('the fields of %s are %s', (source, shape) => expect(shapeOf(source)).toBe(shape))
