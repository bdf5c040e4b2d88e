// The indexes of the in-memory store. A query tests each key of its group, so it is also the model of the SQL stores.
//
// Invariant: a current key without fields has no record.
import type { Commit, Page } from './contract.ts'
import {
  type CheckedAnswer,
  type FieldRange,
  INDEX_RETENTION_MS,
  type IndexedKey,
  type IndexedKeyQuery,
  type IndexId,
  type IndexMatch,
  type IndexQuery,
  type IndexStatus,
  type IndexStore,
  type KeyStatus,
  MAX_CHECKED_BYTES,
  type QueryCheck,
  type Repair,
  type StoredFields,
} from './index-contract.ts'
import { isWithin, valueIn } from './index-values.ts'
import type { MemoryTables } from './memory-tables.ts'
import { compareNames } from './names.ts'
import { pageOf } from './pages.ts'

interface KeyRecord {
  readonly key: string
  readonly fields: StoredFields
  readonly status: KeyStatus
  readonly error: string | null
}

export interface IndexRecords {
  definition: string
  usedAt: number
  /** The keys that the scan has not reached, in order. Null once it has ended. */
  unscanned: readonly string[] | null
  readonly keys: Map<string, KeyRecord>
}

type Position = NonNullable<IndexQuery['after']>

function put({ keys }: IndexRecords, record: KeyRecord): void {
  if (record.fields === null && record.status === 'current') keys.delete(record.key)
  else keys.set(record.key, record)
}

function markStale(records: IndexRecords, key: string): void {
  put(records, { key, fields: records.keys.get(key)?.fields ?? null, status: 'stale', error: null })
}

export function needsRepair({ unscanned, keys }: IndexRecords): boolean {
  return unscanned !== null || keys.values().some(({ status }) => status === 'stale')
}

/** Brings an index up to date with a stored commit of its group. */
export function indexCommit(records: IndexRecords, { key, state, forget, index }: Commit): void {
  if (index !== undefined) {
    const status = index.definition === records.definition ? 'current' : 'stale'
    put(records, { key, fields: index.fields, status, error: null })
  } else if (state !== undefined) markStale(records, key)
  else if (forget) records.keys.delete(key)
}

export class MemoryIndex implements IndexStore {
  readonly #tables: () => MemoryTables

  constructor(tables: () => MemoryTables) {
    this.#tables = tables
  }

