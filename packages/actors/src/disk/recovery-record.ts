// The record that a `dataDir` keeps of recoveries from one disk (system/cluster/recovery.ts).
//
//     recovery.json   { "format": 1, "lineage": 1798346500000, "ids": ["incident-42"], "alone": true }
//
// Invariants:
// - Replacing this file is the atomic step that commits a recovery.
// - A folder without this file has never been part of a recovery.
import { closeSync, fsyncSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { InvalidCall } from '../core/errors.ts'
import { makeDirectory, syncDirectory } from './node-disk.ts'
import { renameWithRetrySync } from './rename.ts'
import { simulatedFolders } from './simulated-folders.ts'

export const RECOVERY_FILE = 'recovery.json'
const FORMAT = 1

export interface RecoveryRecord {
  /**
   * When the cluster's latest disaster recovery (a rebuild from one node's disk) began, in ms since 1970. It serves as
   * that recovery's id, and grows with each recovery.
   */
  readonly lineage: number
  /** The ids of the disaster recoveries in which the cluster was rebuilt from this data folder. */
  readonly ids: readonly string[]
  /** True if the cluster was recovered from this folder, and no other node has connected since. */
  readonly alone: boolean
}

/** Reads the recovery record of a `dataDir`, if it has one. Throws InvalidCall if the file is invalid. */
export function readRecovery(dataDir: string): RecoveryRecord | undefined {
  const path = join(dataDir, RECOVERY_FILE)
  const text = readIfPresent(path)
  if (text === undefined) return undefined
  const { format, lineage, ids, alone } = parse(text)
  if (format === FORMAT && Number.isSafeInteger(lineage) && Array.isArray(ids))
    return { lineage: lineage as number, ids: ids.map(String), alone: alone === true }
  throw new InvalidCall(`${path} cannot be read by this release of Troupe: copy it from another node of the cluster`)
}
export function writeRecovery(dataDir: string, record: RecoveryRecord): void {
  makeDirectory(dataDir)
  replaceFile(join(dataDir, RECOVERY_FILE), `${JSON.stringify({ format: FORMAT, ...record }, undefined, 2)}\n`)
}

/**
 * Records in the `dataDir`, if there is one, that this node has met other nodes of the cluster as it was rebuilt by the
 * disaster recovery with the id `lineage`. That clears the record's flag `alone`.
 */
export function storeLineage(dataDir: string | undefined, lineage: number): void {
  if (dataDir !== undefined) writeRecovery(dataDir, { lineage, ids: readRecovery(dataDir)?.ids ?? [], alone: false })
}

/** A folder's role in a recovery. `'source'`: the cluster was recovered from it. `'joined'`: it joined empty. */
export type RecoveryRole = 'source' | 'joined'
/** Returns the role of a `dataDir` in a recovery from one disk, or undefined if its cluster was never recovered. */
export function recoveryRole(dataDir: string): RecoveryRole | undefined {
  const record = readRecovery(dataDir)
  return record && (record.ids.length > 0 ? 'source' : 'joined')
}

function parse(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>
  } catch {
    return {}
  }
}
export function readIfPresent(path: string): string | undefined {
  if (simulatedFolders.at(path) !== undefined) return undefined
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    const { code } = error as { code?: string }
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw error
  }
}
/** Replaces a file atomically: after a crash it has either the old or the new content. */
export function replaceFile(path: string, text: string): void {
  const next = `${path}.new`
  const fd = openSync(next, 'w', 0o600)
  try {
    writeFileSync(fd, text)
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
  renameWithRetrySync(next, path)
  syncDirectory(dirname(path))
}
