// What handlers and workflows can do with their key: its state, rows, reminders and stored tells. How the key is
// claimed and lost is not their concern.
//
// Invariants:
// - A KeyData belongs to one activation, and stores nothing once that has ended.
// - Each write joins the open transaction. A read sees that transaction and all earlier ones.
import type { Turn as AnyContext } from '../api/identity.ts'
import type { KeyedRefs, RoutedRef } from '../core/actors/keyed-ref.ts'
import { FLUSH, PASSIVATE_IF_IDLE } from '../core/behaviors/built-in.ts'
import type { BehaviorValue } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { type ActorId, InvalidCall } from '../core/errors.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { RunningSteps } from '../core/turns/transactions.ts'
import { receiver, type Sends } from '../hosting/host.ts'
import type { JsonText, Row } from '../store/contract.ts'
import { checkName, MAX_GROUP_BYTES } from '../store/names.ts'
import { decode, encode, type RefHooks } from '../store/values.ts'
import type { Activation } from './activation.ts'
import type { Changes, Effect } from './changes.ts'
import { NotStored } from './errors.ts'
import { pauseHookLimit } from './hook-limit.ts'
import type { Inbox } from './messages/inbox.ts'
import { bodyOf, type CallBody } from './messages/message-body.ts'
import { changesWithin, readRows, type RowRangeQuery } from './state/row-reader.ts'
import type { PersistentThread, StoringThread } from './thread.ts'
import type { Transaction, Transactions } from './transaction.ts'

/** Returns the activation of the actor whose context this is. Throws InvalidCall if the actor is not persistent. */
export function activationOf(ctx: AnyContext | Context, call = 'this call'): Activation {
  const { cell } = receiver(ctx as Sends)
  const activation = cell?.extra?.transactions
  if (activation !== undefined) return activation as Activation
  throw new InvalidCall(
    `${call} needs the ctx of a persistent actor: spawn sharded(persistent(…)), or singleton(persistent(…))`,
  )
}

export const keyDataOf = (ctx: AnyContext | Context, call?: string): KeyData => activationOf(ctx, call).data

export class KeyData {
  readonly cell: Cell
  readonly core: StoringThread
  readonly thread: PersistentThread
  /** The behavior inside `persistent(…)`. */
  readonly behavior: BehaviorValue
  readonly group: string
  readonly key: string
  /** The hooks for values whose refs send in this actor's name. */
  readonly refs: RefHooks
  /** The reads in flight. A workflow's limiter makes them between its turns, and stores what follows. */
  openReads = 0
  /** The calls of `keepAwake` that are still in force. */
  holds = 0
  readonly #activation: Activation
  readonly #transactions: Transactions

  constructor(activation: Activation) {
    this.cell = activation.cell
    this.core = activation.core
    this.thread = activation.thread
    this.behavior = activation.behavior
    this.group = activation.group
    this.key = activation.key
    this.refs = activation.refs
    this.#activation = activation
    this.#transactions = activation.transactions
  }

  get id(): ActorId {
    return this.cell.extra!.as!.id
  }
  get isEnded(): boolean {
    return this.#activation.ownership.phase === 'ended'
  }
  /** Grows with each claim of the key. It is 0 while the key is not stored. */
  get epoch(): number {
    return this.#activation.ownership.epoch
  }
  /** Aborted when the activation has ended. */
  get signal(): AbortSignal {
    return this.#activation.lifecycle.signal
  }
  /** True if another process keeps the key, so that nothing can be stored under it. */
  get isVisiting(): boolean {
    return this.#activation.visit !== undefined
  }
  /** True if another process may have used the key since its last turn here. Only a turn may change it then. */
  get isShared(): boolean {
    const { mode, term } = this.thread.sharing
    return mode !== 'alone' || term !== this.#activation.ownership.term
  }
  /** True if so much waits for the store that further work should await `stored`. */
  get isBacklogged(): boolean {
    return this.#activation.commits.isFull
  }
  get inbox(): Pick<Inbox, 'isBehind' | 'isOvertaken' | 'takeTells'> {
    return this.#activation.inbox
  }
  /** The turn of the open transaction, the stored message that it handles, and the rows that it has read. */
  get handling(): Pick<Transaction, 'turn' | 'delivery' | 'readRows'> | undefined {
    return this.#transactions.open
  }
  /** The actor's state. Taking a transaction back replaces the object. */
  get state(): unknown {
    return this.cell.state
  }
  set state(state: unknown) {
    this.cell.state = state
  }
  /** The wall-clock time in whole ms, as the store needs it. */
  now(): number {
    return Math.floor(this.core.platform.wall())
  }
  log(level: 'info' | 'warn' | 'error', text: string, data?: unknown): void {
    this.core.log(this.cell, level, text, data)
  }

