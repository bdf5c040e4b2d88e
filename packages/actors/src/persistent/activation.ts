// An activation is one incarnation of a persistent actor on one thread. It claims the key, connects the parts that
// store its turns, and ends when the actor stops, moves, or loses the key.
//
//   claiming ─▶ starting (the user's hook) ─▶ ready ─▶ stopping (the user's hook, the last commit) ─▶ ended
//
// Invariants:
// - No data passes from one activation to the next, except the mailbox. The next one reads the store.
// - A claim counts only if this node still has its lease after it. Any later owner's claim is then later, too.
// - An activation that has lost its key stores and sends nothing more.
import { Address } from '../core/actors/address.ts'
import type { RoutedRef } from '../core/actors/keyed-ref.ts'
import { isRetriedMethod } from '../core/behaviors/built-in.ts'
import type { BehaviorValue, Handler, Started, Stopping } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { type ActorId, SpawnFailed, TroupeError } from '../core/errors.ts'
import { beginStopping, reincarnate } from '../core/supervision/lifecycle.ts'
import type { Cell } from '../core/turns/cell.ts'
import type { Mailbox } from '../core/turns/mailbox.ts'
import type { ActorTransactions, RunningSteps } from '../core/turns/transactions.ts'
import * as turns from '../core/turns/turns.ts'
import { type Claimed, type JsonText, VOID_EPOCH } from '../store/contract.ts'
import type { Failed } from '../store/group-commit.ts'
import { checkName } from '../store/names.ts'
import { encode, type RefHooks } from '../store/values.ts'
import { Admission } from './admission.ts'
import type { Changes, Effect } from './changes.ts'
import { type CommitOwner, CommitQueue } from './commit-queue.ts'
import { refuseEarlyReply } from './early-reply.ts'
import { NotStored } from './errors.ts'
import { Inbox } from './messages/inbox.ts'
import { indexerOf, type IndexHook } from './indexes/indexer.ts'
import { follow, lateOrigin, rollbackSignal } from './late-work.ts'
import { bodyOf, type EventBody } from './messages/message-body.ts'
import { type Probation, probationOf } from './probation.ts'
import { Receipts } from './idempotency/receipts.ts'
import { KeyData } from './key-data.ts'
import { StartReminders } from './reminders/start-reminders.ts'
import { type Describe, StoredState } from './state/stored-state.ts'
import { PersistentThread, type StoringThread } from './thread.ts'
import { type Transaction, TransactionOutbox, Transactions } from './transaction.ts'
import { runHook } from './turn.ts'
import { Visit, type VisitRules } from './visit.ts'
import { upcomingReceipts } from './idempotency/waiting-calls.ts'

/** What a behavior of Troupe's own, such as a workflow, may add to `persistent`. */
export interface PersistenceHooks<State = never> {
  /** Returns the columns that are stored beside each state. The version is that of the behavior by default. */
  readonly describe?: (state: State) => ReturnType<Describe>
  readonly index?: IndexHook<State>
  /** Lets another process serve calls while this one keeps the key awake. */
  readonly visits?: VisitRules
  /** Runs before `stopping`, outside any transaction. It is not called if the key is lost. */
  readonly beforeStop?: (keyData: KeyData, why: Stopping) => Promise<void> | void
}

/** The pause between two checks whether this node has its lease again, so that a key may be claimed. */
const LEASE_POLL_MS = 50
/** The reason of an ended activation's signal. The default one would capture a stack each time. */
const ENDED = 'the activation has ended'

export class Activation implements ActorTransactions, CommitOwner {
  readonly cell: Cell
  readonly core: StoringThread
  readonly thread: PersistentThread
  /** The behavior inside `persistent(…)`. */
  readonly behavior: BehaviorValue
  readonly group: string
  readonly key: string
  /** The hooks for values whose refs send in this actor's name. */
  readonly refs: RefHooks
  readonly data: KeyData
  readonly storedState: StoredState
  readonly commits: CommitQueue
  readonly transactions = new Transactions(this)
  readonly inbox = new Inbox(this)
  readonly admission = new Admission(this)
  readonly outbox: TransactionOutbox
  /** Set by the first claim. */
  receipts!: Receipts
  /** Set if the user's `started` hook may meet stored reminders. */
  startReminders: StartReminders | undefined = undefined
  /** Set if the key may have been at work in a crash. */
  probation: Probation | undefined = undefined
  /** Set by a workflow. */
  steps: RunningSteps | undefined = undefined
  /** True if the latest transaction that has changed the state has forgotten the key. */
  isForgotten = false
  /** True if a turn was cut off while its handler may still run. Nothing that this actor sends can be trusted then. */
  hasRunawayTurn = false
  /** The thread's term (sharing.ts) in which the state was last known to be the stored one. */
  term = -1
  /** Set if another process keeps the key, so that this activation has not claimed it. */
  visit: Visit | undefined = undefined
  readonly #hooks: PersistenceHooks | undefined
  readonly #why: Started
  readonly #stopWatchingStore: () => void
  #phase: 'claiming' | 'starting' | 'ready' | 'stopping' | 'ended' = 'claiming'
  /** True once the user's `started` hook has been called, so that `stopping` is owed. */
  #hasStarted = false
  /** Settles when the claim in flight has its answer. */
  #claim: PromiseWithResolvers<void> | undefined = undefined
  /** True while a claim waits for other processes. */
  #awaitsLock = false
  #isReloading = false
  /** The platform's `quorumOverrides` when the key was claimed. */
  #quorumOverrides: number | undefined = undefined
  #abort: AbortController | undefined = undefined

