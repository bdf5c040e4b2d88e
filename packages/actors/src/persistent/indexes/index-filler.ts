// Keeps one group's index complete, on a thread that has spawned the group. It computes the fields of stale keys from
// their stored states, and wakes none.
//
// Invariants:
// - The index follows the code that was spawned last. Other code takes it over only once nobody renews it, so the two
//   sides of a rolling deployment do not undo each other's work.
// - All progress is in the store. Nodes share the pages of a scan, and any of them may end at any time.
// - It pauses after each page for as long as the page took, which leaves room for turns.
import { type ActorId, messageOf } from '../../core/errors.ts'
import { withTimeout } from '../../core/timeout.ts'
import type { JsonText } from '../../store/contract.ts'
import type { IndexedKey, IndexId, IndexStatus, KeyStatus, Repair, StoredFields } from '../../store/index-contract.ts'
import { nextName, storedError } from '../../store/names.ts'
import { BuildChanges } from './build-changes.ts'
import { clearConflict, CONFLICT_MS, mayConflict, recordConflict } from './build-conflict.ts'
import type { Indexer } from './indexer.ts'
import type { PersistentThread } from '../thread.ts'

const RENEW_AFTER_MS = 10_000
const TAKE_OVER_AFTER_MS = 30_000
const PAGE_KEYS = 200
const COMPARE_INTERVAL_MS = 1_000
const CLOCK_TICK_MS = 2
/** A query waits for the repair of up to so many keys, for up to so long. A larger repair is logged instead. */
const MAX_AWAITED_KEYS = 1_000
const MAX_WAIT_MS = 2_000
const NOT_SELF_CONTAINED =
  'This recurs whenever a process starts or ends, as `index`, `upgrade` or `restore` uses constants or functions from outside. To avoid that, move them into it'
const BUILDS_DIFFER =
  'queries are incomplete, as another process computes other fields by the same text of `index`. Finish the deployment, or give all processes the same constants'
const READS_CLOCK =
  'reads the clock, but runs only when a key is written or reindexed, so queries will find outdated values. Index a time from the state, such as dueAt, and compare it in `where`'

export const remainingOf = ({ unscanned, stale }: IndexStatus): number => unscanned + stale

export class IndexFiller {
  readonly indexer: Indexer
  readonly builds: BuildChanges
  /** True if the index must be built again, and the store has refused to start that. */
  awaitsRebuild = false
  readonly #thread: PersistentThread
  readonly #id: IndexId
  readonly #init: unknown
  #opening: Promise<void> | undefined = undefined
  #settling: Promise<void> | undefined = undefined
  #filling: Promise<void> | undefined = undefined
  #verifyFrom: string | undefined = ''
  #comparing: Promise<void> | undefined = undefined
  #compareFrom = ''
  #comparedAt = -Infinity
  #conflictAt = -Infinity
  #hasRetriedFailed = false
  #hasLoggedFailure = false

  constructor(thread: PersistentThread, group: string, indexer: Indexer, init: unknown) {
    this.indexer = indexer
    this.builds = new BuildChanges(thread, group, indexer, init)
    this.#thread = thread
    this.#id = { group, definition: indexer.definition }
    this.#init = init
    if (indexer.readsClock) this.#log('warn', `the index of '${group}' ${READS_CLOCK}`)
  }

