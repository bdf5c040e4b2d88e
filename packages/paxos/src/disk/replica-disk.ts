// One replica incarnation's access to a store: the data of earlier incarnations, and the route for its effects. Replies
// and sends marked `ahead` are delivered at once; other sends wait until earlier records are synced.
//
// Invariants:
// - A send is delivered only when all records before it are on disk.
// - An incarnation ends when one of its records cannot be stored. After that it stores and delivers nothing.
import { StoreError } from '@troupe/actors/hosting'
import type { ReplicaEffect } from '../log/replica-events.ts'
import { emptyStore, type Stored, type StoreEffect } from '../log/storage.ts'
import type { Store } from './store.ts'

type Other<Command, Reply> = Exclude<ReplicaEffect<Command, Reply>, StoreEffect<Command>>

/**
 * The callbacks that you give to a replica's disk. `deliver(effect)` is called when an effect may be carried out,
 * `failed(error)` when the disk has failed.
 */
export interface ReplicaHost<Command, Reply> {
  /** Called when an effect may be carried out. Every effect but a `send` is delivered during `perform`. */
  deliver(effect: Other<Command, Reply>): void
  /**
   * Called when the disk is `full` or has `failed`, which ends this run of the replica. Messages that waited for a disk
   * sync have not been sent.
   */
  failed(error: StoreError): void
}

/**
 * The disk of one replica. `stored` is the data of earlier incarnations, for `new Replica`; `perform(effects)` stores
 * and delivers the effects of a step.
 */
export class ReplicaDisk<Command, Reply> {
  readonly #store: Store
  readonly #replica: string
  readonly #host: ReplicaHost<Command, Reply>
  /** The data of earlier incarnations. Pass it to `new Replica`. */
  readonly stored: Stored<Command>
  /** How many syncs are outstanding. */
  #unsynced = 0
  #hasEnded = false
  /** The effects of the steps still to perform. The first step is in progress. */
  #steps: (readonly ReplicaEffect<Command, Reply>[])[] = []

  /** Use `Store.begin`. */
  constructor(store: Store, replica: string, host: ReplicaHost<Command, Reply>) {
    this.#store = store
    this.#replica = replica
    this.#host = host
    this.stored = store.load<Command>(replica) ?? emptyStore
  }
  get replica(): string {
    return this.#replica
  }

  /** Stores and delivers the effects of one step. Steps that a delivery causes are performed afterwards. */
  perform(effects: readonly ReplicaEffect<Command, Reply>[]): void {
    this.#steps.push(effects)
    if (this.#steps.length > 1) return
    try {
      for (let next = this.#steps[0]; next !== undefined && !this.#hasEnded; next = this.#steps[0]) {
        this.#performStep(next)
        this.#steps.shift()
      }
    } finally {
      this.#steps = []
    }
  }
  #performStep(effects: readonly ReplicaEffect<Command, Reply>[]): void {
    const records: StoreEffect<Command>[] = []
    const held: Other<Command, Reply>[] = []
    for (const effect of effects) {
      if (effect.do === 'persist' || effect.do === 'snapshot') records.push(effect)
      else if (effect.do === 'send' && !effect.ahead && (records.length > 0 || this.#unsynced > 0)) held.push(effect)
      else this.#host.deliver(effect)
    }
    if (records.length > 0) {
      try {
        this.#store.write(this.#replica, records)
      } catch (error) {
        if (!(error instanceof StoreError)) throw error
        return this.fail(error)
      }
    }
    if (records.length > 0 || held.length > 0) this.#deliverAfterSync(held)
  }
  #deliverAfterSync(held: readonly Other<Command, Reply>[]): void {
    this.#unsynced++
    this.#store.whenSynced(error => {
      this.#unsynced--
      if (error !== undefined) return this.fail(error)
      for (const effect of held) if (!this.#hasEnded) this.#host.deliver(effect)
    })
  }
  /** Ends this incarnation of the replica, so that another may begin. */
  end(): void {
    this.#hasEnded = true
    this.#store.ended(this)
  }
  /** Ends this incarnation because of a store error, and notifies the host. */
  fail(error: StoreError): void {
    if (this.#hasEnded) return
    this.end()
    this.#host.failed(error)
  }
}