  /** Starts to claim the key of the cell. */
  constructor(cell: Cell, behavior: BehaviorValue, hooks: PersistenceHooks | undefined, why: Started) {
    const extra = cell.extra!
    const previous = extra.transactions as Activation | undefined
    this.cell = cell
    this.core = cell.core as StoringThread
    this.thread = PersistentThread.of(this.core)
    this.behavior = behavior
    this.group = extra.as!.group.name
    this.key = extra.as!.key
    this.refs = this.thread.refs.hooks(cell)
    this.data = new KeyData(this)
    this.storedState = new StoredState(this.data, cell.init, hooks?.describe, indexerOf(behavior, hooks?.index))
    this.commits = new CommitQueue(this, this.thread.store)
    this.commits.singleTurnCommits = previous?.commits.singleTurnCommits ?? 0
    this.outbox = new TransactionOutbox(this)
    this.#hooks = hooks
    this.#why = previous?.isForgotten === true ? 'spawned' : why
    if (previous !== undefined) previous.#end()
    extra.transactions = this
    this.thread.register(extra.as!, false)
    this.#stopWatchingStore = this.thread.store.onRewound(() => this.lose('the store has lost confirmed commits'))
    this.inbox.expect()
    this.thread.store
      .ready()
      .then(() => {
        checkName('the key of a persistent actor', this.key)
        this.#sendClaim()
      })
      .catch((error: unknown) => this.#failStart(error))
  }

  get id(): ActorId {
    return this.cell.extra!.as!.id
  }
  get epoch(): number {
    return this.commits.epoch
  }
  get isStarting(): boolean {
    return this.#phase === 'starting'
  }
  get isReady(): boolean {
    return this.#phase === 'ready'
  }
  get isEnded(): boolean {
    return this.#phase === 'ended'
  }
  /** True if the other nodes cannot have declared this one down. */
  get isLeased(): boolean {
    return this.core.platform.leased?.() ?? true
  }
  /** Aborted when the activation has ended. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.isEnded) this.#abort.abort(ENDED)
    return this.#abort.signal
  }
  handlerNamed(name: string | undefined): Handler | undefined {
    const { handlers } = this.behavior
    return name !== undefined && Object.hasOwn(handlers, name) ? handlers[name] : undefined
  }

  // ── start ─────────────────────────────────────────────────────────────────────────────────────────────────────

  #sendClaim(): void {
    if (this.#phase !== 'claiming') return
    if (!this.isLeased) return void this.core.later(LEASE_POLL_MS, () => this.#sendClaim())
    const { group, key } = this
    const { sharing } = this.thread
    this.#awaitsLock = true
    if (!sharing.permits(this, true)) return
    this.#awaitsLock = false
    this.term = sharing.term
    this.thread.store.submit(
      this,
      () => {
        if (this.#phase !== 'claiming' || !this.inbox.sending()) return undefined
        this.#claim = Promise.withResolvers()
        this.admission.covered = this.cell.mailbox?.count ?? 0
        return { kind: 'claim', group, key } as const
      },
      answer => this.#claimed(answer),
    )
  }
  #repeatClaim(): void {
    this.#phase = 'claiming'
    this.inbox.expect()
    this.#sendClaim()
  }
  #claimed(answer: Claimed | Failed): void {
    this.#claim!.resolve()
    this.#claim = undefined
    if (this.#phase !== 'claiming' || this.cell.status !== 'running') return
    if (answer.kind === 'failed') return this.#failStart(new NotStored(this.id, answer.reason))
    if (!this.isLeased) return this.#repeatClaim()
    if (this.#isReloading) return void this.#reloaded(answer).catch(() => this.#restart())
    if (this.#hasStarted) return this.#claimedAgain(answer)
    this.inbox.answered()
    this.commits.epoch = answer.epoch
    this.#quorumOverrides = this.core.platform.quorumOverrides?.()
    this.probation = probationOf(this, answer, this.behavior.started !== undefined && this.#hooks === undefined)
    if (this.probation === undefined) return this.#load(answer)
    this.probation
      .beforeStart(answer.inbox.messages)
      .then(messages => this.#phase === 'claiming' && this.#load({ ...answer, inbox: { ...answer.inbox, messages } }))
      .catch((error: unknown) => this.#failStart(error))
  }
  #load(answer: Claimed): void {
    let loading: Promise<void> | void
    try {
      loading = this.storedState.load(answer)
    } catch (error) {
      return this.#failStart(error)
    }
    if (!(loading instanceof Promise)) return this.#loaded(answer)
    loading.then(() => this.#loaded(answer)).catch((error: unknown) => this.#failStart(error))
  }
  #loaded(answer: Claimed): void {
    if (this.#phase !== 'claiming' || this.cell.status !== 'running') return
    this.#loadReceipts(answer)
    if (answer.state !== null && this.behavior.started !== undefined && this.#hooks === undefined)
      this.startReminders = new StartReminders(this, answer.inbox.messages)
    this.#phase = 'starting'
    this.#start(() => {
      this.#phase = 'ready'
      this.probation?.survived()
      this.storedState.reportUnexplained(this.cell)
      // A hook that forgets a new key has nothing to renew, and would do so for ever.
      if (answer.state === null) this.isForgotten = false
      if (answer.inbox.messages.length > 0) this.inbox.overtakes = 0
      this.inbox.receive(answer.inbox)
    })
  }
  #loadReceipts(answer: Claimed): void {
    this.receipts = new Receipts(
      {
        read: (...args) => this.#readReceipt(...args),
        upcoming: () => upcomingReceipts(this),
        now: () => this.data.now(),
      },
      answer,
    )
  }
  /** Runs the user's `started` hook as the first transaction, which also stores a migrated state. */
  #start(then: () => void): void {
    const { cell } = this
    const { started } = this.behavior
    this.#hasStarted = true
    if (started === undefined) {
      if (this.storedState.isMigrated) this.data.transact(() => {})
      return then()
    }
    turns.hook(
      cell,
      'started',
      // Through the loaded behavior, which a simulation has instrumented. It calls `runStarted`.
      ctx => cell.loaded!.behavior.started!(ctx, this.#why),
      error => {
        if (this.#phase !== 'starting') return
        if (error !== undefined) this.#failStart(error)
        else if (this.startReminders === undefined) then()
        else this.startReminders.whenCompared(() => this.isStarting && then())
      },
    )
  }
  runStarted(ctx: Context): unknown {
    return runHook(this, () => this.behavior.started!(ctx, this.#why))
  }
  /** Runs the user's code of a transaction. A behavior of Troupe's own is not followed: its work outlives its turns. */
  follow(transaction: Transaction, run: () => unknown): unknown {
    return this.#hooks === undefined ? follow(this.cell, transaction, run) : run()
  }
  /** Stops an actor that cannot start, and fails the asks that wait for it. The next message tries again. */
  #failStart(cause: unknown): void {
    const { cell, core, id, key } = this
    if (this.#phase !== 'claiming' && this.#phase !== 'starting') return
    const isOwn = !this.#hasStarted && cause instanceof TroupeError
    const error = isOwn
      ? cause
      : core.failures.make(SpawnFailed, `${id} could not start`, cause, cell.address, 'started', 'no')
    if (!core.closing)
      core.emit('fault', {
        actor: cell.address.id,
        key,
        method: 'started',
        error: core.failures.portable(error),
        decision: 'stop',
      })
    if (isOwn) {
      cell.mailbox?.some((_argument, from) => {
        if (from !== undefined && !(from instanceof Address)) from.fail(core.failures.toTroupeError(error))
        return false
      })
    }
    beginStopping(cell, 'faulted', error)
  }

  /** Checks whether another owner has stored the key meanwhile. Returns false, as no turn may start until then. */
  claimAgain(): false {
    if (this.inbox.isIdle) this.#repeatClaim()
    return false
  }
  #claimedAgain({ epoch, inbox }: Claimed): void {
    if (epoch !== 0) return this.lose('another owner has stored the key')
    this.#phase = 'ready'
    this.inbox.receive(inbox)
  }
  /** Restarts an actor whose key may have had another owner, as only a write would notice. Returns true if it does. */
  renewIfOverridden(): boolean {
    if (this.#quorumOverrides === this.core.platform.quorumOverrides?.()) return false
    this.lose('nodes were declared down while this one had no majority')
    return true
  }
  /** Restarts an actor whose key is forgotten, so that its `started` hook runs again. Returns true if it does. */
  renewIfForgotten(): boolean {
    if (!this.isForgotten || this.behavior.started === undefined) return false
    this.#phase = 'stopping'
    this.#reincarnateSoon(new NotStored(this.id, 'the key is forgotten'))
    return true
  }

  // ── beside other processes (key-lock.ts) ──────────────────────────────────────────────────────────────────────

  /** True while the key's claim is yet to be sent, so that it has no state that could be old. */
  get isUnclaimed(): boolean {
    return this.#phase === 'claiming' && this.#awaitsLock
  }
  get isKeptAwake(): boolean {
    return this.data.holds > 0
  }
  get takesVisits(): boolean {
    return this.#hooks?.visits !== undefined
  }
  /** Tries again what `Sharing` has not permitted. */
  resume(): void {
    if (this.isUnclaimed) this.#sendClaim()
    else this.proceed()
  }
  /** Claims a key back from another process. The actor keeps its timers, children and deferred replies. */
  reload(): void {
    // A behavior of Troupe's own has more in memory than its state.
    if (this.#hooks !== undefined) return this.#restart()
    this.#isReloading = true
    this.inbox.dropPage()
    this.#repeatClaim()
  }
  async #reloaded(answer: Claimed): Promise<void> {
    const hasChanged = !this.storedState.equals(answer.state)
    this.#isReloading = false
    await this.storedState.load(answer)
    if (this.#phase !== 'claiming') return
    // What `stopping` or a callback has made of the old state must not be stored under the new epoch.
    if (!this.commits.areTurnsStored) return this.lose('another process has used the key')
    this.commits.epoch = answer.epoch
    this.#phase = 'ready'
    if (hasChanged) this.isForgotten = answer.state === null
    this.#loadReceipts(answer)
    this.cell.extra!.feed?.onChangedElsewhere(hasChanged)
    if (answer.inbox.messages.length > 0) this.inbox.overtakes = 0
    this.inbox.receive(answer.inbox)
  }
  #restart(): void {
    this.#end()
    this.#reincarnateSoon(new NotStored(this.id, 'another process has used the key'))
  }
  /** Starts on the stored state without a claim, if the key can be visited. The lock's next poll tries again. */
  async startVisit(): Promise<void> {
    const rules = this.#hooks!.visits!
    const stored = await this.thread.store.peek({ group: this.group, key: this.key }).catch(() => null)
    if (!this.isUnclaimed || this.cell.status !== 'running' || stored === null || !rules.allows(stored.status)) return
    this.visit = new Visit(this, rules)
    this.commits.epoch = VOID_EPOCH
    this.storedState.show(stored)
    this.inbox.close()
    this.#phase = 'starting'
    this.#start(() => {
      this.#phase = 'ready'
      this.proceed()
    })
  }

  // ── end ───────────────────────────────────────────────────────────────────────────────────────────────────────

  /** Runs the hooks of a stop, a move or a restart, and waits for the last commit. */
  async stop(ctx: Context, why: Stopping): Promise<void> {
    const { stopping } = this.behavior
    const reason = why === 'faulted' && this.isForgotten ? 'stopped' : why
    this.inbox.close()
    this.#cutOffOpenTurn()
    if (!this.isEnded) this.#phase = 'stopping'
    try {
      if (this.#hasStarted && !this.isEnded) await this.#hooks?.beforeStop?.(this.data, reason)
      if (this.#hasStarted && stopping !== undefined && !ctx.isEnded) await runHook(this, () => stopping(ctx, reason))
    } finally {
      // A claim that arrives late would fence the next owner.
      if (!this.core.closeStages.isActive) await this.#claimAnswered()
      for (this.transactions.endImplicit(); this.commits.isBusy; this.transactions.endImplicit())
        await this.data.stored().catch(() => {})
      this.#end()
    }
  }
  #claimAnswered(): Promise<void> | undefined {
    return this.#claim && this.core.noted(this.#claim.promise, 'the store')
  }
  /**
   * Takes back a turn that the core has ended while its handler awaits. That handler may go on, and its tells would
   * look like those of later turns. So the actor stops instead of restarting, and the key gets a new one.
   */
  #cutOffOpenTurn(): void {
    const { transactions, cell } = this
    transactions.endImplicit()
    if (transactions.open?.turn?.ended !== true) return
    this.hasRunawayTurn = cell.extra!.stopping = cell.extra!.attention = true
    transactions.abort(transactions.open, new Error('its turn was cut off'))
  }
  #end(): void {
    if (this.isEnded) return
    this.#phase = 'ended'
    this.inbox.close()
    this.#stopWatchingStore()
    this.#abort?.abort(ENDED)
  }
  #reincarnateSoon(error: TroupeError): void {
    const { cell } = this
    this.core.later(0, () => cell.extra!.transactions === this && reincarnate(cell, error))
  }

