// What a run's key keeps in memory while it has an actor: the run itself while it is loaded, and the callers that wait
// for its result. It decides when the run is loaded, and when it leaves memory.
//
// Invariant: a key has at most one loaded run. `goOn` marks it as busy in the transaction that gives it a reason to go on.
import { mayBeDeadlocked, searchDeadlock } from './waiting/deadlock.ts'
import { Handover } from './handover.ts'
import { type Notice, noticeRow } from './journal/journal.ts'
import { LimiterHost } from './limits/limiter-host.ts'
import { deployedAt } from './limits/limits.ts'
import { MAX_CRASHES, ReplayTrial } from './journal/replay-trial.ts'
import { Run, type RunListener } from './run.ts'
import { RunStore } from './run-store.ts'
import { forgetOverdue } from './steps/stragglers.ts'
import { ResultWaiters } from './waiting/results.ts'

/**
 * How long a run that waits stays in memory, in case something comes soon. A long journal adds to this, because it
 * takes longer to replay.
 */
const LINGER_MS = 1_000
const LINGER_MS_PER_ENTRY = 5
const MAX_LINGER_MS = 60_000
/** How long a run stays in memory after its limiter has announced a permit. */
const PRELOADED_MS = 4_000
/** How long steps may go on when their actor is stopped, as by `ref.stop()`. Calls to the key wait meanwhile. */
const STOP_GRACE_MS = 3_000

