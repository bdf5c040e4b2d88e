// Recovery from one disk, `createSystem({ node: { recover } })`: the node founds a new cluster from its own `dataDir`.
// It marks each store, writes recovery.json, forgets the other nodes, and founds the cluster. Each store's owner then
// converts it.
//
// Invariants:
// - An id is used once per folder, and only by the node that the option names. So the option may stay in a shared
//   configuration.
// - After a crash the next start continues the recovery, with or without the option.
// - Disks of the old cluster are refused by their lineage (runtime/links/lineage.ts).
import { randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { checkOptions } from '../../client/check-options.ts'
import { InvalidCall } from '../../core/errors.ts'
import { BLANK, NEVER_RECOVERED } from '../../runtime/links/lineage.ts'
import { isNodeName, type NodeSettings } from '../../core/peers/node-settings.ts'
import { dataPath } from '../../disk/data-path.ts'
import { tryLock } from '../../disk/lock.ts'
import { markStore } from '../../disk/pending-recovery.ts'
import { findStores } from '../../disk/store-image.ts'
import { readRecovery, writeRecovery } from '../../disk/recovery-record.ts'
import type { NodeOptions } from '../options/node-options.ts'

const MAX_ID_LENGTH = 200

export interface PreparedNode {
  readonly settings: Pick<NodeSettings, 'lineage' | 'foundsAlone'>
  /** A warning to log, set if this node founds the recovered cluster. */
  readonly warning?: string
}

/**
 * If `recover` is set and has not run before, starts to rebuild the cluster from one node's disk. Returns the node's
 * lineage, which identifies the cluster's last recovery, so that disks from before it are refused. Throws InvalidCall.
 */
export async function prepareNode({ name, recover }: NodeOptions, dataDir: string | undefined): Promise<PreparedNode> {
  if (recover !== undefined) checkRecover(recover)
  const id = recover?.from === name ? recover.id : undefined
  if (dataDir === undefined) {
    if (id !== undefined) throw new InvalidCall('createSystem: node: recover needs the dataDir to recover from')
    return { settings: { lineage: BLANK } }
  }
  if (id !== undefined) await beginRecovery(dataDir, name, id)
  const record = readRecovery(dataDir)
  if (record === undefined) return { settings: { lineage: (await hasData(dataDir, name)) ? NEVER_RECOVERED : BLANK } }
  if (!record.alone) return { settings: { lineage: record.lineage } }
  rmSync(join(dataDir, knownNodesFile(name)), { force: true })
  const warning = `node ${name} starts a new cluster from ${dataDir} alone. Whatever had not reached this disk is lost. Start the other nodes with empty folders`
  return { settings: { lineage: record.lineage, foundsAlone: true }, warning }
}

/**
 * Marks the `dataDir` of a stopped node, so that its next start founds a new cluster from that disk alone, as with
 * `node: { recover }`. Whatever had not reached this disk is lost. Rejects with InvalidCall if the node still runs, or the
 * folder has no data.
 */
export async function markForRecovery(options: { dataDir: string; node: string }): Promise<void> {
  checkOptions('markForRecovery', options, ['dataDir', 'node'])
  const { dataDir, node } = options
  if (typeof dataDir !== 'string' || dataDir === '' || typeof node !== 'string' || !isNodeName(node))
    throw new InvalidCall("markForRecovery: it takes { dataDir, node }: the node's folder, and its name")
  await beginRecovery(dataPath('markForRecovery: dataDir', dataDir), node, randomUUID(), 'recover')
}

function checkRecover(recover: NonNullable<NodeOptions['recover']>): void {
  const isText = (value: unknown): boolean => typeof value === 'string' && value !== '' && value.length <= MAX_ID_LENGTH
  if (!isText(recover?.from) || !isText(recover.id))
    throw new InvalidCall(
      `createSystem: node: recover must be { from, id }: the name of the node whose disk is left, and a text of 1 to ${MAX_ID_LENGTH} characters that names this recovery`,
    )
  checkOptions('createSystem: node: recover', recover, ['from', 'id'])
}

async function beginRecovery(
  dataDir: string,
  name: string,
  id: string,
  call = 'createSystem: node: recover',
): Promise<void> {
  const { lineage: before = BLANK, ids = [] } = readRecovery(dataDir) ?? {}
  if (ids.includes(id)) return
  // Refuse an empty folder: with a wrong path or a replaced disk, the new, empty cluster would lock out the nodes that
  // have the data.
  if (!(await hasData(dataDir, name)))
    throw new InvalidCall(`${call}: ${dataDir} has no data to recover from: check dataDir, or remove recover`)
  // Refuse if the node still runs: this start would fail after marking the folder, and the next ordinary start would
  // carry out the recovery unexpectedly.
  const unlock = await tryLock(join(dataDir, `votes-${name}.lock`))
  if (unlock === undefined)
    throw new InvalidCall(`${call}: node ${name} still runs with ${dataDir}: stop all nodes first`)
  try {
    const lineage = Math.max(Date.now(), before + 1)
    for (const store of (await findStores(dataDir)).stores) markStore(dataDir, store, lineage)
    writeRecovery(dataDir, { lineage, ids: [...ids, id], alone: true })
  } finally {
    unlock()
  }
}

const knownNodesFile = (name: string): string => `known-nodes-${name}.json`

async function hasData(dataDir: string, name: string): Promise<boolean> {
  const { stores, others } = await findStores(dataDir)
  return stores.length > 0 || others.includes(knownNodesFile(name))
}
