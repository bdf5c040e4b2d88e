// Lists, searches and changes the keys of one persistent group for an inspector.
//
// Invariants:
// - A list without a search never depends on the index being complete.
// - Indexed fields are part of a user's state. Where that is hidden, they can be neither seen nor searched.
import { InvalidCall } from '../../core/errors.ts'
import { receiver, type Sends } from '../../hosting/host.ts'
import type { Where } from '../../persistent/indexes/find-keys.ts'
import { groupIndex, type IndexDescription } from '../../persistent/indexes/group-index.ts'
import { storeOf } from '../../persistent/store-of.ts'
import { PersistentThread } from '../../persistent/thread.ts'
import { type BulkChange, type ChangedPage, changePage, type PageRequest } from '../../workflow/retries/bulk.ts'
import { RUN_FIELDS } from '../../workflow/run-index.ts'
import { InspectError } from '../api.ts'
import { parseConditions } from './conditions.ts'
import type { KeyRow, RunRow, SearchedView } from '../views.ts'
import { isWorkflow, summaryOf } from './runs.ts'

/** The first character of a cursor says which of two orders it continues. */
const [BY_KEY, BY_INDEX] = ['k', 'i']
/** How many states are in memory at once. */
const PEEKED_AT_ONCE = 25

export interface SearchWire {
  readonly group: string
  readonly status?: string | undefined
  readonly where?: string | undefined
  readonly after?: string | undefined
  readonly showsState: boolean
  /** The time from which a search counts back. */
  readonly now: number
}
export type FoundRow = KeyRow & Partial<Pick<RunRow, 'startedAt' | 'endedAt' | 'reason'>>
export interface FoundWire extends Pick<SearchedView, 'next' | 'searchable' | 'incomplete'> {
  readonly rows: readonly FoundRow[]
}
interface Listed extends Pick<FoundWire, 'next' | 'incomplete'> {
  readonly items: readonly { readonly key: string; readonly fields?: object }[]
}

export async function searchKeys(by: Sends, search: SearchWire & { limit: number }): Promise<FoundWire> {
  const { group, status, where, after } = search
  const index = await describe(by, search)
  // The index adds the fields and the order by time, but may not have the runs that are sound.
  const hasAll = status === 'failed' || (status !== undefined && status !== 'new' && ownFieldsOf(index).length > 0)
  const prefersIndex = index !== undefined && index.incomplete === undefined && isWorkflow(by, group) && hasAll
  const usesIndex = where !== undefined || (after?.startsWith(BY_INDEX) ?? prefersIndex)
  const { items, ...rest } = await asRequest(usesIndex ? listByIndex(by, search, index) : listByKey(by, search))
  const shown = isWorkflow(by, group) ? ownFieldsOf(index) : Object.keys(index?.fields ?? {})
  const rows: FoundRow[] = []
  for (let at = 0; at < items.length; at += PEEKED_AT_ONCE) {
    const some = items.slice(at, at + PEEKED_AT_ONCE).map(item => rowOf(by, group, item, shown))
    rows.push(...(await Promise.all(some)).flat())
  }
  return { rows, searchable: Object.keys(index?.fields ?? {}), ...rest }
}

export async function changeRuns(
  by: Sends,
  change: BulkChange,
  search: SearchWire & PageRequest,
): Promise<ChangedPage> {
  const refs = PersistentThread.of(receiver(by).core).refs.groups.get(search.group)
  if (refs === undefined) throw new InspectError('not-found', `no node has spawned the workflow '${search.group}'`)
  return await asRequest(changePage(refs, change, whereOf(search, await describe(by, search)), search))
}

async function describe(by: Sends, { group, showsState }: SearchWire): Promise<IndexDescription | undefined> {
  const index = await groupIndex(by, group).describe()
  if (index === undefined || showsState) return index
  const fields = Object.entries(index.fields).filter(([name]) => RUN_FIELDS.includes(name))
  return isWorkflow(by, group) ? { ...index, fields: Object.fromEntries(fields) } : undefined
}

const ownFieldsOf = (index: IndexDescription | undefined): string[] =>
  Object.keys(index?.fields ?? {}).filter(name => !RUN_FIELDS.includes(name))

function whereOf({ group, status, where, now, showsState }: SearchWire, index: IndexDescription | undefined): Where {
  if (where === undefined) return status === undefined ? {} : { status }
  if (index === undefined) {
    const why = showsState ? 'it has no index' : 'this dashboard does not show state'
    throw new InspectError('bad-request', `'${group}' cannot be searched: ${why}`)
  }
  const ofStatus = status === undefined ? '' : `status="${status.replaceAll('"', '""')}" `
  parseConditions(where, index.fields, now) // an empty search must not pass behind the status
  return parseConditions(ofStatus + where, index.fields, now)
}

async function listByIndex(
  by: Sends,
  search: SearchWire & { limit: number },
  index: IndexDescription | undefined,
): Promise<Listed> {
  const { group, after, limit } = search
  const where = whereOf(search, index)
  const newestFirst = { orderBy: where['status'] === 'failed' ? 'endedAt' : 'startedAt', reverse: true }
  const query = { where, limit, after: after?.slice(1), ...(isWorkflow(by, group) && newestFirst) }
  const { items, next, incomplete } = await groupIndex(by, group).find(query)
  return { items, next: next === undefined ? null : BY_INDEX + next, incomplete: incomplete?.why ?? null }
}

async function listByKey(by: Sends, { group, status, after, limit }: SearchWire & { limit: number }): Promise<Listed> {
  const { items, more } = await storeOf(by).keys({ group, status, after: after?.slice(1), limit })
  return { items, next: more ? BY_KEY + items.at(-1)!.key : null, incomplete: null }
}

/** Gives no row for a key that has just been deleted, or that is Troupe's own. */
async function rowOf(
  by: Sends,
  group: string,
  { key, fields = {} }: Listed['items'][number],
  shown: readonly string[],
): Promise<FoundRow[]> {
  const stored = await storeOf(by).peek({ group, key })
  if (stored === null || stored.status?.startsWith('~') === true) return []
  const { result: _result, ...run } = summaryOf(stored) ?? {}
  const texts = Object.entries(fields)
    .toSorted(([a], [b]) => a.localeCompare(b))
    .filter(([name, value]) => shown.includes(name) && value !== null)
    .map(([name, value]) => [name, value instanceof Date ? value.toISOString() : String(value)] as const)
  const row = { group, key, version: stored.version, status: stored.status, ...run }
  return [texts.length === 0 ? row : { ...row, fields: Object.fromEntries(texts) }]
}

function asRequest<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof InvalidCall ? new InspectError('bad-request', error.message) : error
  })
}
