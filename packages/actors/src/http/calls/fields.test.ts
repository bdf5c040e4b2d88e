// Lists that look like a hidden field and its checkbox, or like a duplicate, with schemas that transform them.
import { expect, test } from 'vitest'
import { z } from 'zod'
import { Fields } from './fields.ts'

const numbers = z.array(z.coerce.number())
const schema = z
  .object({ id: numbers, box: z.coerce.string().min(2).optional() })
  .transform(({ id, box }) => ({ ids: id, box }))

test.each([
  ['id=0&id=5', { value: { ids: [0, 5] } }],
  ['id=5&id=5', { value: { ids: [5, 5] } }],
  ['id=0&id=5&box=0&box=on', { value: { ids: [0, 5], box: 'on' } }],
  ['id=5&box=0&box=1', { issues: [{ path: ['box'] }] }],
])('a schema that renames its list reads %s without dropping or joining a value', async (query, expected) => {
  expect(await new Fields(new URLSearchParams(query)).validate(schema)).toMatchObject(expected)
})
