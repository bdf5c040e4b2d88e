// The writes to the indexes of a SQLite store.
//
// Invariants:
// - A key's entries are exactly the fields of its row in `index_key`.
// - A current key without fields has no row.
import type { ActorKey, Commit } from '../../contract.ts'
import {
  INDEX_RETENTION_MS,
  type IndexId,
  type IndexStore,
  type KeyStatus,
  type Repair,
  type StoredFields,
} from '../../index-contract.ts'
import { END_OF_KEYS, IndexQueries, parseFields, walkSql } from '../index-queries.ts'
import type { SqliteFile } from './file.ts'
import { CREATE_TRIGGERS, DROP_TRIGGERS } from './index-schema.ts'

const KEY = 'grp = ? and key = ?'
const DEFINED = 'grp = ? and definition = ?'
const RANGE = 'grp = ? and key >= ? and key < ?'

function put(
  file: SqliteFile,
  id: ActorKey,
  fields: StoredFields,
  status: KeyStatus,
  error: string | null = null,
): void {
  const { group, key } = id
  const stored = file.get<{ fields: string | null }>(`select fields from index_key where ${KEY}`, group, key)
  const old = parseFields(stored?.fields ?? null)
  for (const entry of entriesOnlyIn(old, fields))
    file.run('delete from index_entry where grp = ? and field = ? and value = ? and key = ?', group, ...entry, key)
  for (const entry of entriesOnlyIn(fields, old))
    file.run('insert into index_entry values (?, ?, ?, ?)', group, ...entry, key)
  if (fields === null && status === 'current') file.run(`delete from index_key where ${KEY}`, group, key)
  else
    file.run(
      'replace into index_key values (?, ?, ?, ?, ?)',
      group,
      key,
      status,
      error,
      fields && JSON.stringify(fields),
    )
}

function entriesOnlyIn(fields: StoredFields, others: StoredFields): [field: string, value: string][] {
  return Object.entries(fields ?? {}).filter(([field, value]) => others?.[field] !== value)
}

/** Stores the fields of a commit whose state has been written. The caller holds a transaction. */
export function indexCommit(file: SqliteFile, commit: Commit): void {
  const { group, state, forget, index } = commit
  if (forget && state === undefined) put(file, commit, null, 'current')
  const stored = index && file.get<{ definition: string }>('select definition from index_group where grp = ?', group)
  if (stored) put(file, commit, index.fields, index.definition === stored.definition ? 'current' : 'stale')
}

export class SqliteIndex extends IndexQueries implements IndexStore {
  readonly #file: SqliteFile

  constructor(file: SqliteFile) {
    super(file, { bytewise: 'binary', walk: (bounds, reverse) => walkSql('', bounds, reverse) })
    this.#file = file
  }

  async reset({ group, definition }: IndexId, now: number): Promise<void> {
    const file = this.#file
    const text = `replace into index_group select ?, ?, ?, max(1, count(*)), '' from actor where grp = ? and expires is null`
    await file.transaction('write', () => {
      file.database.exec(CREATE_TRIGGERS)
      file.run(text, group, definition, now, group)
    })
  }

  async renew({ group, definition }: IndexId, now: number): Promise<void> {
    const text = 'update index_group set used_at = $3 where grp = $1 and definition = $2'
    await this.#file.change({ text, values: [group, definition, now] })
  }

  scan({ group, definition }: IndexId, limit: number): Promise<string | null> {
    const file = this.#file
    return file.transaction('write', () => {
      const position = `select next_key as key from index_group where ${DEFINED} and unscanned > 0`
      const from = file.get<{ key: string }>(position, group, definition)?.key
      if (from === undefined) return null
      const next = 'select key from actor where grp = ? and key >= ? order by key limit 1 offset ?'
      const to = file.get<{ key: string }>(next, group, from, limit)?.key ?? END_OF_KEYS
      file.run(`update index_key set status = 'stale', error = null where ${RANGE}`, group, from, to)
      const stored = `select grp, key, 'stale', null, null from actor where ${RANGE} and +expires is null`
      file.run(`insert or ignore into index_key ${stored}`, group, from, to)
      const advance = 'update index_group set next_key = ?, unscanned = iif(?, 0, max(1, unscanned - ?)) where grp = ?'
      file.run(advance, to, Number(to === END_OF_KEYS), limit, group)
      return from
    })
  }

  repair({ group, definition }: IndexId, repairs: readonly Repair[]): Promise<void> {
    const file = this.#file
    return file.transaction('write', () => {
      if (file.get(`select 1 from index_group where ${DEFINED}`, group, definition) === undefined) return
      for (const { key, state, version, fields, error } of repairs) {
        const stored = file.get<Repair>(`select state, version from actor where ${KEY}`, group, key)
        if ((stored?.state ?? null) !== state || (stored?.version ?? 0) !== version) continue
        put(file, { group, key }, fields, error === null ? 'current' : 'failed', error)
      }
    })
  }

  expire(now: number, limit: number): Promise<number> {
    const file = this.#file
    // the transaction takes the write lock only if it finds an unused index
    return file.transaction('read', () => {
      const unused = 'select grp from index_group where used_at <= ?'
      const group = file.get<{ grp: string }>(unused, now - INDEX_RETENTION_MS)?.grp
      if (group === undefined) return 0
      const keys = [...file.each<{ key: string }>('select key from index_key where grp = ? limit ?', group, limit)]
      for (const { key } of keys) put(file, { group, key }, null, 'current')
      if (keys.length < limit) file.run('delete from index_group where grp = ?', group)
      else file.run(`update index_group set definition = '', unscanned = 1 where grp = ?`, group)
      if (file.get('select 1 from index_group') === undefined) file.database.exec(DROP_TRIGGERS)
      return keys.length
    })
  }
}
