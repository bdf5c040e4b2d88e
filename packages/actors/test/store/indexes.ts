// What each store must do with indexes. The answers of queries are compared with a filter and a sort of plain values.
import { assert, beforeEach, describe, expect, test } from 'vitest'
import type { FindOptions } from '../../src/persistent/indexes/find-keys.ts'
import { cursorOf, indexQueryOf } from '../../src/persistent/indexes/index-query.ts'
import type { StateStore } from '../../src/store/contract.ts'
import {
  INDEX_RETENTION_MS,
  type IndexId,
  type KeyStatus,
  MAX_CHECKED_BYTES,
  type Repair,
} from '../../src/store/index-contract.ts'
import { encodeFields } from '../../src/store/index-values.ts'
import { type Changes, commitOf, T0, Writer } from './client.ts'

const SPARSE_FIELDS = ['rank', 'text']
let groups = 0

const indexed = (fields: object | undefined, definition = 'one'): Changes => ({
  state: JSON.stringify(fields ?? null),
  index: { definition, fields: encodeFields(fields) },
})

/** A new group of a store, whose states are its fields. */
export class IndexedGroup implements IndexId {
  readonly group: string = `indexed ${++groups}`
  readonly definition: string = 'one'
  readonly store: StateStore
  readonly writer: Writer

  constructor(store: StateStore) {
    this.store = store
    this.writer = new Writer(store)
  }
  async create(now: number = T0): Promise<void> {
    await this.store.index.reset(this, now)
    await this.store.index.scan(this, 100)
  }
  async write(key: string, changes: Changes): Promise<number> {
    const id = { group: this.group, key }
    return await this.writer.commit(id, (await this.writer.claim(id)).epoch, changes)
  }
  /** Reads all pages, and compares their length with the count. */
  async find(options: FindOptions = {}): Promise<string[]> {
    const keys: string[] = []
    for (let after: string | undefined; ;) {
      const query = indexQueryOf(this.group, { ...options, after }, field => SPARSE_FIELDS.includes(field))
      const page = await this.store.index.find(query)
      keys.push(...page.map(({ key }) => key))
      if (page.length !== query.limit) {
        assert.isBelow(page.length, query.limit)
        assert.equal(await this.store.index.count(this.group, query.ranges), keys.length)
        return keys
      }
      after = cursorOf(query, page.at(-1)!)
    }
  }
  async repairs(status: KeyStatus = 'stale', from = ''): Promise<Repair[]> {
    const { items } = await this.store.index.read({ group: this.group, status, from, limit: 100 })
    return items.map(item => ({ ...item, fields: encodeFields(JSON.parse(item.state ?? 'null')), error: null }))
  }
  async having(status: KeyStatus, from = ''): Promise<string> {
    return (await this.repairs(status, from)).map(({ key }) => key).join('')
  }
}

const ORDERS = Array.from({ length: 600 }, (_, at) => ({
  key: String(1000 + ((at * 37) % 600)),
  customer: at % 50,
  isOpen: at >= 300,
  total: (at % 21) - 10,
  at,
  ...(at % 40 !== 7 && { rank: at % 90 === 0 ? null : 1 + (at % 9) }),
})).toSorted((a, b) => Number(a.key) - Number(b.key))
type Order = (typeof ORDERS)[number]

const QUERIES: [FindOptions, matches: (order: Order) => boolean, orderBy?: keyof Order][] = [
  [{ limit: 250 }, () => true],
  [{ where: { customer: 7 }, limit: 4 }, o => o.customer === 7],
  [{ where: { total: { gt: -2, lte: 1 } }, limit: 40 }, o => o.total > -2 && o.total <= 1, 'total'],
  [{ where: { at: { gte: 5, gt: 1, lt: 9, lte: 20 } } }, o => o.at >= 5 && o.at < 9, 'at'],
  [{ where: { at: { gt: 9, lt: 5 } } }, () => false],
  [{ where: { customer: 7, isOpen: true }, orderBy: 'total', limit: 2 }, o => o.customer === 7 && o.isOpen, 'total'],
  [{ where: { isOpen: true }, orderBy: 'at', limit: 35 }, o => o.isOpen, 'at'],
  [{ where: { isOpen: true, at: { lt: 305 } }, limit: 3 }, o => o.isOpen && o.at < 305, 'at'],
  [{ orderBy: 'rank', limit: 70 }, () => true, 'rank'],
  [{ where: { rank: null }, limit: 5 }, o => !o.rank],
  [{ where: { customer: 7 }, orderBy: 'rank', limit: 2 }, o => o.customer === 7, 'rank'],
  [{ where: { rank: null, isOpen: true }, orderBy: 'at', limit: 4 }, o => !o.rank && o.isOpen, 'at'],
]

