// This node's vote records (runtime/membership/vote-records.ts) in its `dataDir`.
//
//     votes-NAME.json   { "format": 1, "file": "INODE BIRTHTIME", "records": [{ "id", "roster", "accepted" }] }
//     votes-NAME.id     the file's identity after it was written, if that differs from the one inside it
//     votes-NAME.lock   locked while the node runs: whoever gets the lock knows that the earlier incarnations have ended
//
// Invariants: when `store` resolves, the file has that record or none of this incarnation. A missing record only costs
// a restart of the survivors, but a stale one could split the cluster. So a copy of the file counts as empty.
import type { BigIntStats } from 'node:fs'
import { open, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/errors.ts'
import { voteRecords, wireRecord } from '../membership/messages.ts'
import { nameOf, type NodeId } from '../membership/membership-view.ts'
import { type VoteRecord, withRecord } from '../membership/vote-records.ts'
import { tryLock } from '../../disk/lock.ts'
import { makeDirectory } from '../../disk/node-disk.ts'
import { renameWithRetry } from '../../disk/rename.ts'

const FORMAT = 1
const RETRY_DELAY_MS = 1_000

export class VoteFile {
  /** The membership votes that earlier runs of this node stored, as read at startup. */
  readonly earlier: readonly VoteRecord[]
  readonly #path: string
  readonly #unlock: () => void
  #records: readonly VoteRecord[]
  /** True if the vote file may hold a record that this run of the node has written. */
  #isWritten = false
  #isFailing = false
  #isClosed = false
  #writing: Promise<unknown> = Promise.resolve()

  /**
   * Locks and reads the file. Resolves with undefined if the folder cannot be locked; the node then stores no votes.
   */
  static async open(folder: string, id: NodeId): Promise<VoteFile | undefined> {
    const base = join(resolve(folder), `votes-${nameOf(id)}`)
    const unlock = await lock(`${base}.lock`)
    if (unlock === undefined) return undefined
    const file = new VoteFile(`${base}.json`, await read(`${base}.json`), unlock)
    // Store a first record now: other nodes may admit this node, and count on it, before it learns of that.
    void file.store({ id, roster: null, accepted: null })
    return file
  }
  private constructor(path: string, earlier: readonly VoteRecord[], unlock: () => void) {
    this.#path = path
    this.#records = this.earlier = earlier
    this.#unlock = unlock
  }

  /**
   * Stores a vote durably, or deletes the file if it cannot be written. Resolves with true once the node may act on the
   * vote, and with false only if the file was closed first. Never rejects.
   */
  store(record: VoteRecord): Promise<boolean> {
    const stored = this.#writing.then(() => this.#store(record))
    this.#writing = stored
    return stored
  }
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#writing
    this.#unlock()
  }

  async #store(record: VoteRecord): Promise<boolean> {
    this.#records = withRecord(this.#records, record)
    while (!this.#isClosed) {
      try {
        await this.#write()
        this.#isFailing = false
        return true
      } catch (error) {
        const isRemoved = await this.#remove()
        const effect = isRemoved ? NO_PROOF : 'It does not vote on changes of the cluster until the disk works again'
        if (!this.#isFailing) warn(error, effect)
        this.#isFailing = true
        if (isRemoved) return true
      }
      await sleep(RETRY_DELAY_MS)
    }
    return false
  }
  async #write(): Promise<void> {
    const next = `${this.#path}.new`
    const handle = await open(next, 'w', 0o600)
    let file: string
    try {
      file = identityOf(await handle.stat({ bigint: true }))
      await handle.writeFile(`${JSON.stringify({ format: FORMAT, file, records: this.#records.map(wireRecord) })}\n`)
      await handle.sync()
    } finally {
      await handle.close()
    }
    this.#isWritten = true
    await renameWithRetry(next, this.#path)
    // Without statx, the birthtime is the time of the last change. The inode alone would not do, as a copy may reuse it.
    const renamed = identityOf(await stat(this.#path, { bigint: true }))
    if (renamed !== file) await writeFile(idPathOf(this.#path), renamed, { mode: 0o600, flush: true })
    await syncFolder(dirname(this.#path))
  }
  /** Deletes the vote file. Returns true if the folder then certainly has no vote from this run of the node. */
  async #remove(): Promise<boolean> {
    if (!this.#isWritten) return true
    try {
      await rm(this.#path, { force: true })
      await syncFolder(dirname(this.#path))
    } catch (error) {
      // ENOENT: the whole folder was deleted
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return false
    }
    this.#isWritten = false
    return true
  }
}

const NO_PROOF = 'If most nodes end at once, the others may have to restart, too'
function warn(error: unknown, effect: string): void {
  process.emitWarning(
    `this node cannot store its votes in its dataDir (${messageOf(error)}). ${effect}`,
    'TroupeWarning',
  )
}

/** Locks the file at `path`, and returns a function that unlocks it; undefined if locking fails. */
async function lock(path: string): Promise<(() => void) | undefined> {
  // Locks need node:sqlite, which some other runtimes lack.
  const hasLocks = await import('node:sqlite').then(Boolean, () => false)
  if (!hasLocks) return undefined
  try {
    makeDirectory(dirname(path))
    const unlock = await tryLock(path)
    if (unlock === undefined) warn('another running node of this name has it', NO_PROOF)
    return unlock
  } catch (error) {
    warn(error, NO_PROOF)
    return undefined
  }
}

/** Reads the stored records. A file that is missing, damaged, copied or of a later format counts as empty. */
async function read(path: string): Promise<VoteRecord[]> {
  try {
    const handle = await open(path)
    try {
      const { format, file, records } = JSON.parse(await handle.readFile('utf8')) as Record<string, unknown>
      const identity = identityOf(await handle.stat({ bigint: true }))
      const isOriginal = identity === file || identity === (await readFile(idPathOf(path), 'utf8'))
      return format === FORMAT && isOriginal ? voteRecords(records, 'records') : []
    } finally {
      await handle.close()
    }
  } catch {
    return []
  }
}
const idPathOf = (path: string): string => path.replace(/json$/, 'id')
const identityOf = ({ ino, birthtimeNs }: BigIntStats): string => `${ino} ${birthtimeNs}`

/** Unlike `syncDirectory`, it does not block the hub, whose heartbeats must go on while a disk is slow. */
async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return // Windows cannot open a folder, and needs no sync
  const handle = await open(folder)
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