  /** Throws NotStorable, whose message calls the value `root`. */
  encode(value: unknown, root?: string): JsonText {
    return encode(value, this.refs, root)
  }
  /** The refs in the result send in this actor's name. */
  decode(text: JsonText): unknown {
    return decode(text, this.refs)
  }
  /** The refs in the result belong to no actor. */
  decodeDetached(text: JsonText): unknown {
    return decode(text, this.thread.detachedRefs)
  }
  /** Returns the handle of a persistent group, or the ref of one of its keys. It belongs to no actor. */
  refTo(group: string): KeyedRefs
  refTo(group: string, key: string): RoutedRef
  refTo(group: string, key?: string): KeyedRefs | RoutedRef {
    const handle = this.thread.refs.group(group)
    return key === undefined ? handle : handle.at(key)
  }

  /** Returns the changes of the open transaction. Throws InvalidCall outside one, and in a readonly handler. */
  changesFor(call: string, ctx?: AnyContext): Changes {
    const { open } = this.#transactions
    // Reading `turn` throws if the context has ended.
    const isReading = (ctx as Context | undefined)?.turn?.method.readonly === true
    const isForeign = ctx !== undefined && this.#transactions.foreign !== undefined
    if (open !== undefined && !open.isImplicit && !isReading && !isForeign) return open.changes
    const why = isReading
      ? 'a readonly handler changes nothing'
      : 'its turn has ended; await all work inside the handler'
    throw new InvalidCall(`${this.id}: ${call}: ${why}`, { actor: this.id })
  }
  /** Throws InvalidCall if the open transaction forgets the key, as what it writes from now on would be dropped. */
  refuseIfForgetting(call: string): void {
    if (this.#transactions.open?.forgets !== true) return
    const why = 'forget deletes all that this turn writes; to begin again, tell the actor itself'
    throw new InvalidCall(`${this.id}: ${call}: ${why}`, { actor: this.id })
  }
  /** Runs synchronous work as a transaction, or as part of the open one. An error takes its own transaction back. */
  transact<T>(work: () => T): T {
    const transactions = this.#transactions
    if (this.isEnded) throw new NotStored(this.id, 'the actor has ended here')
    transactions.endImplicit()
    if (transactions.open !== undefined) return work()
    const transaction = transactions.begin(undefined)
    try {
      const result = work()
      transactions.commit(transaction)
      return result
    } catch (error) {
      transactions.abort(transaction, error)
      throw error
    }
  }
  /** Runs the effect after the commit of the open transaction, or with an error if there will be none. */
  afterCommit(then: Effect): void {
    this.#transactions.hold(then)
  }
  /** Resolves once all ended transactions are stored. Rejects with NotStored. */
  stored(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#activation.commits.after(error => (error === undefined ? resolve() : reject(error)))
    return this.awaitStore(this.core.noted(promise, 'the store'))
  }
  /** Returns the promise. Until it settles, the time of a `started` or `stopping` hook does not count. */
  awaitStore<T>(wait: Promise<T>): Promise<T> {
    if (this.#activation.ownership.phase !== 'ready') void pauseHookLimit(this.cell, wait)
    return wait
  }

  setRow(name: string, value: JsonText | null): void {
    this.changesFor('setRow').setRow(checkName('the name of a row', name), value)
  }
  /** Sets a reminder whose key is woken from `wake` on, and which is handled from `due` on. Null ends it. */
  setReminder(
    name: string,
    reminder: { method: string; args?: readonly unknown[]; due: number; wake?: number } | null,
  ): void {
    const changes = this.changesFor('setReminder')
    checkName('the name of a reminder', name)
    if (reminder === null) return changes.changeMessage({ kind: 'delete', name })
    const { method, args = [], due, wake = due } = reminder
    const body = this.encode({ method, args } satisfies CallBody, 'the reminder')
    changes.changeMessage({ kind: 'remind', name, body, due: Math.ceil(due), wake: Math.ceil(wake) })
  }
  /** Stores a tell to a key of a persistent group. */
  tell(group: string, key: string, method: string, args: readonly unknown[]): void {
    this.changesFor('tell')
    checkName('the name of a persistent group', group, MAX_GROUP_BYTES)
    this.addTell(group, key, this.encode(bodyOf(method, args), `the tell to ${group}: the call`))
  }
  /** Adds an encoded tell to the open transaction, or to an implicit one. */
  addTell(group: string, key: string, body: JsonText): void {
    checkName('the key of a persistent actor', key)
    this.#transactions.current().changes.addTell({ group, key, body })
  }
  /** Makes the open transaction delete the key, whatever else it changes. */
  forget(ctx?: AnyContext): void {
    this.changesFor('forget', ctx)
    this.#transactions.open!.forgets = true
  }

  async readRow(name: string): Promise<JsonText | null> {
    const changed = this.#transactions.open?.changes.rows?.get(name)
    if (changed !== undefined) return changed
    await this.stored()
    return await this.awaitStore(this.thread.read({ kind: 'row', group: this.group, key: this.key, name }, this.id))
  }
  /** `limit` may be Infinity. Waits while the store is down. */
  async readRows(query: RowRangeQuery): Promise<Row[]> {
    const overlay = changesWithin(this.#transactions.open?.changes.rows, query)
    await this.stored()
    this.openReads++
    const { store } = this.thread
    const isWanted = (): boolean => !this.isEnded
    const readPage: typeof store.rows = page => this.awaitStore(store.retrying(() => store.rows(page), isWanted))
    return await readRows(readPage, { ...query, group: this.group, key: this.key }, overlay).finally(
      () => this.openReads--,
    )
  }

  /** Lets the key's next operations pass bulk work at a busy store, as an ask's do, and keeps that work's batches short. */
  hurry(): void {
    this.#activation.admission.askedUntil = this.core.platform.now() + this.core.limits.askDeadline
    this.thread.gate.noteHurry()
  }
  /** Prevents passivation until the returned function is called. The actor may still move or stop. */
  keepAwake(): () => void {
    let isHeld = true
    this.holds++
    return () => {
      if (isHeld) this.holds--
      isHeld = false
    }
  }
  /** Asks the host to passivate the actor once all is stored, if it is idle then. */
  passivate(): void {
    this.afterCommit(error => {
      if (error !== undefined || !this.#activation.isReady || this.core.phase.isStopping) return
      this.refTo(this.group, this.key)
        .askUnknown(FLUSH, [PASSIVATE_IF_IDLE])
        .catch(() => {}) // The host's own idle time then applies.
    })
  }
  /** Gives this process no head start on others for the reminders that the key sets from now on. */
  leaveRemindersToSweeps(): void {
    this.#activation.inbox.setsTimers = false
  }
  /** Lets moves and a close wait for the steps of a workflow's run. */
  setSteps(steps: RunningSteps): void {
    this.#activation.steps = steps
  }
  /** Gives up all that is not stored. The next activation reads the key again. */
  lose(why: string): void {
    this.#activation.lose(why)
  }
}