export function indexContract(storeOf: () => StateStore): void {
  describe('an index', () => {
    let g: IndexedGroup
    let index: StateStore['index']
    beforeEach(() => void ({ index } = (g = new IndexedGroup(storeOf())).store))

    test('finds, sorts, pages and counts', async () => {
      await g.create()
      const commits = ORDERS.map(({ key, ...fields }) => commitOf({ group: g.group, key }, 0, indexed(fields)))
      await g.writer.apply(g.writer.batch(...commits))
      for (const [options, matches, by = 'key'] of QUERIES) {
        const keys = ORDERS.filter(matches)
          .toSorted((a, b) => Number(a[by] ?? 0) - Number(b[by] ?? 0))
          .map(({ key }) => key)
        expect(await g.find(options), JSON.stringify(options)).toEqual(keys)
        expect(await g.find({ ...options, reverse: true }), JSON.stringify(options)).toEqual(keys.toReversed())
      }
    })

    test('answers a guarded query only while the index is complete by its definition', async () => {
      const answers = async (definition: string): Promise<unknown[]> => {
        const queries = [{}, { a: 1 }, { a: 1, b: 2 }].map(where => indexQueryOf(g.group, { where }))
        const counts = queries.flatMap(query => [
          index.findChecked(query, { definition, maxKeys: 0 }).then(found => found && found.answer.length),
          index.countChecked(g.group, query.ranges, { definition, maxKeys: 0 }).then(found => found && found.answer),
        ])
        return [...new Set(await Promise.all(counts))]
      }
      await index.reset(g, T0)
      expect(await answers('one')).toEqual([null])
      await g.create()
      expect(await answers('one')).toEqual([0])
      await g.write('a', indexed({ a: 1, b: 2 }))
      expect([await answers('one'), await answers('two')]).toEqual([[1], [null]])
      await g.write('b', indexed(undefined, 'two'))
      expect(await answers('one')).toEqual([null])
    })

    test('returns the keys that a definition does not confirm with the answer, up to its limits', async () => {
      const unconfirmed = async (definition: string | null, maxKeys: number): Promise<unknown> => {
        const query = indexQueryOf(g.group, { where: { a: { gt: 0 } }, reverse: true })
        const found = await index.findChecked(query, { definition, maxKeys })
        const counted = await index.countChecked(g.group, query.ranges, { definition, maxKeys })
        expect(counted && [counted.answer, counted.unconfirmed.length]).toEqual(found && [2, found.unconfirmed.length])
        expect(found?.answer.map(({ key }) => key).join('') ?? 'ba').toBe('ba')
        return found && found.unconfirmed.toSorted((a, b) => a.key.localeCompare(b.key))
      }
      await g.create()
      await g.write('a', indexed({ a: 1 }))
      await g.write('b', { ...indexed({ a: 2 }, 'two'), version: 3 })
      await g.write('c', indexed(undefined))
      const b = { key: 'b', state: '{"a":2}', version: 3, fields: encodeFields({ a: 2 }) }
      expect(await unconfirmed('one', 1)).toEqual([b])
      expect(await unconfirmed(null, 3)).toMatchObject([{ key: 'a' }, b, { key: 'c', state: 'null', fields: null }])
      expect([await unconfirmed('two', 9), await unconfirmed(null, 2)]).toEqual([null, null])
      await g.write('c', { state: JSON.stringify('x'.repeat(MAX_CHECKED_BYTES)) })
      expect(await unconfirmed('one', 9)).toBeNull()
    })

    test('keeps text as it is, in the order of its bytes, and apart from other types', async () => {
      await g.create()
      const texts = [
        '',
        '"',
        '$1',
        '%',
        "'; drop table actor; --",
        'B',
        '\\',
        'a',
        'a_002e',
        '\uffff',
        '😀'.repeat(250),
      ]
      for (const text of texts) await g.write(text, indexed({ text, on_sale: true }))
      await g.write('null', indexed({ text: undefined }))
      await g.write('number', indexed({ text: 1 }))
      await g.write('absent', indexed({}))
      expect(await g.find({ orderBy: 'text', limit: 1 })).toEqual(['absent', 'null', 'number', ...texts])
      expect(await g.find({ where: { on_sale: true }, limit: 3 })).toEqual(texts)
      expect(await g.find({ where: { text: { lt: 'a' }, on_sale: true } })).toEqual(texts.slice(0, 7))
      expect(await g.find({ where: { text: { prefix: 'a' } } })).toEqual(['a', 'a_002e'])
      expect(await g.find({ where: { text: { gt: 0 } } })).toEqual(['number'])
      for (const text of texts) expect(await g.find({ where: { text } })).toEqual([text])
      expect(await g.find({ where: { text: null } })).toEqual(['absent', 'null'])
      expect(await index.fields(g.group)).toEqual([
        { field: 'on_sale', value: 'b1' },
        { field: 'text', value: `s${texts.at(-1)}` },
      ])
    })

    test('follows the commits that are stored, and no others', async () => {
      await g.create()
      for (const key of 'abcde') await g.write(key, indexed({ n: 1, same: 0 }))
      await g.write('a', indexed({ n: 2, same: 0 }))
      await g.write('b', { forget: true })
      await g.write('c', indexed(undefined))
      await g.write('d', { rows: [['row', '1']] })
      await g.write('stateless', { tells: [] })
      const id = { group: g.group, key: 'e' }
      await g.writer.send(commitOf(id, 0, indexed({ n: 2 })))
      await g.writer.send(commitOf(id, 2 ** 40, indexed({ n: 2 })))
      expect([await g.find({ where: { n: 1 } }), await g.find({ where: { n: 2 } })]).toEqual([['d', 'e'], ['a']])
      expect([await g.having('current'), await g.having('stale')]).toEqual(['ade', ''])

      const other = commitOf(id, (await g.writer.claim(id)).epoch, indexed({ n: 3 }))
      const unindexed = new IndexedGroup(g.store)
      await unindexed.write('a', { state: '0' })
      await unindexed.write('a', { state: '1', others: [other] })
      expect(await g.find({ where: { n: 3 } })).toEqual(['e'])
    })

    test('marks what other code writes, and takes a repair only for the state that it has read', async () => {
      await g.create()
      for (const key of 'abe') await g.write(key, indexed({ n: 0 }))
      for (const key of 'acd') await g.write(key, { state: '{"n":1}' })
      await g.write('b', indexed({ n: 1 }, 'other'))
      await g.write('e', { forget: true, state: '{"n":1}' })
      const repairs = await g.repairs()
      await index.repair({ group: g.group, definition: 'other' }, repairs)
      expect([await g.having('stale'), await g.find({ orderBy: 'n' })]).toEqual(['abcde', ['a', 'e', 'b']])
      await g.write('c', { state: '{"n":2}' })
      await g.write('d', { state: '{"n":1}', version: 2 })
      await index.repair(g, repairs)
      expect([await g.having('stale'), await g.find({ where: { n: 1 } })]).toEqual(['cd', ['a', 'b', 'e']])

      await index.repair(
        g,
        (await g.repairs()).map(repair => ({ ...repair, fields: null, error: `bad ${repair.key}` })),
      )
      expect(await index.status(g.group)).toMatchObject({ stale: 0, failed: 2, error: 'bad c' })
      expect(await g.find()).toEqual(['a', 'b', 'e'])
      await g.write('c', { state: '{}' })
      await g.write('d', indexed({ n: 1 }))
      expect(await index.status(g.group)).toMatchObject({ stale: 1, failed: 0, error: null })
    })

    test('scans the keys at rest in pages, for its own definition only', async () => {
      for (const key of 'abcde') await g.write(key, indexed({ n: 1 }))
      await g.write('e', { forget: true })
      expect([await index.status(g.group), await g.find()]).toEqual([null, []])
      for (const _round of [1, 2]) {
        await index.reset(g, T0)
        await index.renew(g, T0 + 1)
        await index.renew({ group: g.group, definition: 'other' }, T0 + 2)
        expect(await index.scan({ group: g.group, definition: 'other' }, 3)).toBe(null)
        expect(await index.status(g.group)).toMatchObject({ definition: 'one', usedAt: T0 + 1, unscanned: 4, stale: 0 })
        expect(await g.having('stale', (await index.scan(g, 3))!)).toBe('abc')
        expect(await index.status(g.group)).toMatchObject({ unscanned: 1, stale: 3 })
        expect(await g.having('stale', (await index.scan(g, 3))!)).toBe('d')
        expect(await index.scan(g, 3)).toBe(null)
        await index.repair(g, await g.repairs())
        expect(await index.status(g.group)).toMatchObject({ unscanned: 0, stale: 0 })
      }
      await index.reset(g, T0)
      expect(await g.find({ where: { n: 1 } })).toEqual(['a', 'b', 'c', 'd'])
    })

    test('is deleted once nobody uses it, and does not pass for complete meanwhile', async () => {
      await g.create(0)
      for (const key of 'abc') await g.write(key, indexed({ n: 1 }))
      expect([await index.expire(INDEX_RETENTION_MS - 1, 2), await index.expire(INDEX_RETENTION_MS, 2)]).toEqual([0, 2])
      expect(await index.status(g.group)).toMatchObject({ definition: '', unscanned: 1 })
      expect(await index.expire(INDEX_RETENTION_MS, 2)).toBe(1)
      expect([await index.status(g.group), await index.fields(g.group)]).toEqual([null, []])
    })
  })
}
