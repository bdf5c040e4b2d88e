// Tells the owner of a store that the cluster was recovered from this disk alone: the file `recover` in the store has the
// lineage of that recovery, until the owner has converted the store.
//
// Invariant: a marker with another lineage than the folder's is left over from an interrupted attempt, and means nothing.
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readIfPresent, readRecovery, replaceFile } from './recovery-record.ts'
import { syncDirectory } from './node-disk.ts'

const MARKER_FILE = 'recover'

export function markStore(dataDir: string, store: string, lineage: number): void {
  replaceFile(join(dataDir, store, MARKER_FILE), String(lineage))
}

/** A recovery from one disk that the owner of a store has yet to carry out. */
export interface PendingRecovery {
  /** When it began, in ms since 1970. */
  readonly at: number
  /** Call it when the converted store is synced. Until then each start finds the recovery pending. */
  finish(): void
}
/**
 * Tells the owner of the store `dataDir/store` that the cluster was recovered from this disk alone, so that what the store
 * says about other nodes is void. Undefined if there is nothing to do.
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
