// What the copies of a group have on a node's disk: a log for each, in one store, so that they share each sync. Without
// a disk, nothing.
//
// Invariants: what is written has a number behind all that was ever there. Of a log with a part that cannot be read
// what is in front of that counts, as if an older disk had been put back: the protocol can deal with that. The next
// thing to be written then takes the place of all of it.
import type { Context } from '@troupe/actors'
import {
  namedFolder,
  openStore,
  seal,
  sealedFrom,
  type Store,
  StoreError,
  surroundings,
  unseal,
} from '@troupe/actors/hosting'
import type { Entry, Saved, Snapshot } from './protocol/journal.ts'
import type { MemberTable } from './protocol/members.ts'

interface Log {
  /** The next number. */
  next: number
  /** Bytes of the last snapshot, and of what has come since. */
  whole: number
  since: number
}
/** Bytes that come behind a snapshot before there is another one, at least. */
const LITTLE = 1 << 15
/** Bytes of a file. A store keeps two or three files of dead records before it cleans up, and each group has a store. */
const SEGMENT_BYTES = 2 ** 21
const MEMBERS = 'members'
type By = Pick<Context, 'lookup'>

export class CopyStore {
  readonly #by: By
  readonly #store: Store | undefined
  readonly #logs = new Map<string, Log>()
  readonly #failed: (error: Error) => void
  readonly #folder: string

  private constructor(by: By, store: Store | undefined, failed: (error: Error) => void, folder = '') {
    this.#by = by
    this.#store = store
    this.#failed = failed
    this.#folder = folder
  }
  /** Of a node without a folder for its data there is no disk. `failed`: what is to happen when the disk has failed. */
  static async open(by: By, group: string, isDurable: boolean, failed: (error: Error) => void): Promise<CopyStore> {
    const { dataDir } = surroundings(by)
    if (!isDurable || dataDir === undefined) return new CopyStore(by, undefined, failed)
    const folder = namedFolder(`${dataDir}/available`, group)
    return new CopyStore(by, await openStore(folder, { segment: SEGMENT_BYTES }), failed, folder)
  }
  /** The shards that have something here. */
  get shards(): number[] {
    return (this.#store?.replicas ?? []).flatMap(name => (name === MEMBERS ? [] : [Number(name)]))
  }
  /** The files and bytes that could not be read since the last call. */
  takeDamage(): string[] {
    return (this.#store?.takeDamage() ?? []).map(place => `${this.#folder}/${place}`)
  }
  load(shard: number): Saved | undefined {
    return this.#load(String(shard)) as Saved | undefined
  }
  loadMembers(): MemberTable | undefined {
    return this.#load(MEMBERS)?.snapshot as MemberTable | undefined
  }
  #load(name: string): { readonly snapshot: unknown; readonly entries: readonly Entry[] } | undefined {
    const remains = this.#read(name)
    if (remains === undefined) return undefined
    const { first, votes } = remains
    const snapshot = remains.snapshot as { readonly slot: number; readonly state: Uint8Array } | undefined
    const lost = votes.indexOf(undefined)
    // without the snapshot what follows upon it says too little
    const isWhole = lost === -1 && (snapshot !== undefined || first === 1)
    const there = snapshot === undefined && first > 1 ? [] : votes.slice(0, lost === -1 ? votes.length : lost)
    this.#logs.set(name, {
      next: first + votes.length,
      whole: snapshot?.state.length ?? 0,
      since: isWhole ? (there as Uint8Array[]).reduce((sum, { length }) => sum + length, 0) : Infinity,
    })
    return {
      snapshot: snapshot && this.#unsealed(snapshot.state),
      entries: there.flatMap(bytes => this.#unsealed(bytes as Uint8Array) as Entry[]),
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

  /** Calls back when that is on the disk. `whole`: gives what may be written in place of all. */
  keep(shard: number, entries: readonly Entry[], whole: () => Snapshot, done: () => void): void {
    const store = this.#store
    if (store === undefined) return done()
    const name = String(shard)
    const log = this.#logs.get(name) ?? { next: 1, whole: 0, since: 0 }
    this.#logs.set(name, log)
    this.#write(() => {
      if (log.since > Math.max(LITTLE, 2 * log.whole)) return this.#replace(name, whole())
      const { bytes } = seal(this.#by, entries)
      log.since += bytes.length
      store.write(name, [{ do: 'persist', record: { from: log.next, votes: [bytes], decided: log.next++ } }])
    }, done)
  }
  keepMembers(table: MemberTable): void {
    this.#write(
      () => this.#replace(MEMBERS, table),
      () => {},
    )
  }
  #replace(name: string, what: unknown): void {
    const log = this.#logs.get(name) ?? { next: 1, whole: 0, since: 0 }
    const state = seal(this.#by, what).bytes
    const slot = log.next
    this.#logs.set(name, { next: slot + 1, whole: state.length, since: 0 })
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
  async close(): Promise<void> {
    await this.#store?.close()
  }
}
