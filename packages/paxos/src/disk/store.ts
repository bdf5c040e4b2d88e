// The store of a node's replicas: what @troupe/actors keeps on disk of many logs, as the logs of replicas.
//
// Invariant: a replica goes on with what it was given: where some of its log cannot be read any more, the store knows
// what is left of it, too.
import { Store as LogStore } from '@troupe/actors/hosting'
import type { Snapshot } from '../log/state-machine.ts'
import { type Remains, salvaged, type Stored, type StoreEffect } from '../log/storage.ts'
import { ReplicaDisk, type ReplicaHost } from './replica-disk.ts'

/** What all replicas of a node have on disk. `begin(member, host)` starts the life of a replica. */
export class Store extends LogStore {
  /**
   * Begins a life of a replica, with all that earlier ones have stored.
   * @throws {StoreError} `in-use`: its last life has not ended. `full`: there is no room yet. `lost`: as with `load`
   */
  async begin<Command, Reply>(
    replica: string,
    host: ReplicaHost<Command, Reply>,
  ): Promise<ReplicaDisk<Command, Reply>> {
    await this.ready()
    return this.live(replica, host)
  }
  /** The same at once. Nothing may be on its way. */
  live<Command, Reply>(replica: string, host: ReplicaHost<Command, Reply>): ReplicaDisk<Command, Reply> {
    this.checkFree(replica)
    const life = new ReplicaDisk(this, replica, host)
    this.begun(life)
    return life
  }
  /**
   * What a replica has here; undefined: nothing. Nothing of it may be on its way.
   * @throws {StoreError} `lost`: it may have promised more than can be read
   */
  load<Command>(replica: string): Stored<Command> | undefined {
    const remains = this.read(replica)
    if (remains === undefined) return undefined
    const stored = salvaged(remains as unknown as Remains<Command>)
    this.beginsAt(replica, stored.first)
    return { ...stored, ...(remains.isCopy ? { isCopy: true } : {}) }
  }
  /** A small value under a name of its own. It is kept as the promise of a log, which is read without the disk. */
  setNote(name: string, note: object): void {
    if (this.outline(name) === undefined) this.forget(name) // one that is lost would stay so
    super.write(name, [{ do: 'persist', record: { promised: note, decided: 0 } }])
  }
  /** Undefined: there is none, or it is lost. One that is still waiting for the disk may not be seen yet. */
  note(name: string): unknown {
    return this.outline(name)?.promised
  }
  override snapshot(replica: string): Snapshot | undefined {
    return super.snapshot(replica) as Snapshot | undefined
  }
  override write<Command>(replica: string, effects: readonly StoreEffect<Command>[]): void {
    super.write(replica, effects)
  }
  override writeAll<Command>(all: ReadonlyMap<string, readonly StoreEffect<Command>[]>): void {
    super.writeAll(all)
  }
}
