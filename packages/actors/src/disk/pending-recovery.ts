// Notifies the owner of a store that the cluster was recovered from this disk alone. The store's file `recover` holds
// the lineage of that recovery until the owner has converted the store.
//
// Invariant: a marker whose lineage differs from the folder's is left over from an interrupted attempt, and is ignored.
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readIfPresent, readRecovery, replaceFile } from './recovery-record.ts'
import { syncDirectory } from './node-disk.ts'

const MARKER_FILE = 'recover'

export function markStore(dataDir: string, store: string, lineage: number): void {
  replaceFile(join(dataDir, store, MARKER_FILE), String(lineage))
}

/**
 * A disaster recovery (the cluster is rebuilt from this node's disk alone) for which a store must still be converted.
 */
export interface PendingRecovery {
  /** The start of the recovery, in ms since 1970. */
  readonly at: number
  /** Marks the recovery as done. Call it once the converted store is synced; until then each start finds it pending. */
  finish(): void
}
/**
 * Returns the recovery that the owner of the store `dataDir/store` must still apply, or undefined if there is none.
 * After a recovery from this disk alone, the store's information about other nodes is invalid.
 */
export function pendingRecovery(dataDir: string, store: string): PendingRecovery | undefined {
  const path = join(dataDir, store, MARKER_FILE)
  const marker = readIfPresent(path)
  if (marker === undefined || Number(marker) !== readRecovery(dataDir)?.lineage) return undefined
  const finish = (): void => {
    rmSync(path)
    syncDirectory(dirname(path))
  }
  return { at: Number(marker), finish }
}
