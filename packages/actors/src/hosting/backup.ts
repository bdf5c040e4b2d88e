// Writes a backup of the `dataDir`s of all nodes into a new folder. `system.backup` adds the store of persistent actors.
//
// Invariant: a backup has all data of actors, unless it may be `partial`. The result and the log name all that it lacks.
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall, TroupeError } from '../core/errors.ts'
import { writeFolder } from '../disk/copied-files.ts'
import { copyDataDirs, hasActorData } from './data-copy.ts'
import { receiver, type Sends } from './host.ts'

/** The options of a backup. */
export interface BackupOptions {
  /** Saves what can be had, even if that lacks data of actors, as of a node that is down. @default `false` */
  readonly partial?: boolean | undefined
}

/** The result of a backup: lists what was saved and what was left out. */
export interface Backup {
  /** The names of the replicated groups. */
  readonly groups: readonly string[]
  /** The names of the nodes. Each has a folder of its name in the backup, to use as its `dataDir` after a restore. */
  readonly nodes: readonly string[]
  /** The other stores: `store.sqlite`, and those of available actors and other hosts as `NODE/PATH`. Absent if none. */
  readonly stores?: readonly string[]
  /**
   * The parts missing from the backup, with reasons: `path` is `NODE/PATH` for something in a `dataDir` (`PATH` outside a cluster), `NODE` for a
   * node that could not be read, or the location of a database. Without `partial`, none of them has data of actors.
   * Absent if the backup has everything.
   */
  readonly omitted?: readonly { readonly path: string; readonly why: string }[]
  /**
   * With `partial`: the nodes that did not pause the tells between their groups, as they failed, joined or restarted
   * meanwhile. A restore may then lose such a tell, or have it without its cause. Absent if all nodes did.
   */
  readonly unpaused?: readonly string[]
}

/** Backs up all `dataDir`s. It may call `saveStore` when the persistent actors' store is consistent with them. */
type SaveDataDirs = (by: Sends, folder: string, saveStore?: () => Promise<void>) => Promise<Partial<Backup>>
/** Only @troupe/paxos can pause the tells of replicas, which other nodes may have although this program lacks it. */
let declared: SaveDataDirs = async (by, folder) => {
  const copy = await copyDataDirs(by, folder)
  return { ...copy, unpaused: copy.nodes.filter(node => copy.stores.includes(`${node}/replicas`)) }
}
/** Declares the function by which backups save all `dataDir`s, instead of `copyDataDirs`. Call it at module level. */
export function backsUpWith(write: SaveDataDirs): void {
  declared = write
}
export const saveDataDirs: SaveDataDirs = (...args) => declared(...args)

/** Has `save` write a backup, which becomes the new, owner-only `folder` once it is complete. Logs what it lacks. */
export async function writeBackup(
  by: Sends,
  folder: string,
  save: SaveDataDirs,
  options: BackupOptions = {},
): Promise<Backup> {
  if (typeof folder !== 'string' || folder === '') throw new InvalidCall('backup: name the path of a folder')
  checkOptions('backup', options, { partial: 'boolean' })
  const {
    groups = [],
    nodes = [],
    ...lists
  } = await writeFolder(folder, async draft => {
    const saved = await save(by, draft)
    if (options.partial !== true) await refuseIncompleteBackup(by, saved)
    return saved
  })
  const backup = { groups, nodes, ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list?.length > 0)) }
  for (const gap of describeBackupGaps(backup))
    receiver(by).core.emit('log', { actor: 'backup', level: 'warn', text: `backup: ${folder} ${gap}`, data: undefined })
  return backup
}

async function refuseIncompleteBackup(by: Sends, { omitted = [], unpaused = [] }: Partial<Backup>): Promise<void> {
  const hasData = await Promise.all(omitted.map(item => hasActorData(by, item)))
  const gaps = [...describeBackupGaps({ omitted: omitted.filter((_, at) => hasData[at]), unpaused })]
  if (gaps.length === 0) return
  const advice = 'Try again once each node is up or decommissioned, or pass partial: true to save the rest'
  const paxos = unpaused.length > 0 ? '. Only a program that imports @troupe/paxos can pause tells' : ''
  throw new TroupeError(
    'backup-incomplete',
    `backup: nothing is written, as it ${gaps.join(', and ')}. ${advice}${paxos}`,
  )
}

/** Describes what a backup lacks, in sentences without their subject. */
export function* describeBackupGaps({ omitted, unpaused }: Partial<Backup>): Generator<string> {
  if (omitted?.length) yield `lacks the files of ${omitted.map(({ path, why }) => `${path} (${why})`).join(', ')}`
  if (unpaused?.length) yield `may lack tells between groups, as ${unpaused.join(', ')} did not pause them`
}
