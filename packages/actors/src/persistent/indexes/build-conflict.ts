// Records in the store that running processes compute different fields by one definition of an index.
//
// Invariant: the record lapses unless the difference is seen again, so equal builds never stay incomplete.
import type { IndexId } from '../../store/index-contract.ts'
import type { PersistentThread } from '../thread.ts'
import type { Indexer } from './indexer.ts'

/** Ends the name of an index without keys, whose time of use is that of the last conflict. This is a stored format. */
const CONFLICT_SUFFIX = '\tconflict'
export const CONFLICT_MS = 20_000

/** True if another build may be writing to the index, and a comparison of fields would show that. */
export function mayConflict({ core, sharing }: PersistentThread, indexer: Indexer): boolean {
  if (indexer.isSelfContained || !indexer.isRepeatable) return false
  const writers = core.nodes.all.filter(({ id, hosts }) => hosts !== false && !core.nodes.hasDown(id))
  return writers.length > 1 || sharing.mode !== 'alone'
}

export async function recordConflict({ core, store }: PersistentThread, { group, definition }: IndexId): Promise<void> {
  const record = { group: group + CONFLICT_SUFFIX, definition }
  await store.index.reset(record, Math.floor(core.platform.wall()))
  await store.index.scan(record, 1)
}

export async function hasConflict(thread: PersistentThread, group: string, indexer: Indexer): Promise<boolean> {
  if (!mayConflict(thread, indexer)) return false
  const record = await thread.store.index.status(group + CONFLICT_SUFFIX)
  return (
    record?.definition === indexer.definition && Math.abs(thread.core.platform.wall() - record.usedAt) < CONFLICT_MS
  )
}

/** For the start of a scan, as the other build may have ended. If it has not, the next comparison shows that. */
export async function clearConflict(thread: PersistentThread, group: string, indexer: Indexer): Promise<void> {
  if (await hasConflict(thread, group, indexer)) await recordConflict(thread, { group, definition: '' })
}