  /** A stored message fails only if it is rejected alone, as later ones pass a message that has failed. */
  onRejected({ cause, turns: count }: Changes, why: string): void {
    if (cause === undefined) return
    if (count === 1 || this.commits.singleTurnCommits > 0) this.inbox.rejected(cause, why)
    else this.commits.singleTurnCommits = count
  }
  /** Ends an activation whose memory is out of date. The next one claims the key again. */
  onLost(why: string): void {
    if (this.isEnded) return
    this.#end()
    if (!this.core.closing) this.data.log('warn', `it reads its state again: ${why}`)
    this.#reincarnateSoon(new NotStored(this.id, why))
  }
  /** Like `onLost`, and also gives up the changes that are not stored. */
  lose(why: string): void {
    this.onLost(why)
    this.commits.fail(why)
  }

  // ── what the core and the commit queue call ───────────────────────────────────────────────────────────────────

  get hasWork(): boolean {
    return !this.isReady || !this.commits.isStored || this.inbox.hasWork || this.data.holds > 0
  }
  get isStored(): boolean {
    return this.commits.isStored
  }
  get isLateWork(): boolean {
    return lateOrigin(this.cell) !== undefined
  }
  rollbackSignal(): AbortSignal | undefined {
    return this.transactions.open && rollbackSignal(this.cell, this.transactions.open)
  }
  /** Returns true if what the running code sends must be dropped. Logs that once for each turn. */
  dropsLateWork(): boolean {
    const origin = lateOrigin(this.cell)
    if (origin === undefined) return false
    const text = 'a turn that was taken back has left work running, whose messages are dropped'
    if (!origin.isReported) this.data.log('warn', text)
    return (origin.isReported = true)
  }
  refuseEarlyReply(call: string, value: unknown): void {
    const turn = this.transactions.open?.turn
    if (turn?.fate === 'later') refuseEarlyReply(this.id, turn, call, value)
  }
  admits(queue: Mailbox): boolean {
    return this.admission.admits(queue)
  }
  proceed(): void {
    turns.proceed(this.cell)
  }
  whenStored(then: Effect): void {
    this.commits.after(then)
  }
  savepoint(): () => void {
    return this.transactions.savepoint()
  }
  bypass(send: () => void): void {
    this.outbox.isBypassed = true
    try {
      send()
    } finally {
      this.outbox.isBypassed = false
    }
  }
  storeTell({ group, key, id }: RoutedRef, method: string, args: readonly unknown[]): boolean {
    if (isRetriedMethod(method)) return false
    if (this.hasRunawayTurn || this.dropsLateWork()) return true
    if (!this.#hasStarted || (this.isEnded && this.transactions.open === undefined)) return false
    this.data.addTell(group.name, key, encode(bodyOf(method, args), this.refs, `the tell to ${id}: the call`))
    return true
  }
  emitting(event: string, data: unknown, isDurable: boolean): void {
    const body = isDurable ? this.data.encode({ event, data } satisfies EventBody, `${event}: the event`) : undefined
    const { changes } = this.transactions.current()
    if (body !== undefined) changes.addEvent(body)
  }
  /** Queues the changes of an ended transaction. */
  record(changes: Changes): void {
    if (this.isStarting && this.startReminders?.intercept(changes) === true) return
    this.inbox.changed(changes)
    if (changes.receipts) for (const receipt of changes.receipts) this.receipts.add(receipt)
    this.commits.add(changes)
  }
  onStored(changes: Changes): void {
    this.inbox.stored(changes)
    if (changes.tells !== undefined) this.thread.wake(changes.tells)
  }
  #readReceipt(name: string, isOwn: boolean, done: (value: JsonText | null) => void): void {
    const { group, key } = this
    const read = (): void => {
      if (this.isEnded) return
      this.thread.store.read({ kind: 'receipt', group, key, name }, answer => {
        if (answer.kind === 'failed') return this.lose(answer.reason)
        done(answer.value)
        this.proceed()
      })
    }
    if (isOwn) this.commits.after(read)
    else read()
  }
}
