// Decides whether the keys of one thread may run turns from memory, or must take turns with other processes. It follows
// the process's presence (store/presence.ts), and sends the requests of its locks (key-lock.ts) in batches.
//
// Invariants:
// - While the process is alone, a turn costs one look at the clock, and no key has a lock.
// - A thread that has stood still runs no turn until the store has confirmed it, or has been silent for a while.
// - The thread asks for its next view only when its busy keys are locked. That lets a newcomer in.
import type { StoreClient } from '../store/client.ts'
import { idOf } from '../store/names.ts'
import type { PresenceView } from '../store/presence.ts'
import { LOCK_MS } from '../store/process-tables.ts'
import type { Activation } from './activation.ts'
import { KeyLock } from './key-lock.ts'
import type { StoringThread } from './thread.ts'

const TICK_MS = 500
/** After a longer pause between two ticks, others may have taken this process for dead. */
const MAX_PAUSE_MS = 1_500
/** So many ticks without a view mean an outage, in which a lone process goes on reading. */
const OUTAGE_TICKS = 4
/** A spawn waits no longer, as on a full disk. It covers the lapse of a lone process's row. */
const ADMISSION_TIMEOUT_MS = 4_000
const RETRY_DELAY_MS = 200
const MAX_BATCH_KEYS = 500
/** A batch that takes longer may have met an outage, in which others could not renew their locks. */
const SLOW_BATCH_MS = 1_000
const TAKEN_FOR_DEAD =
  "this process went on from memory while it could not reach the store, which has dropped its record meanwhile. If another process has run, reads here may have been old, and steps may have run twice; no commit is lost. To run several processes, give each node: 'auto'"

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
  #trustedUntil: number
  /** The end of the latest view's lease. After it, others may have deleted this process's row, and ignore its locks. */
  #viewEnd = Infinity
  #firstBeat: PresenceView['firstBeat'] = undefined
  /** True if turns could run from memory after the latest view had run out. */
  #hasOutrunView = false
  #silentTicks = 0
  #evictsFrom = 0
  /** The latest round of requests. Each round follows the one before it. */
  #round = Promise.resolve()
  #timer: { readonly at: number; cancel(): void } | undefined = undefined

  constructor(core: StoringThread, store: StoreClient) {
    this.#core = core
    this.#store = store
    const isExclusive = core.platform.store!.isExclusive === true
    this.mode = isExclusive ? 'alone' : 'waiting'
    this.#trustedUntil = isExclusive ? Infinity : 0
    if (isExclusive) return
    this.admitted = this.#admission.promise.finally(core.later(ADMISSION_TIMEOUT_MS, this.#admission.resolve))
    // Deferred, so that the loop does not run in the async context of the first caller.
    core.platform.store!.defer(() => void this.#follow())
  }

  /** True if no other process uses keys. */
  get isAlone(): boolean {
    return this.mode === 'alone' && this.#core.platform.now() < this.#trustedUntil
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
    this.#tick()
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

  async #adopt({ mode, term, firstBeat, departedAt, leaseMs }: PresenceView, askedAt: number): Promise<void> {
    if (this.#hasOutrunView && firstBeat !== this.#firstBeat) {
      const line = { actor: 'store', level: 'warn', text: TAKEN_FOR_DEAD, data: undefined }
      this.#core.stateChecks.logOnce(line)
    }
    this.#hasOutrunView = false
    this.#firstBeat = firstBeat
    this.mode = mode
    this.departedAt = departedAt
    if (mode !== 'waiting') this.#admission.resolve()
    this.#silentTicks = 0
    if (!this.#hasView) this.#spareOthers()
    if (term !== this.term) this.#startTerm(term)
    this.#trust((this.#viewEnd = askedAt + leaseMs))
    await this.#startRound()
  }

  get #hasView(): boolean {
    return this.#core.platform.now() < this.#viewEnd
  }

  #startTerm(term: number): void {
    this.term = term
    this.#trustedUntil = 0
    for (const { extra } of this.#core.directory) {
      const activation = extra?.transactions as Activation | undefined
      if (activation !== undefined && KeyLock.isNeededBy(activation)) this.#lockOf(activation).dueAt = 0
    }
  }

  #tick(): void {
    const now = this.#core.platform.now()
    if (now < this.#trustedUntil || ++this.#silentTicks >= OUTAGE_TICKS) {
      this.#silentTicks = 0
      this.#hasOutrunView ||= this.mode === 'alone' && now >= this.#viewEnd
      this.#trust(now + MAX_PAUSE_MS)
    }
    this.#core.later(TICK_MS, () => this.#store.isClosed || this.#tick())
  }

  #trust(until: number): void {
    this.#trustedUntil = Math.max(this.#trustedUntil, until)
    if (!this.isAlone) return
    for (const [id, lock] of this.#locks) if (lock.endIfNeedless()) this.#locks.delete(id)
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
    if (this.#store.isClosed || this.mode === 'waiting' || !this.#hasView) return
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