  /** Starts whatever work the index needs, waits for it if it is little, and returns the status. */
  async update(): Promise<IndexStatus | null> {
    const { core } = this.#thread
    await (this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined
      throw error
    }))
    const status = await this.#hold()
    if (status?.definition !== this.#id.definition) return status
    this.#hasRetriedFailed ||= status.failed === 0
    const work = remainingOf(status) + (this.#hasRetriedFailed ? 0 : status.failed)
    if (work === 0) return status
    this.#filling ??= this.#fill(work)
      .catch(() => {}) // The store reports its outages itself, and the next update goes on.
      .finally(() => (this.#filling = undefined))
    if (work > MAX_AWAITED_KEYS) return status
    await core.noted(withTimeout(core, MAX_WAIT_MS, this.#filling), 'the store')
    return await this.#status()
  }

  /** Looks for a conflict of builds, if there may be one. */
  async compareBuilds(): Promise<void> {
    if (this.builds.followsOthers || !mayConflict(this.#thread, this.indexer)) return
    await (this.#comparing ??= this.#comparePage()
      .catch(() => {}) // A store that can only be read still answers queries.
      .finally(() => (this.#comparing = undefined)))
  }

  /** The regular work, which no query waits for. */
  async check(): Promise<void> {
    const status = await this.update()
    if (status?.definition !== this.#id.definition) return
    await this.#verifyPage()
    if (status.unscanned === 0) await this.compareBuilds()
  }

  /**
   * Compares the next page of keys with their states, until it has seen all. That shows what no source text does, such as
   * a change by SQL, or in a function that a schema calls.
   */
  async #verifyPage(): Promise<void> {
    const { index } = this.#thread.store
    const from = this.#verifyFrom
    if (from === undefined || this.builds.followsOthers) return
    const { items, more } = await index.read({ group: this.#id.group, status: 'current', from, limit: PAGE_KEYS })
    const repairs = await Promise.all(items.map(item => this.#repairOf(item)))
    const changed = items.find(({ fields }, at) => !areEqual(fields, repairs[at]!.fields))
    if (changed === undefined) return void (this.#verifyFrom = more ? nextName(items.at(-1)!.key) : undefined)
    this.#log(
      'warn',
      `its index is built again, as key ${JSON.stringify(changed.key)} has other fields than are stored`,
    )
    await this.#reset()
  }

  /**
   * Looks in the next page for fields that another running build has computed. It stores its own there and stays on that
   * page, so two builds keep seeing their difference until one ends.
   */
  async #comparePage(): Promise<void> {
    const { core, store } = this.#thread
    const now = core.platform.now()
    if (now < this.#comparedAt + COMPARE_INTERVAL_MS) return
    this.#comparedAt = now
    const from = this.#compareFrom
    const { items, more } = await store.index.read({ group: this.#id.group, status: 'current', from, limit: PAGE_KEYS })
    const repairs = await Promise.all(items.map(item => this.#repairOf(item)))
    const changed = repairs.filter(({ fields, error }, at) => error === null && !areEqual(fields, items[at]!.fields))
    if (changed.length > 0 && (await this.#isStable(changed[0]!))) {
      if (this.#conflictAt === -Infinity) this.#log('warn', BUILDS_DIFFER)
      this.#conflictAt = now
      await recordConflict(this.#thread, this.#id)
      // A key without fields would leave the page, and take the evidence with it.
      await store.index.repair(
        this.#id,
        changed.filter(({ fields }) => fields !== null),
      )
    } else if (now >= this.#conflictAt + CONFLICT_MS) this.#compareFrom = more ? nextName(items.at(-1)!.key) : ''
  }

  /** False if the fields differ each time, as when a missing field defaults to the time or a random id. */
  async #isStable(repair: Repair): Promise<boolean> {
    await this.#thread.core.noted(this.#thread.core.sleep(CLOCK_TICK_MS), 'the store')
    return areEqual(repair.fields, (await this.#repairOf(repair)).fields)
  }

  async #open(): Promise<void> {
    await ((await this.#status())?.definition === this.#id.definition ? this.#verifyPage() : this.#reset())
  }

  async #reset(): Promise<void> {
    await this.builds.rebuild(this.#id, this.#now())
    this.awaitsRebuild = false
    this.#verifyFrom = undefined
    this.#comparedAt = -Infinity
    await clearConflict(this.#thread, this.#id.group, this.indexer)
  }

  /** Renews the index, or takes over one that is missing or abandoned. Returns its status. */
  async #hold(): Promise<IndexStatus | null> {
    const { index } = this.#thread.store
    const status = await this.#status()
    // A time in the future comes from a wrong clock, and must not hold the index until then.
    const unusedMs = Math.abs(this.#now() - (status?.usedAt ?? Infinity))
    if (status?.definition === this.#id.definition) {
      // A store that can only be read still answers queries.
      if (unusedMs >= RENEW_AFTER_MS)
        Promise.all([index.renew(this.#id, this.#now()), this.builds.renew(this.#now())]).catch(() => {})
      if (!this.builds.isInDoubt) return status
      await (this.#settling ??= this.#settleDoubt().finally(() => (this.#settling = undefined)))
      return await this.#status()
    } else if (unusedMs >= TAKE_OVER_AFTER_MS) {
      await this.#reset()
      return await this.#status()
    }
    return status
  }

  async #settleDoubt(): Promise<void> {
    if (await this.builds.needsRebuild()) await this.#reset().catch(() => (this.awaitsRebuild = true))
    else this.awaitsRebuild = false
  }

  async #fill(keys: number): Promise<void> {
    const advice = this.indexer.isSelfContained ? '' : `. ${NOT_SELF_CONTAINED}`
    if (keys > MAX_AWAITED_KEYS)
      this.#log('info', `indexing about ${keys} keys; until then, queries are incomplete${advice}`)
    for (let from; (from = await this.#thread.store.index.scan(this.#id, PAGE_KEYS)) !== null;)
      await this.#repairPage('stale', from)
    // A function that `index` calls may have been mended since these keys failed.
    if (!this.#hasRetriedFailed) await this.#repairAll('failed')
    this.#hasRetriedFailed = true
    await this.#repairAll('stale')
  }

  async #repairAll(status: KeyStatus): Promise<void> {
    for (let from: string | undefined = ''; from !== undefined;) from = await this.#repairPage(status, from)
  }

  /** Returns where the next page starts, if there may be one. */
  async #repairPage(status: KeyStatus, from: string): Promise<string | undefined> {
    const { core, store } = this.#thread
    const startedAt = core.platform.now()
    const { items, more } = await store.index.read({ group: this.#id.group, status, from, limit: PAGE_KEYS })
    const repairs = await Promise.all(items.map(item => this.#repairOf(item)))
    await store.index.repair(this.#id, repairs)
    const failed = repairs.find(({ error }) => error !== null)
    if (failed !== undefined && !this.#hasLoggedFailure) {
      this.#hasLoggedFailure = true
      this.#log('error', `queries are incomplete, as its index fails for ${failed.error}`)
    }
    if (!more) return undefined
    await core.sleep(core.platform.now() - startedAt)
    return nextName(items.at(-1)!.key)
  }

  async #repairOf(item: IndexedKey): Promise<Repair> {
    const { key, state, version } = item
    if (state === null) return { ...item, fields: null, error: null }
    const thread = this.#thread
    const { group } = this.#id
    const id = `${group}/${key}` as ActorId
    const readRow = (name: string): Promise<JsonText | null> => thread.read({ kind: 'row', group, key, name }, id)
    const owner = { id, group, thread, refs: thread.detachedRefs, readRow }
    try {
      const fields = await this.indexer.fieldsAtRest({ ...owner, init: this.#init, stored: { state, version } })
      return { ...item, fields, error: null }
    } catch (error) {
      return { ...item, fields: null, error: storedError(`key ${JSON.stringify(key)}: ${messageOf(error)}`) }
    }
  }

  #status(): Promise<IndexStatus | null> {
    return this.#thread.store.index.status(this.#id.group)
  }
  #now(): number {
    return Math.floor(this.#thread.core.platform.wall())
  }
  #log(level: 'info' | 'warn' | 'error', text: string): void {
    this.#thread.core.platform.emit('log', { actor: this.#id.group, level, text, data: undefined })
  }
}

function areEqual(a: StoredFields, b: StoredFields): boolean {
  return Object.keys({ ...a, ...b }).every(name => a?.[name] === b?.[name])
}
