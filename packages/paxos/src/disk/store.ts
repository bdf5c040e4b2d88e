// The store of a node's replicas: the log store of @troupe/actors, typed for the logs of replicas.
//
// Invariant: a replica continues from the data that `load` gave it. If part of its log is unreadable, the store also
// records where the remainder begins.
import { Store as LogStore } from '@troupe/actors/hosting'
import type { Snapshot } from '../log/state-machine.ts'
import { type Remains, salvaged, type Stored, type StoreEffect } from '../log/storage.ts'
import { ReplicaDisk, type ReplicaHost } from './replica-disk.ts'

/**
 * The data on disk of all replicas of a node. `begin(member, host)` starts an incarnation of a replica. If it rejects
 * with `lost`, call `forget`, and replace that replica with one of another name. The same holds for a replica that a
 * copied folder lacks. A new disk has a new `id`.
 */
export class Store extends LogStore {
  /**
   * Starts an incarnation of a replica, with all that earlier incarnations have stored.
   * @throws {StoreError} `in-use`: the last incarnation has not ended. `full`: there is no room yet. `lost`: as with
   * `load`
   */
  async begin<Command, Reply>(
    replica: string,
    host: ReplicaHost<Command, Reply>,
  ): Promise<ReplicaDisk<Command, Reply>> {
    await this.ready()
    return this.live(replica, host)
  }
  /** Like `begin`, but synchronous. No write may be in progress. */
  live<Command, Reply>(replica: string, host: ReplicaHost<Command, Reply>): ReplicaDisk<Command, Reply> {
    this.checkFree(replica)
    const disk = new ReplicaDisk(this, replica, host)
    this.begun(disk)
    return disk
  }
  /**
   * Loads a replica's data, or returns undefined if it has none. No write of that replica may be in progress.
   * @throws {StoreError} `lost`: the replica may have promised more than can be read
   */
  load<Command>(replica: string): Stored<Command> | undefined {
    const remains = this.read(replica)
    if (remains === undefined) return undefined
    const stored = salvaged(remains as unknown as Remains<Command>)
    this.beginsAt(replica, stored.first)
    return { ...stored, ...(remains.isCopy ? { isCopy: true } : {}) }
  }
  /**
   * Stores a small metadata value (a note) under `name`. It is written as the `promised` field of an empty log, which
   * the store keeps in memory, so reading it needs no disk access.
   */
  setNote(name: string, note: object): void {
    // delete a damaged entry first; otherwise it would still count as lost after it is rewritten
    if (this.outline(name) === undefined) this.forget(name)
    super.write(name, [{ do: 'persist', record: { promised: note, decided: 0 } }])
  }
  /**
   * Returns the value stored by `setNote`, or undefined if it is absent or damaged. A value that is not synced yet may
   * not be visible.
   */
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
