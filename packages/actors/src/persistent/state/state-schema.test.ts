// A field that a schema strips comes back to its own item, wherever the schema has moved that.
import { expect, test } from 'vitest'
import { decode, encode } from '../../store/values.ts'
import { applySchema } from './state-schema.ts'

const NO_REFS = { nameOf: () => undefined, refTo: () => undefined }
const strip = ({ id }: { id: unknown }): object => ({ id })

async function applied<T>(state: T, convert: (state: T) => unknown): Promise<unknown> {
  const schema = { '~standard': { validate: (value: T) => ({ value: convert(value) }) } }
  const { value } = (await applySchema(schema as never, encode(state), NO_REFS)) as { value: string }
  return decode(value)
}

test.each<[string, (id: number) => unknown]>([
  ['numbers', id => id],
  ['dates', id => new Date(id)],
  ['sets', id => new Set([id])],
  ['nested records', id => ({ inner: { id } })],
])('items that differ by %s are sorted', async (_, idOf) => {
  const items = [1, 2].map(extra => ({ id: idOf(extra), extra }))
  expect(await applied(items, list => list.map(strip).toReversed())).toEqual(items.toReversed())
})

test('items of maps and sets, and one that is converted', async () => {
  const item = { id: 1, extra: 2 }
  const [map, set] = [new Map([['a', item]]), new Set([item])]
  expect(await applied(map, old => new Map([['a', strip(old.get('a')!)]]))).toEqual(map)
  expect(await applied(set, old => new Set([...old].map(strip)))).toEqual(set)
  expect(await applied([item], list => list.map(({ id }) => ({ id: String(id) })))).toEqual([{ id: '1', extra: 2 }])
})
