// Stores a group's replicas on a node's disk: one log per shard, all in one store, so that they share each fsync. A
// group without a disk stores nothing.
//
// Invariants:
// - Each record has a higher number than any record ever written to its log.
// - Of a damaged log, only the records before the damage count. The protocol treats that like a restored backup. The
//   next write then replaces the whole log with a snapshot.
import type { Context } from '@troupe/actors'
import { openStore, type Store, StoreError, environmentOf } from '@troupe/actors/hosting'
import { foldersIn, namedFolder, seal, sealedFrom, unseal } from '@troupe/actors/internal'
import type { Entry, Saved, Snapshot } from './protocol/journal.ts'
import type { MemberTable } from './protocol/members.ts'

interface Log {
  /** The number of the next record. */
  next: number
  /** The size of the last snapshot, in bytes. */
  snapshotBytes: number
  bytesSinceSnapshot: number
}
/** At least this many bytes of records follow a snapshot before the next snapshot is written. */
const MIN_LOG_BYTES = 1 << 15
/**
 * The size of one file of the store. Kept small, since each group has a store, and a store keeps two or three files of
 * dead records before it compacts.
 */
const SEGMENT_BYTES = 2 ** 21
const MEMBERS = 'members'
type By = Pick<Context, 'lookup'>

/** Returns the folders of all groups on this node's disk. */
export function storedFolders(by: By): string[] {
  const { dataDir } = environmentOf(by)
  return dataDir === undefined ? [] : foldersIn(`${dataDir}/available`)
}

export class ReplicaStore {
  readonly #by: By
  readonly #store: Store | undefined
  readonly #logs = new Map<string, Log>()
  readonly #failed: (error: Error) => void
  /** Empty if the group has no disk. */
  readonly folder: string

  private constructor(by: By, store: Store | undefined, failed: (error: Error) => void, folder = '') {
    this.#by = by
    this.#store = store
    this.#failed = failed
    this.folder = folder
  }
  /**
   * Opens a group's store. It keeps nothing unless the group is durable and the node has a `dataDir`. `failed` is
   * called when a write fails.
   */
  static async open(by: By, group: string, isDurable: boolean, failed: (error: Error) => void): Promise<ReplicaStore> {
    const { dataDir } = environmentOf(by)
    if (!isDurable || dataDir === undefined) return new ReplicaStore(by, undefined, failed)
    const folder = namedFolder(`${dataDir}/available`, group)
    return new ReplicaStore(by, await openStore(folder, { segment: SEGMENT_BYTES }), failed, folder)
  }
  /** The shards that have a log in this store. */
  get shards(): number[] {
    return (this.#store?.replicas ?? []).flatMap(name => (name === MEMBERS ? [] : [Number(name)]))
  }
  /** Returns the locations of the damage found since the last call, as file and bytes. */
  takeDamage(): string[] {
    return (this.#store?.takeDamage() ?? []).map(place => `${this.folder}/${place}`)
  }
  load(shard: number): Saved | undefined {
    return this.#load(String(shard)) as Saved | undefined
  }
  loadMembers(): MemberTable | undefined {
    return this.#load(MEMBERS)?.snapshot as MemberTable | undefined
  }
  #load(name: string): { readonly snapshot: unknown; readonly entries: readonly Entry[] } | undefined {
    const stored = this.#read(name)
    if (stored === undefined) return undefined
    const { first, votes } = stored
    const snapshot = stored.snapshot as { readonly slot: number; readonly state: Uint8Array } | undefined
    const lost = votes.indexOf(undefined)
    // records are useless without the snapshot that precedes them
    const isIntact = lost === -1 && (snapshot !== undefined || first === 1)
    const readable = snapshot === undefined && first > 1 ? [] : votes.slice(0, lost === -1 ? votes.length : lost)
    this.#logs.set(name, {
      next: first + votes.length,
      snapshotBytes: snapshot?.state.length ?? 0,
      bytesSinceSnapshot: isIntact ? (readable as Uint8Array[]).reduce((sum, { length }) => sum + length, 0) : Infinity,
    })
    return {
      snapshot: snapshot && this.#unsealed(snapshot.state),
      entries: readable.flatMap(bytes => this.#unsealed(bytes as Uint8Array) as Entry[]),
    }
  }
  #read(name: string): ReturnType<Store['read']> {
    try {
      return this.#store?.read(name)
    } catch (error) {
      if (!(error instanceof StoreError && error.code === 'lost')) throw error
      this.#store!.forget(name)
      return undefined
    }
  }
  #unsealed({ buffer, byteOffset, length }: Uint8Array): unknown {
    return unseal(this.#by, sealedFrom(new Uint8Array(buffer as ArrayBuffer, byteOffset, length)))
  }

  /**
   * Appends entries to a shard's log, and calls `done` when they are on disk. If the log has grown long, writes
   * `takeSnapshot()` instead.
   */
  keep(shard: number, entries: readonly Entry[], takeSnapshot: () => Snapshot, done: () => void): void {
    const store = this.#store
    if (store === undefined) return done()
    const name = String(shard)
    const log = this.#logs.get(name) ?? { next: 1, snapshotBytes: 0, bytesSinceSnapshot: 0 }
    this.#logs.set(name, log)
    this.#write(() => {
      if (log.bytesSinceSnapshot > Math.max(MIN_LOG_BYTES, 2 * log.snapshotBytes))
        return this.#replace(name, takeSnapshot())
      const { bytes } = seal(this.#by, entries)
      log.bytesSinceSnapshot += bytes.length
      store.write(name, [{ do: 'persist', record: { from: log.next, votes: [bytes], decided: log.next++ } }])
    }, done)
  }
  keepMembers(table: MemberTable): void {
    this.#write(
      () => this.#replace(MEMBERS, table),
      () => {},
    )
  }
  #replace(name: string, value: unknown): void {
    const state = seal(this.#by, value).bytes
    const slot = this.#logs.get(name)?.next ?? 1
    this.#logs.set(name, { next: slot + 1, snapshotBytes: state.length, bytesSinceSnapshot: 0 })
    const snapshot = { slot, state }
    this.#store!.write(name, [{ do: 'snapshot', snapshot, first: slot + 1 }])
  }
  #write(write: () => void, done: () => void): void {
    if (this.#store === undefined) return
    try {
      write()
    } catch (error) {
      return this.#failed(error as Error)
    }
    this.#store.whenSynced(error => (error === undefined ? done() : this.#failed(error)))
  }
  forget(shard: number): void {
    this.#logs.delete(String(shard))
    this.#store?.forget(String(shard))
  }
  async sync(): Promise<void> {
    await this.#store?.sync()
  }
  async close(): Promise<void> {
    await this.#store?.close()
  }
}
