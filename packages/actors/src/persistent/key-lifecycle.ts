// Claims, starts, reloads and ends the key of one activation. It reports each event to ownership.ts, which decides, and
// performs the action that comes back.
//
// Invariants:
// - No data passes from one activation to the next, except the mailbox and inherited-work.ts. The next one reads the store.
// - An activation that has lost its key stores and sends nothing more.
import { Address } from '../core/actors/address.ts'
import type { Started, Stopping } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { SpawnFailed, TroupeError } from '../core/errors.ts'
import { beginStopping } from '../core/supervision/stop.ts'
import { reincarnate } from '../core/supervision/lifecycle.ts'
import { cancelTimersReplacedByStartedHook } from '../core/supervision/renewed-work.ts'
import { markSelfInitiatedStop } from '../core/supervision/returned-messages.ts'
import { watchForDuplicateGoroutines } from '../core/supervision/started-goroutines.ts'
import * as turns from '../core/turns/turns.ts'
import type { WakeQueue } from '../hosting/overload/wake-queue.ts'
import type { Claimed } from '../store/contract.ts'
import type { Failed } from '../store/group-commit.ts'
import { checkName } from '../store/names.ts'
import type { Activation } from './activation.ts'
import { NotStored } from './errors.ts'
import { type Conditions, LOSSES, type Ownership, type Verdict } from './ownership.ts'
import { probationOf } from './probation.ts'
import { StartReminders } from './reminders/start-reminders.ts'
import { runHook } from './turn.ts'
import { Visit } from './visit.ts'

/** The pause between two checks whether this node has its lease again, so that a key may be claimed. */
const LEASE_POLL_MS = 50
/** The reason of an ended activation's signal. The default one would capture a stack each time. */
const ENDED = 'the activation has ended'

export class KeyLifecycle {
  readonly #activation: Activation
  readonly #ownership: Ownership
  readonly #why: Started
  readonly #wakes: WakeQueue
  readonly #stopWatchingStore: () => void
  /** Settles when the claim in flight has its answer. */
  #answer: PromiseWithResolvers<void> | undefined = undefined
  #abort: AbortController | undefined = undefined