  async status(group: string): Promise<IndexStatus | null> {
    const records = this.#tables().indexes.get(group)
    if (records === undefined) return null
    const { definition, usedAt } = records
    const unscanned = records.unscanned === null ? 0 : Math.max(1, records.unscanned.length)
    const [stale, failed] = [this.#having(group, 'stale'), this.#having(group, 'failed')]
    return {
      definition,
      usedAt,
      unscanned,
      stale: stale.length,
      failed: failed.length,
      error: failed[0]?.error ?? null,
    }
  }

  async find({ group, ranges, reverse, after, limit }: IndexQuery): Promise<IndexMatch[]> {
    const positionOf = ({ key, fields }: IndexMatch): Position => [
      ranges[0] ? valueIn(fields, ranges[0].field) : '',
      key,
    ]
    const compare = (a: Position, b: Position): number =>
      (compareNames(a[0], b[0]) || compareNames(a[1], b[1])) * (reverse ? -1 : 1)
    return this.#matching(group, ranges)
      .filter(match => after === undefined || compare(positionOf(match), after) > 0)
      .toSorted((a, b) => compare(positionOf(a), positionOf(b)))
      .slice(0, limit)
  }

  async count(group: string, ranges: readonly FieldRange[]): Promise<number> {
    return this.#matching(group, ranges).length
  }

  async findChecked(query: IndexQuery, check: QueryCheck): Promise<CheckedAnswer<IndexMatch[]> | null> {
    const unconfirmed = this.#unconfirmed(query.group, check)
    return unconfirmed && { answer: await this.find(query), unconfirmed }
  }

  async countChecked(
    group: string,
    ranges: readonly FieldRange[],
    check: QueryCheck,
  ): Promise<CheckedAnswer<number> | null> {
    const unconfirmed = this.#unconfirmed(group, check)
    return unconfirmed && { answer: await this.count(group, ranges), unconfirmed }
  }

  async fields(group: string): Promise<{ field: string; value: string }[]> {
    const entries = this.#matching(group, []).flatMap(({ fields }) => Object.entries(fields))
    const greatest = new Map(entries.toSorted((a, b) => compareNames(a[0], b[0]) || compareNames(a[1], b[1])))
    return Array.from(greatest, ([field, value]) => ({ field, value }))
  }

  async reset({ group, definition }: IndexId, now: number): Promise<void> {
    const { indexes } = this.#tables()
    const unscanned = this.#storedKeys(group).toSorted(compareNames)
    indexes.set(group, { definition, usedAt: now, unscanned, keys: indexes.get(group)?.keys ?? new Map() })
  }

  async renew(index: IndexId, now: number): Promise<void> {
    const records = this.#defined(index)
    if (records !== undefined) records.usedAt = now
  }

  async scan(index: IndexId, limit: number): Promise<string | null> {
    const records = this.#defined(index)
    if (!records?.unscanned) return null
    const { unscanned } = records
    for (const key of unscanned.slice(0, limit)) markStale(records, key)
    records.unscanned = unscanned.length > limit ? unscanned.slice(limit) : null
    return unscanned[0] ?? ''
  }

  async read({ group, status, from, limit }: IndexedKeyQuery): Promise<Page<IndexedKey>> {
    const keys = this.#having(group, status)
      .filter(({ key }) => compareNames(key, from) >= 0)
      .map(({ key, fields }) => ({ key, fields, ...this.#stateOf(group, key) }))
    return pageOf(keys, limit, ({ state }) => state?.length ?? 0)
  }

  async repair(index: IndexId, repairs: readonly Repair[]): Promise<void> {
    const records = this.#defined(index)
    if (records === undefined) return
    for (const { key, state, version, fields, error } of repairs) {
      const stored = this.#stateOf(index.group, key)
      if (stored.state !== state || stored.version !== version) continue
      put(records, { key, fields, status: error === null ? 'current' : 'failed', error })
    }
  }

  async expire(now: number, limit: number): Promise<number> {
    const { indexes } = this.#tables()
    const unused = indexes.entries().find(([, { usedAt }]) => usedAt <= now - INDEX_RETENTION_MS)
    if (unused === undefined) return 0
    const [group, records] = unused
    const keys = [...records.keys.keys().take(limit)]
    for (const key of keys) records.keys.delete(key)
    Object.assign(records, { definition: '', unscanned: [] })
    if (keys.length < limit) indexes.delete(group)
    return keys.length
  }

  #defined({ group, definition }: IndexId): IndexRecords | undefined {
    const records = this.#tables().indexes.get(group)
    return records?.definition === definition ? records : undefined
  }

  #unconfirmed(group: string, { definition, maxKeys }: QueryCheck): IndexedKey[] | null {
    if (definition !== null && this.#defined({ group, definition })?.unscanned !== null) return null
    const listed = this.#keysOf(group).filter(({ status }) => definition === null || status !== 'current')
    const keys = new Set([...listed.map(({ key }) => key), ...(definition === null ? this.#storedKeys(group) : [])])
    if (keys.size > maxKeys) return null
    const records = this.#tables().indexes.get(group)?.keys
    const items = Array.from(keys, key => ({
      key,
      fields: records?.get(key)?.fields ?? null,
      ...this.#stateOf(group, key),
    }))
    return items.reduce((bytes, { state }) => bytes + (state?.length ?? 0), 0) > MAX_CHECKED_BYTES ? null : items
  }

  #storedKeys(group: string): string[] {
    const stored = [...this.#tables().keys.values()].filter(records => records.group === group && records.actor?.state)
    return stored.map(({ key }) => key)
  }

  #stateOf(group: string, key: string): Pick<IndexedKey, 'state' | 'version'> {
    const { state = null, version = 0 } = this.#tables().state({ group, key }) ?? {}
    return { state, version }
  }

  #keysOf(group: string): KeyRecord[] {
    return [...(this.#tables().indexes.get(group)?.keys.values() ?? [])]
  }

  #having(group: string, status: KeyStatus): KeyRecord[] {
    const records = this.#keysOf(group).filter(record => record.status === status)
    return records.toSorted((a, b) => compareNames(a.key, b.key))
  }

  #matching(group: string, ranges: readonly FieldRange[]): IndexMatch[] {
    return this.#keysOf(group).flatMap(({ key, fields }) =>
      fields !== null &&
      ranges.every(range => isWithin(range, range.orAbsent ? valueIn(fields, range.field) : fields[range.field]))
        ? [{ key, fields }]
        : [],
    )
  }
}
