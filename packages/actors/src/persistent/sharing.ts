// Decides whether the keys of one thread may run turns from memory, or must take turns with other processes. It follows
// the process's presence (store/presence.ts), and sends the requests of its locks (key-lock.ts) in batches.
//
// Invariants:
// - While the process is alone, a turn costs one look at the clock, and no key has a lock.
// - No turn starts after the latest view has run out, as another process may have taken over. Reads have read-check.ts.
// - The thread asks for its next view only when its busy keys are locked. That lets a newcomer in.
import type { StoreClient } from '../store/client.ts'
import { idOf } from '../store/names.ts'
import type { PresenceView } from '../store/presence.ts'
import { LOCK_MS } from '../store/process-tables.ts'
import type { Activation } from './activation.ts'
import { KeyLock } from './key-lock.ts'
import type { StoringThread } from './thread.ts'

/** A spawn waits no longer, as on a full disk. It covers the lapse of a lone process's row. */
const ADMISSION_TIMEOUT_MS = 4_000
const RETRY_DELAY_MS = 200
const MAX_BATCH_KEYS = 500
/** A batch that takes longer may have met an outage, in which others could not renew their locks. */
const SLOW_BATCH_MS = 1_000

export class Sharing {
  mode: PresenceView['mode']
  term = 0
  departedAt: PresenceView['departedAt'] = 0
  /** Resolves when keys can be used. A spawn waits for that, so that the wait counts against no ask's deadline. */
  readonly admitted: Promise<void> | undefined
  readonly #admission = Promise.withResolvers<void>()
  readonly #core: StoringThread
  readonly #store: StoreClient
  readonly #locks = new Map<string, KeyLock>()
  readonly #staleGroups = new Set<string>()
  /** The end of the latest view's lease. After it, others may have deleted this process's row, and ignore its locks. */
  #viewEnd = Infinity
  #evictsFrom = 0
  /** The latest round of requests. Each round follows the one before it. */
  #round = Promise.resolve()
  #timer: { readonly at: number; cancel(): void } | undefined = undefined

  constructor(core: StoringThread, store: StoreClient) {
    this.#core = core
    this.#store = store
    const isExclusive = core.platform.store!.isExclusive === true
    this.mode = isExclusive ? 'alone' : 'waiting'
    if (isExclusive) return
    this.admitted = this.#admission.promise.finally(core.later(ADMISSION_TIMEOUT_MS, this.#admission.resolve))
    // Deferred, so that the loop does not run in the async context of the first caller.
    core.platform.store!.defer(() => void this.#follow())
  }

  /** False once this thread's knowledge of which processes share the store has expired. */
  get hasView(): boolean {
    return this.#core.platform.now() < this.#viewEnd
  }

  /** True if no other process uses keys. */
  get isAlone(): boolean {
    return this.mode === 'alone' && this.#core.platform.now() < this.#viewEnd
  }

  /**
   * True if the key may be claimed, or start a turn. Otherwise `lifecycle.resume` is called later. `isNested`: an open
   * turn may be waiting for this one.
   */
  permits(activation: Activation, isNested: boolean): boolean {
    if (this.isAlone && (activation.ownership.term === this.term || activation.ownership.isUnclaimed)) return true
    const lock = this.#lockOf(activation)
    const isPermitted = lock.permits(isNested)
    this.#schedule(lock.dueAt)
    return isPermitted
  }

  /** True if another process waits for a key that is in use here. */
  isWanted(activation: Activation): boolean {
    return this.#locks.get(idOf(activation))?.isWanted === true
  }

  /** Reports, once for each group, that a key has stopped on a state that another process had replaced. */
  warnOfStaleStop({ group, data, behavior }: Activation, why: string): void {
    // What a workflow stores as it stops only hastens its next owner, which it has already.
    if (behavior.stopping === undefined || this.#staleGroups.has(group)) return
    this.#staleGroups.add(group)
    const advice = 'beside another process, change the state in handlers and not in stopping'
    data.log('warn', `its last changes are not stored: ${why}; ${advice}. This is logged once for the group`)
  }

  #lockOf(activation: Activation): KeyLock {
    const id = idOf(activation)
    const lock = this.#locks.get(id) ?? new KeyLock(this, activation)
    this.#locks.set(id, lock)
    lock.activation = activation
    return lock
  }

  // ── presence ──────────────────────────────────────────────────────────────────────────────────────────────────

  async #follow(): Promise<void> {
    const core = this.#core
    for (let beat = 0; !this.#store.isClosed;) {
      const askedAt = core.platform.now()
      const view = await this.#store.presence(core.platform.thread, beat, this.mode === 'alone').catch(() => {})
      await (view === undefined ? this.#retryLater() : this.#adopt(view, askedAt))
      beat = view?.beat ?? beat
    }
  }

  /** The store may have closed, and then no timer would end a spawn's wait. */
  #retryLater(): Promise<void> {
    this.#admission.resolve()
    return this.#core.sleep(RETRY_DELAY_MS)
  }

  async #adopt({ mode, term, departedAt, leaseMs }: PresenceView, askedAt: number): Promise<void> {
    this.mode = mode
    this.departedAt = departedAt
    if (mode !== 'waiting') this.#admission.resolve()
    if (!this.hasView) this.#spareOthers()
    if (term !== this.term) this.#startTerm(term)
    this.#viewEnd = askedAt + leaseMs
    if (this.isAlone) for (const [id, lock] of this.#locks) if (lock.endIfNeedless()) this.#locks.delete(id)
    await this.#startRound()
  }

  #startTerm(term: number): void {
    this.term = term
    for (const { extra } of this.#core.directory) {
      const activation = extra?.transactions as Activation | undefined
      if (activation !== undefined && KeyLock.isNeededBy(activation)) this.#lockOf(activation).dueAt = 0
    }
  }

  // ── locks ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /** After what may have been an outage: gives the others time to renew their locks. */
  #spareOthers(): void {
    this.#evictsFrom = this.#core.platform.now() + LOCK_MS
  }

  #schedule(at: number): void {
    if (at >= (this.#timer?.at ?? Infinity)) return
    this.#timer?.cancel()
    const cancel = this.#core.later(Math.max(0, at - this.#core.platform.now()), () => void this.#startRound())
    this.#timer = { at, cancel }
  }

  #startRound(): Promise<void> {
    return (this.#round = this.#round.then(() => this.#sendDue()))
  }

  async #sendDue(): Promise<void> {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#store.isClosed || this.mode === 'waiting' || !this.hasView) return
    const now = this.#core.platform.now()
    const due = [...this.#locks.values()].filter(({ dueAt }) => dueAt <= now)
    for (let at = 0; at < due.length; at += MAX_BATCH_KEYS) await this.#send(due.slice(at, at + MAX_BATCH_KEYS))
    for (const [id, { dueAt }] of this.#locks) {
      if (dueAt === Infinity) this.#locks.delete(id)
      else this.#schedule(dueAt)
    }
  }

  async #send(locks: readonly KeyLock[]): Promise<void> {
    const { platform } = this.#core
    const { term } = this
    const sentAt = platform.now()
    const requests = locks.map(lock => lock.request())
    const answers = await this.#store
      .lock({ thread: platform.thread, evicts: sentAt >= this.#evictsFrom, requests })
      .catch(() => {})
    if (answers === undefined || platform.now() - sentAt > SLOW_BATCH_MS) this.#spareOthers()
    if (answers === undefined) await this.#core.sleep(RETRY_DELAY_MS)
    else if (term === this.term) for (const [at, lock] of locks.entries()) lock.receive(answers[at]!)
  }
}