export class Resident extends RunStore implements RunListener {
  readonly handover: Handover = new Handover(this, () => this.#run)
  #run: Run | undefined
  #trial: ReplayTrial | undefined
  #limiter: LimiterHost | undefined
  #waiters: ResultWaiters | undefined
  #allowPassivation: (() => void) | undefined
  #cancelLinger: (() => void) | undefined
  /** Until when this run stays in memory for an announced permit. */
  #expectedUntil = 0
  #firstCommit: PromiseWithResolvers<void> | undefined

  /** What the key is instead of a run, if it has the name of a limit. */
  get limiter(): LimiterHost {
    return (this.#limiter ??= new LimiterHost(this))
  }

  get waiters(): ResultWaiters {
    return (this.#waiters ??= new ResultWaiters(this))
  }

  /** Goes on with a run that was busy, and watches for the end of the activation. */
  activate(): Promise<void> | void {
    this.keyData.signal.addEventListener('abort', () => this.#onActivationEnd())
    if (this.keyData.isVisiting) return this.waiters.pollDuringVisit()
    this.keyData.setSteps(this.handover)
    const { limiter, status, isBusy, endedAt } = this.state
    deployedAt(this)
    if (limiter !== undefined) return this.limiter.activate()
    const isUnderWay = status === 'queued' || status === 'running'
    if (isBusy) return this.keyData.core.platform.skipsStoredWork ? undefined : this.#recover()
    if (isUnderWay && this.versionMismatch !== undefined) return this.goOn()
    // today's `keep` counts. A new time also takes back the reminder that has woken the key
    if (endedAt !== undefined) this.expireAfterKeep()
    this.#linger()
    if (status === 'queued') return this.loadInput()
  }

  /** Makes a run ready for a permit that is about to come. It stores nothing. */
  preload(): void {
    this.#expectedUntil = this.keyData.core.platform.now() + PRELOADED_MS
    if (this.state.status === 'running' && this.#run === undefined) {
      this.#stayAwake()
      void (this.#run = new Run(this)).open()
    } else if (this.#run?.isIdle !== false) this.#linger()
  }

  checkForDeadlockSoon(): void {
    if (this.#run === undefined) this.#linger()
  }

  #recover(): void {
    const { state } = this
    if (state.startedAt! < this.keyData.core.suspects.lastCrashAt) state.crashes ??= 0
    if ((state.crashes ?? 0) < MAX_CRASHES) return this.goOn()
    // after `resume`, one more crash is enough
    state.crashes = MAX_CRASHES - 1
    this.markStuck(`its code has ended with its process ${MAX_CRASHES} times in a row`, true)
    this.#linger()
  }

  /** Loads the run, or wakes it. A run that has just been started has `fresh` input, and nothing to read. */
  goOn(fresh?: { readonly input: unknown }): void {
    const { state } = this
    delete state.isDeadlocked
    if (state.beganAt === undefined && this.versionMismatch !== undefined) {
      this.markStuck(this.versionMismatch, false)
      return this.#linger()
    }
    // a start that was taken back may have left its run
    if (fresh !== undefined) this.#run?.leave()
    this.setAlarm(state.dueAt ?? Infinity, true)
    state.beganAt ??= this.now()
    this.#stayAwake()
    if (this.#run !== undefined) return this.#run.wake()
    const run = (this.#run = new Run(this))
    if (fresh !== undefined) this.keyData.afterCommit(error => error !== undefined && run.leave())
    if (state.crashes === undefined) return void run.open(fresh)
    this.#trial = new ReplayTrial(this)
    void this.#trial.admitted.then(() => run.open(fresh))
  }

  /** Resolves when the loaded run has written its first steps, so that a handler can store them with its own turn. */
  firstCommit(): Promise<void> | undefined {
    return this.#run && (this.#firstCommit ??= Promise.withResolvers()).promise
  }

  /** Stores a notice. A run that is under way goes on, and any other finds the notice when it does. */
  addNotice(notice: Notice): void {
    const { keyData, state } = this
    const text = keyData.encode(notice, notice.kind)
    const number = ++state.notices
    keyData.setRow(noticeRow(number), text)
    // a stuck run gets a grant only while it tries an undo again
    if (state.status === 'running' || state.isDeadlocked || notice.kind === 'grant') this.goOn()
    this.#run?.notify(number, keyData.decodeDetached(text) as Notice)
  }

  /** Gives the outcome to the callers that wait for it, if the run has ended. */
  answerWaiters(): void {
    this.#waiters?.answer()
  }

  async stop(): Promise<void> {
    this.#limiter?.stop()
    this.offers.answerAll()
    const finished = this.handover.finished ?? this.handover.finish(STOP_GRACE_MS)
    await this.keyData.core.noted(finished, 'the steps of a run')
    this.#run?.stop()
  }

  onCommit(isIdle: boolean): void {
    this.#endTrial()
    this.#firstCommit?.resolve()
    if (isIdle) this.#linger()
  }

  onLeave(): void {
    this.#run = undefined
    this.#endTrial()
    this.#firstCommit?.resolve()
    this.#firstCommit = undefined
    if (this.keyData.isEnded) return
    if (this.state.endedAt !== undefined) forgetOverdue(this.keyData)
    this.answerWaiters()
    this.#linger()
  }

  #endTrial(): void {
    this.#trial?.end()
    this.#trial = undefined
  }

  #stayAwake(): void {
    this.#cancelLinger?.()
    this.#allowPassivation ??= this.keyData.keepAwake()
  }

  #linger(): void {
    this.#allowPassivation?.()
    this.#allowPassivation = undefined
    this.#cancelLinger?.()
    const { core } = this.keyData
    const ms = Math.min(MAX_LINGER_MS, LINGER_MS + LINGER_MS_PER_ENTRY * (this.#run?.ledger.length ?? 0))
    const expectedMs = this.state.endedAt === undefined ? this.#expectedUntil - core.platform.now() : 0
    this.#cancelLinger = core.later(Math.max(ms, expectedMs), () => this.#unload())
  }

  /** Drops the run. The actor stops, too, unless somebody waits for the result or follows the status. */
  #unload(): void {
    if (this.#run?.isIdle === false) return
    this.#run?.leave()
    this.#cancelLinger?.()
    if (mayBeDeadlocked(this.state)) this.#checkForDeadlock()
    else if (this.state.limiter === undefined) this.keyData.passivate()
  }

  /** Makes the run stuck if it waits for itself. That frees its permit, so that the others can go on. */
  #checkForDeadlock(): void {
    const { keyData } = this
    const { notices } = this.state
    const search = searchDeadlock(keyData, async why => {
      if (this.state.notices !== notices || this.state.isBusy || !mayBeDeadlocked(this.state)) return
      keyData.transact(() => {
        this.goOn()
        this.#run!.getStuck(why, false)
        if (this.state.steps.some(({ kind }) => kind === 'child')) this.state.isDeadlocked = true
      })
      await keyData.stored()
    })
    if (search === undefined) this.#linger()
    else void search.then(() => keyData.passivate())
  }

  #onActivationEnd(): void {
    this.#run?.leave()
    this.#cancelLinger?.()
    this.#waiters?.handOver()
  }
}
