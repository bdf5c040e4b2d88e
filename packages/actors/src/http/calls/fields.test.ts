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

const tags = z.array(z.string()).catch([])
test.each([
  ['a record', z.record(z.string(), tags)],
  ['a catchall', z.object({}).catchall(tags)],
  ['a union', z.union([z.object({ id: z.string() }), z.object({ tag: tags })])],
  ['an intersection', z.object({ id: z.string().optional() }).and(z.object({ tag: tags }))],
  ['a nullable object', z.object({ tag: tags }).nullish()],
  ['a lazy object', z.lazy(() => z.object({ tag: tags })).meta({ id: 'Query' })],
])('a single query value becomes a list for an array field of %s', async (_, lists) => {
  expect(await new Fields([['tag', 'sea']]).validate(lists)).toEqual({ value: { tag: ['sea'] } })
})

test('a validator without a JSON Schema gets query values as strings, and a repeated field is refused', async () => {
  const opaque = { '~standard': { version: 1, vendor: 'other', validate: (value: unknown) => ({ value }) } } as const
  expect(await new Fields(new URLSearchParams('a=x')).validate(opaque)).toEqual({ value: { a: 'x' } })
  expect(await new Fields(new URLSearchParams('a=x&a=y')).validate(opaque)).toMatchObject({ issues: [{ path: ['a'] }] })
})

test.each([
  ['a list', z.array(z.string()), 'tag=a', undefined],
  ['a list', z.array(z.string()), 'tag=a&tag=b', undefined],
  ['a list with a fallback', tags, 'tag=a', undefined],
  ['a string with a fallback', z.string().catch('none'), 'tag=a', 'a'],
  ['a string that is split', z.string().transform(text => text.split(',')), 'tag=a,b', ['a', 'b']],
  ['a string that is split early', z.preprocess((text: string) => text.split(','), tags), 'tag=a', ['a']],
])(
  'without a JSON Schema, a query field that is %s is parsed correctly, or the error says what to install (%#)',
  async (_, tag, query, value) => {
    const { validate } = z.object({ tag })['~standard']
    const result = await new Fields(new URLSearchParams(query)).validate({
      '~standard': { version: 1, vendor: 'other', validate },
    })
    const issues = [{ path: ['tag'], message: expect.stringContaining('install @valibot/to-json-schema') }]
    expect(result).toEqual(value === undefined ? { issues } : { value: { tag: value } })
  },
)
