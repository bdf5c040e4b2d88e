// Copies a store into an empty one, between SQLite and PostgreSQL in either direction.
//
// Invariants:
// - Both stores are locked during the copy, so no commit is missed. The source's data is not changed.
// - The target is written in one transaction, so an interrupted copy leaves it empty.
// - Epochs and message numbers keep growing in the target, which keeps its own id.
import { InvalidCall } from '../../core/errors.ts'
import type { PostgresDescription, StoreDescription } from '../description.ts'
import { type CopySide, openSide, type TableRow, type Table, TABLES } from './copy-sides.ts'
import { Conditions } from './queries.ts'

const ROWS_PER_PAGE = 2_000

/** How many records `copyStore` has copied. */
export interface CopyResult {
  readonly keys: number
  readonly rows: number
  readonly receipts: number
  /** The number of copied reminders, tells and events. */
  readonly messages: number
}

/**
 * Copies all persistent actors into an empty store: `copyStore(sqlite('./data/store.sqlite'), postgres(url))`, or the
 * other way. Stop the nodes first. Throws InvalidCall if either store is in use, or if the target is not empty. After
 * an interruption, call it again.
 */
export async function copyStore(from: StoreDescription, to: StoreDescription): Promise<CopyResult> {
  for (const description of [from, to]) {
    const kind: unknown = (description as StoreDescription | undefined)?.kind
    if (kind !== 'sqlite' && kind !== 'postgres')
      throw new InvalidCall('copyStore takes two stores: sqlite(path) or postgres(url)')
  }
  const source = await openSide(from, { mustExist: true })
  try {
    const target = await openSide(to, { mustExist: false })
    try {
      return await copyBetween(source, target)
    } finally {
      target.close()
    }
  } finally {
    source.close()
  }
}

async function copyBetween(source: CopySide, target: CopySide): Promise<CopyResult> {
  if (source.id === target.id) {
    throw new InvalidCall(
      `copyStore: ${target.location} is the source itself, or a backup of it; the target must be empty`,
    )
  }
  await source.lock()
  await target.lock()
  await checkKnownFormat('copyStore', source)

  const counter = await source.counter()
  const [batches] = await source.query<{ sum: number }>(
    `select cast(coalesce(sum(batch), 0) as bigint) as sum from ${source.prefix}writer`,
  )
  // a fingerprint of the source that changes with each commit; the target stores it, so a rerun can detect a finished
  // copy. As it names another place than the target's, that raises its counter: the source may be a backup
  const origin = `at a copy of ${source.id} ${counter} ${batches!.sum}`
  if (!(await isFinishedCopy(target, origin))) {
    for (const { name } of TABLES) {
      if (await hasRows(target, name)) throw new InvalidCall(`copyStore: the store at ${target.location} is not empty`)
    }
    for (const table of TABLES) await copyTable(table, source, target)
  }
  const result = await countRecords(target)
  // a finished copy commits again, as a synchronous standby may not have confirmed it
  await target.commit(Math.max(counter, await target.counter()), origin)
  return result
}

/** Copies a PostgreSQL store as it is at one moment, while nodes write to it. `target` is new, and locked. */
export async function copySnapshot(from: PostgresDescription, target: CopySide): Promise<void> {
  const source = await openSide({ ...from, migrate: false }, { mustExist: true })
  try {
    await source.query('begin isolation level repeatable read read only')
    await source.query('set local statement_timeout = 0; set local idle_in_transaction_session_timeout = 0')
    await checkKnownFormat('backupStore', source)
    for (const table of TABLES) await copyTable(table, source, target)
    // PostgreSQL sequences ignore snapshots, so the store's counter, read now, exceeds all numbers in the copied rows
    await target.commit(await source.counter(), 'at a backup')
  } finally {
    source.close()
  }
}

/** Throws if the store has a newer format than this release knows, as a copy could miss some of its data. */
async function checkKnownFormat(call: string, source: CopySide): Promise<void> {
  const [stored] = await source.query<{ format: number }>(`select format from ${source.prefix}store`)
  if (stored!.format > source.knownFormat)
    throw new InvalidCall(`${call}: the store at ${source.location} has a newer format; upgrade Troupe first`)
}

async function copyTable(table: Table, source: CopySide, target: CopySide): Promise<void> {
  const { name, key, value } = table
  const columns = Object.keys(table.columns).map(column =>
    column === value ? `cast(${value} as text) as ${value}` : column,
  )
  const isBehind = `(${key.join()}) > (${key.map(() => '?').join()})`
  let last: TableRow | undefined
  for (;;) {
    const where = new Conditions().and(isBehind, ...key.map(column => last?.[column]))
    const { items, more } = await source.page<TableRow>({
      text: `select ${columns.join()} from ${source.prefix}${name} ${where.text}`,
      values: where.values,
      order: key.join(),
      limit: ROWS_PER_PAGE,
      sizeColumn: value,
    })
    if (items.length > 0) await target.insert(table, items)
    if (!more) return
    last = items.at(-1)
  }
}

/** Returns true if an earlier run has committed a copy of this source state, and no node has written to it since. */
async function isFinishedCopy(target: CopySide, origin: string): Promise<boolean> {
  const [record] = await target.query<{ origin: string | null }>(`select origin from ${target.prefix}store`)
  return record!.origin === origin && !(await hasRows(target, 'writer'))
}

async function hasRows(side: CopySide, table: string): Promise<boolean> {
  return (await side.query(`select 1 as found from ${side.prefix}${table} limit 1`)).length > 0
}

async function countRecords(side: CopySide): Promise<CopyResult> {
  const count = (table: string): string => `(select count(*) from ${side.prefix}${table})`
  const [result] = await side.query<CopyResult>(`select ${count('actor where expires is null')} as keys,
    ${count('entry')} as "rows", ${count('receipt')} as receipts, ${count('message')} as messages`)
  return result!
}
