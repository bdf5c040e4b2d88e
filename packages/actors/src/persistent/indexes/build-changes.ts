// Decides when an index must be built again although its definition is the same, because another build of the program
// may have computed its fields. store/README.md, "Indexes", has the reasons.
//
// Invariants:
// - It decides at each handover: this process's start, the end of another one that may have written, and a restore.
// - A migration is recorded only after the scan for it has started.
// - A node that only calls writes no states, and follows the build of those that do.
import type { IndexId } from '../../store/index-contract.ts'
import type { PersistentThread } from '../thread.ts'
import type { Indexer } from './indexer.ts'

/** Ends the name of an index without keys, whose definition records a group's migration. This is a stored format. */
const MIGRATION_SUFFIX = '\tmigration'

export class BuildChanges {
  readonly #thread: PersistentThread
  readonly #migration: IndexId | undefined
  /** True if nothing shows whether the other processes compute the same fields. */
  #distrustsOthers: boolean
  #rewinds = 0
  #loneTerm = 0
  #settledHandover: string | undefined = undefined

  constructor(thread: PersistentThread, group: string, indexer: Indexer, init: unknown) {
    const definition = indexer.migrationOf?.(thread.core.copyFor(init, undefined))
    this.#thread = thread
    this.#migration = definition === undefined ? undefined : { group: group + MIGRATION_SUFFIX, definition }
    this.#distrustsOthers = !indexer.isSelfContained
    thread.store.onRewound(() => this.#rewinds++)
  }

  get followsOthers(): boolean {
    return this.#thread.core.platform.node?.hosts === false
  }
  /** True from a handover until the index is known to be unaffected, or its scan has started. */
  get isInDoubt(): boolean {
    if (this.followsOthers || (!this.#distrustsOthers && this.#migration === undefined)) return false
    return this.#settledHandover !== this.#latestHandover()
  }

  /** Returns true if the index must be built again. Otherwise it ends the doubt. */
  async needsRebuild(): Promise<boolean> {
    if (this.#distrustsOthers) return true
    const handover = this.#latestHandover()
    const { store, core, sharing } = this.#thread
    const { group, definition } = this.#migration!
    const recorded = await store.index.status(group)
    if (recorded?.definition === definition) {
      this.#settledHandover = handover
      return false
    }
    // Processes with the other migration may share the scan.
    this.#distrustsOthers = recorded !== null && (core.nodes.hosting.length > 0 || sharing.mode !== 'alone')
    return true
  }

  /** Starts the scan of the index, and records that it follows this build. */
  async rebuild(id: IndexId, now: number): Promise<void> {
    const { index } = this.#thread.store
    const handover = this.#latestHandover()
    await index.reset(id, now)
    if (this.#migration !== undefined) {
      await index.reset(this.#migration, now)
      await index.scan(this.#migration, 1)
    }
    this.#settledHandover = handover
  }

  async renew(now: number): Promise<void> {
    if (this.#migration !== undefined) await this.#thread.store.index.renew(this.#migration, now)
  }

  /** Returns a text that changes with each handover. */
  #latestHandover(): string {
    const { core, sharing } = this.#thread
    if (sharing.mode === 'alone') this.#loneTerm = sharing.term
    const ended = core.nodes.all.filter(({ id, hosts }) => hosts !== false && core.nodes.hasDown(id))
    return `${ended.length} ${ended.at(-1)?.id} ${this.#loneTerm} ${sharing.departedAt} ${this.#rewinds}`
  }
}