  /** Starts to claim the key. */
  constructor(activation: Activation, why: Started) {
    const { store } = activation.thread
    this.#activation = activation
    this.#ownership = activation.ownership
    this.#why = why
    this.#wakes = activation.thread.memory.queueOf(activation.group)
    this.#wakes.awake++
    this.#wakes.onLoading(this)
    this.#stopWatchingStore = store.onRewound(() => activation.lose('the store has lost confirmed commits'))
    activation.inbox.expect()
    store
      .ready()
      .then(() => {
        checkName('the key of a persistent actor', activation.key)
        this.#claim()
      })
      .catch((error: unknown) => this.#failStart(error))
  }

  /** Aborted when the activation has ended. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController()
    if (this.#ownership.phase === 'ended') this.#abort.abort(ENDED)
    return this.#abort.signal
  }
  get #conditions(): Conditions {
    const { core, commits } = this.#activation
    return {
      isLeased: core.platform.leased?.() ?? true,
      quorumOverrides: core.platform.quorumOverrides?.(),
      areTurnsStored: commits.areTurnsStored,
    }
  }

  // ── claim ─────────────────────────────────────────────────────────────────────────────────────────────────────

  #claim(): void {
    const activation = this.#activation
    const { core, thread } = activation
    const action = this.#ownership.leaseChecked(core.platform.leased?.() ?? true)
    if (action === 'pollLease') core.later(LEASE_POLL_MS, () => this.#claim())
    if (action !== 'lock' || !thread.sharing.permits(activation, true)) return this.#wakes.onLoaded(this)
    this.#wakes.onLoading(this)
    this.#ownership.locked(thread.sharing.term)
    if (!this.#tryPutOffClaim()) activation.admission.admitOperation(() => this.#submitClaim())
  }
  #submitClaim(): void {
    const activation = this.#activation
    const { thread, group, key, inbox, admission, cell } = activation
    thread.store.submit(
      activation,
      () => {
        if (this.#ownership.phase !== 'claiming' || !inbox.sending()) return undefined
        this.#answer = Promise.withResolvers()
        admission.covered = cell.mailbox?.count ?? 0
        return { kind: 'claim', group, key } as const
      },
      answer => this.#claimed(answer),
    )
  }
  #tryPutOffClaim(): boolean {
    if (!this.#activation.thread.gate.isActive || !this.#waitsAtGate()) return false
    this.#ownership.putOff()
    this.#wakes.onLoaded(this)
    return true
  }
  /** Only a key that an ask has woken waits. Any other may have stored messages, or work to resume. */
  #waitsAtGate(): boolean {
    const { cell, inbox, thread } = this.#activation
    const isWoken = inbox.overtakes < Infinity || !cell.extra!.empty
    if (this.#why !== 'spawned' || this.#ownership.hasStarted || isWoken) return false
    return thread.gate.isActive && !this.#activation.admission.gated.tryPass()
  }
  resumeClaim(): void {
    if (!this.#waitsAtGate()) this.#claim()
  }
  #retry(): void {
    this.#activation.inbox.expect()
    this.#claim()
  }
  #claimed(answer: Claimed | Failed): void {
    const { cell, inbox } = this.#activation
    this.#wakes.onLoaded(this)
    this.#answer!.resolve()
    this.#answer = undefined
    if (cell.status !== 'running') return
    if (answer.kind === 'failed') return this.#claimFailed(answer)
    const action = this.#ownership.claimed(answer.epoch, this.#conditions)
    if (action === 'retry') this.#retry()
    else if (action === 'load') this.#loadAfterProbation(answer)
    else if (action === 'reload') this.#loadAgain(answer).catch(() => this.#restart())
    else if (this.#mayServe(action)) inbox.receive(answer.inbox)
  }
  #claimFailed({ why, reason }: Failed): void {
    const conditions = this.#conditions
    if (why !== 'expelled' || conditions.isLeased) return this.#failStart(new NotStored(this.#activation.id, reason))
    // Without a lease the claim would not have counted, so its refusal is no fault of the key.
    if (this.#ownership.claimed(0, conditions) === 'retry') this.#retry()
  }
  /** Gives the key up if the verdict is a loss. */
  #mayServe(verdict: Verdict | undefined): boolean {
    if (verdict !== 'serve' && verdict !== undefined) this.#activation.lose(LOSSES[verdict])
    return verdict === 'serve'
  }
  /** Checks whether another owner has stored the key meanwhile. Returns false, as no turn may start until then. */
  recheck(): false {
    if (this.#activation.inbox.isIdle && this.#ownership.recheck() === 'retry') this.#retry()
    return false
  }

  // ── start ─────────────────────────────────────────────────────────────────────────────────────────────────────

  #loadAfterProbation(answer: Claimed): void {
    const activation = this.#activation
    const { inbox, behavior, hooks } = activation
    inbox.answered()
    activation.probation = probationOf(activation, answer, behavior.started !== undefined && hooks.suspectsStart)
    if (activation.probation === undefined) return this.#load(answer)
    activation.probation.beforeStart(answer.inbox.messages).then(
      messages =>
        this.#ownership.phase === 'loading' && this.#load({ ...answer, inbox: { ...answer.inbox, messages } }),
      (error: unknown) => this.#failStart(error),
    )
  }
  #load(answer: Claimed): void {
    try {
      const loading = this.#activation.storedState.load(answer)
      if (!(loading instanceof Promise)) return this.#loaded(answer)
      loading.then(() => this.#loaded(answer)).catch((error: unknown) => this.#failStart(error))
    } catch (error) {
      this.#failStart(error)
    }
  }
  #loaded(answer: Claimed): void {
    const activation = this.#activation
    const { cell, behavior, hooks } = activation
    if (cell.status !== 'running' || this.#ownership.loaded(this.#conditions) !== 'start') return
    activation.loadReceipts(answer)
    if (answer.state !== null && behavior.started !== undefined && hooks.comparesReminders)
      activation.startReminders = new StartReminders(activation, answer.inbox.messages)
    this.#start(() => {
      activation.probation?.survived()
      activation.storedState.reportUnexplained(cell)
      // A hook that forgets a new key has nothing to renew, and would do so for ever.
      if (answer.state === null) activation.isForgotten = false
      this.#serve(answer)
    })
  }
  /** Runs the user's `started` hook as the first transaction, which also stores a migrated state. */
  #start(serve: () => void): void {
    const { cell, behavior, storedState, data, startReminders } = this.#activation
    const started = (): void => {
      // If this actor has restarted after a turn's timeout, timers that `started` sets replace the inherited ones.
      cancelTimersReplacedByStartedHook(cell, this.#why, this.#activation.hasInheritedWork)
      if (this.#mayServe(this.#ownership.started(this.#conditions))) serve()
    }
    if (behavior.started === undefined) {
      if (storedState.isMigrated) data.transact(() => {})
      return started()
    }
    watchForDuplicateGoroutines(cell)
    turns.hook(
      cell,
      'started',
      // Through the loaded behavior, which a simulation has instrumented. It calls `runStarted`.
      ctx => cell.loaded!.behavior.started!(ctx, this.#why),
      error => {
        if (error !== undefined) return this.#failStart(error)
        if (startReminders === undefined) started()
        else startReminders.whenCompared(started)
      },
    )
  }
  runStarted(ctx: Context): unknown {
    return runHook(this.#activation, () => this.#activation.behavior.started!(ctx, this.#why))
  }
  /** Lets turns start, with the stored messages of the claim ahead of the mailbox. */
  #serve(answer: Claimed): void {
    const { inbox } = this.#activation
    if (answer.inbox.messages.length > 0) inbox.overtakes = 0
    inbox.receive(answer.inbox)
  }
  /** Stops an actor that cannot start, and fails the asks that wait for it. The next message tries again. */
  #failStart(cause: unknown): void {
    const { cell, core, id, key } = this.#activation
    if (this.#ownership.stop() !== 'stop') return
    const isOwn = !this.#ownership.hasStarted && cause instanceof TroupeError
    const error = isOwn
      ? cause
      : core.failures.make(SpawnFailed, `${id} could not start`, cause, cell.address, 'started', 'no')
    if (!core.phase.isStoppingAll)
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

  // ── beside other processes (key-lock.ts) ──────────────────────────────────────────────────────────────────────

  /** Tries again what `Sharing` has not permitted. */
  resume(): void {
    if (this.#ownership.isUnclaimed) this.#claim()
    else this.#activation.proceed()
  }
  /** Claims a key back from another process. The actor keeps its timers, children and deferred replies. */
  reload(): void {
    const action = this.#ownership.reload()
    if (action === 'restart') this.#restart()
    if (action !== 'retry') return
    this.#activation.inbox.dropPage()
    this.#retry()
  }
  async #loadAgain(answer: Claimed): Promise<void> {
    const activation = this.#activation
    const hasChanged = !activation.storedState.equals(answer.state)
    await activation.storedState.load(answer)
    if (!this.#mayServe(this.#ownership.loaded(this.#conditions) as Verdict | undefined)) return
    if (hasChanged) activation.isForgotten = answer.state === null
    activation.loadReceipts(answer)
    activation.cell.extra!.feed?.onChangedElsewhere(hasChanged)
    this.#serve(answer)
  }
  #restart(): void {
    this.end()
    this.#reincarnateSoon(LOSSES.usedElsewhere)
  }
  /** Starts on the stored state without a claim, if the key can be visited. The lock's next poll tries again. */
  async startVisit(): Promise<void> {
    const activation = this.#activation
    const { cell, thread, group, key } = activation
    const rules = activation.hooks.visits!
    const stored = await thread.store.peek({ group, key }).catch(() => null)
    if (!this.#ownership.isUnclaimed || cell.status !== 'running' || stored === null || !rules.allows(stored.status))
      return
    if (this.#ownership.visit() === 'restart') return this.#restart()
    activation.visit = new Visit(activation, rules)
    activation.storedState.show(stored)
    activation.inbox.close()
    this.#start(() => activation.proceed())
  }

  // ── end ───────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Before a turn: restarts an actor whose key may have had another owner, as only a write would notice, and one whose
   * key is forgotten, so that its `started` hook runs again. Returns true if it does.
   */
  renewIfOutdated(): boolean {
    const activation = this.#activation
    if (this.#ownership.quorumOverrides !== activation.core.platform.quorumOverrides?.()) {
      activation.lose(LOSSES.overridden)
      return true
    }
    if (!activation.isForgotten || activation.behavior.started === undefined) return false
    this.#ownership.stop()
    this.#reincarnateSoon('the key is forgotten')
    return true
  }
  /** Runs the hooks of a stop, a move or a restart, and waits for the last commit. */
  async stop(ctx: Context, why: Stopping): Promise<void> {
    const activation = this.#activation
    const { cell, core, behavior, hooks, data, transactions, commits } = activation
    const { stopping } = behavior
    const { hasStarted } = this.#ownership
    const reason = why === 'faulted' && activation.isForgotten ? 'stopped' : why
    activation.inbox.close()
    activation.takeBackEndedTurn()
    // Unless the actor moves, it stops, and the key gets a new one.
    if (activation.hasRunawayTurn && why !== 'moved') markSelfInitiatedStop(cell).isImmediate = true
    activation.lateChanges?.check()
    this.#ownership.stop()
    try {
      if (hasStarted && !activation.isEnded) await hooks.beforeStop?.(data, reason)
      if (hasStarted && stopping !== undefined && !ctx.isEnded) await runHook(activation, () => stopping(ctx, reason))
    } finally {
      // A claim that arrives late would fence the next owner.
      if (!core.phase.isStopping) await (this.#answer && data.awaitStore(core.noted(this.#answer.promise, 'the store')))
      for (transactions.endImplicit(); commits.isBusy; transactions.endImplicit()) await data.stored().catch(() => {})
      this.end()
    }
  }
  /** Ends an activation whose memory is out of date. The next one claims the key again. */
  onLost(why: string): void {
    const { core, data, isEnded, thread } = this.#activation
    if (isEnded) return
    const isStaleStop = this.#ownership.phase === 'stopping' && data.isShared
    this.end()
    if (isStaleStop) thread.sharing.warnOfStaleStop(this.#activation, why)
    else if (!core.phase.isStoppingAll) data.log('warn', `it reads its state again: ${why}`)
    this.#reincarnateSoon(why)
  }
  end(): void {
    if (this.#ownership.end() !== 'release') return
    this.#activation.inbox.close()
    this.#stopWatchingStore()
    this.#activation.thread.memory.awake.remove(this.#activation)
    this.#wakes.awake--
    this.#wakes.onLoaded(this)
    this.#abort?.abort(ENDED)
  }
  #reincarnateSoon(why: string): void {
    const { cell, core, id } = this.#activation
    core.later(0, () => {
      if (cell.extra!.transactions !== this.#activation) return
      const { awaitingCall, visit } = this.#activation
      // A visit may have passed its call to the process that keeps the key.
      if (cell.status === 'running')
        awaitingCall?.failAsker(new NotStored(id, why, visit === undefined ? 'no' : 'unknown'))
      reincarnate(cell, new NotStored(id, why))
    })
  }
}
