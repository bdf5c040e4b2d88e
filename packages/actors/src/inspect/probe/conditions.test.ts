import { expect, test } from 'vitest'
import { parseConditions } from './conditions.ts'

const parse = (search: string): unknown =>
  parseConditions(search, { name: 'string', total: 'number', id: 'bigint', paid: 'boolean', at: 'date' }, 10_000)

test.for<[string, object]>([
  ['name=17 total = 17 id=17 paid=false', { name: '17', total: 17, id: 17n, paid: false }],
  ['name="say ""a=b""" total=null', { name: 'say "a=b"', total: null }],
  ['total>=1.5 total<9 name^=an', { total: { gte: 1.5, lt: 9 }, name: { prefix: 'an' } }],
  ['at>-3s at<=2026-03-01', { at: { gt: new Date(7_000), lte: new Date('2026-03-01') } }],
])('reads %s', ([search, where]) => expect(parse(search)).toEqual(where))

test.for<[string, string]>([
  [' ', 'is no condition'],
  ['name=Ann Lee', "'Lee' is no condition"],
  ['name!=ann', 'is no condition'],
  ['name>=', 'is no condition'],
  ['constructor=1', "no field 'constructor'"],
  ['total=many', 'must be a number'],
  ['at>2026-03-01T14:00', 'must be a time'],
  ['name=a name=b', 'twice'],
  ['total=1 total>0', 'twice'],
])('refuses %s', ([search, why]) => expect(() => parse(search)).toThrow(why))

test("a search condition ignores the case of a field's name, and keeps that of its value", () =>
  expect(parse(' NAME=Ann Total>1 total<5 ')).toEqual({ name: 'Ann', total: { gt: 1, lt: 5 } }))
