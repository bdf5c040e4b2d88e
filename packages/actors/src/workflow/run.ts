// A run in memory. It replays the journal, and then drives the workflow's function with real steps, timers, signals and
// children. It can be dropped whenever no step is running, because everything else is in the store. run-phase.ts has
// its phases.
//
// Invariants:
// - The function gets an outcome before it is stored, but what it asks for next starts only after the commit. So the
//   end of one step and the start of the next are one commit.
// - Nothing is started or undone unless the code has reproduced the whole journal.
// - A commit that leaves the run with work also leaves it marked as busy.
import type { Log } from '../api/behavior.ts'
import { NEVER } from '../store/contract.ts'
import { storedError } from '../store/names.ts'
import { Agenda } from './waiting/agenda.ts'
import { cancelChild, startChild } from './waiting/children.ts'
import { type EndingRun, Endings, type NextPhase, type Stuck } from './endings.ts'
import { type Call, Execution, type RunFacts } from './execution.ts'
import {
  describeCall,
  type EarlierCall,
  type Journal,
  type JournalEntry,
  type Notice,
  RETRY_GUARD_ROW,
  seedOfMoment,
  toStored,
} from './journal/journal.ts'
import { type Ending, Ledger, type Task } from './journal/ledger.ts'
import { adoptLimit } from './limits/limits.ts'
import { giveWay } from './limits/start-pacer.ts'
import { observers } from './observer.ts'
import { replay, type TryOut, tryOut } from './journal/replay.ts'
import { Retrace } from './retries/retrace.ts'
import { loadJournal } from './journal/rewind.ts'
import { reindexerOf } from './run-index.ts'
import { awaitsWake, isLoading, type RunPhase, transition } from './run-phase.ts'
import type { RunStore } from './run-store.ts'
import { countReceived } from './waiting/signals.ts'
import { Cancelled, ChildCancelled } from './status.ts'
import { undoQuestions } from './steps/sent-calls.ts'
import { cancelled, interrupted, type StepOwner, Steps } from './steps/steps.ts'
import { describeError } from './thrown.ts'

/** A run that gets outcome after outcome lets the event loop run after this many. */
const OUTCOMES_PER_YIELD = 1_000
const EMPTY_JOURNAL: Journal = { input: undefined, ended: [], open: [], notices: [] }

/** What a run reports to the actor that holds it. */
export interface RunListener {
  readonly handover: { readonly holdsAttempts: boolean }
  /** After each commit. `isIdle`: no step is running or ready. */
  onCommit(isIdle: boolean): void
  /** The run has ended, is stuck or queued, or has lost its key. It does nothing more. */
  onLeave(): void
}

export class Run implements StepOwner, EndingRun {
  readonly store: RunStore & RunListener
  readonly execution: Execution
  readonly steps: Steps = new Steps(this)
  ledger: Ledger

  #phase: RunPhase = 'reading'
  readonly #endings = new Endings(this)
  readonly #agenda = new Agenda<Task>()
  /** The notices that have not been looked at, by number. */
  readonly #notices = new Map<number, Notice>()
  /** The outcomes that are in the journal, and that the function has not got yet. */
  #outcomes: (readonly [Call, JournalEntry])[] = []
  #nextOutcome = 0
  /** Set while a retried run has calls from before ahead of it. */
  #retrace: Retrace | undefined
  /** How many of the two events that change the fates of open calls are known: a cancel, and the function's end. */
  #fatesFor = 0
  /** The tasks whose fate has yet to be applied since the last of those events. */
  #unjudged: Task[] = []
  /** Updates the fields of the workflow's `index`. */
  #reindex: (() => void) | undefined
  #outcomesSinceYield = 0
  /** Why the run is to get stuck. */
  #stuck: Stuck | undefined
  /** True while the function repeats what it has logged before. A replay goes on even if the run leaves. */
  #isMuted = false
  /** True if the function has used `ctx` out of turn, so that a step may wait for it in vain. */
  #isMisused = false
  /** The random seed that the workflow has drawn from. The next commit stores it, before a step can use a value. */
  #seed: string | undefined
  #idle: PromiseWithResolvers<void> | undefined

  constructor(store: RunStore & RunListener) {
    this.store = store
    this.ledger = new Ledger(store, EMPTY_JOURNAL)
    this.execution = new Execution(this.#facts())
  }

  /** True if the run has stored all that it knows, and no step is running. */
  get isIdle(): boolean {
    return awaitsWake(this.#phase) && !this.steps.hasWork
  }

  get hasAttempts(): boolean {
    return this.steps.isRunning
  }

  get isShuttingDown(): boolean {
    return !this.store.keyData.core.phase.isStaying
  }

  /** Reads the journal, replays it and goes on. A run that has just been started has `fresh` input instead. */
  async open(fresh?: { readonly input: unknown }): Promise<void> {
    try {
      const journal = fresh === undefined ? await this.#read() : { ...EMPTY_JOURNAL, ...fresh }
      if (this.#hasLeft) return
      this.ledger = new Ledger(this.store, journal)
      if (fresh === undefined) adoptLimit(this.store, journal)
      this.#retrace = journal.earlier && new Retrace(this.execution, journal, journal.earlier)
      this.#reindex = reindexerOf(this.store, journal.input)
      this.ledger.defer(this.#reindex)
      // notices that have come during the read are here already, and may be in the journal, too
      const notices = [...new Map([...journal.notices, ...this.#notices])].toSorted(([a], [b]) => a - b)
      this.#notices.clear()
      for (const [number, notice] of notices) this.#notices.set(number, notice)
      if (this.store.state.isTerminated !== true && this.#stuck === undefined) await this.#replay(journal)
    } catch (error) {
      if (this.store.state.isTerminated !== true) return this.#giveUpRun('its journal cannot be read', error, false)
    }
    if (!this.#hasLeft) this.#startDriving()
  }

  /** Hands over a notice that has just been stored. */
  notify(number: number, notice: Notice): void {
    this.#notices.set(number, notice)
    this.wake()
  }

  wake(): void {
    if (awaitsWake(this.#phase)) this.#startDriving()
  }

  /** For a run that starts no more attempts: resolves when those under way have ended, or have been aborted after `ms`. */
  async endAttempts(ms: number): Promise<void> {
    const { core } = this.store.keyData
    if (isLoading(this.#phase) || (awaitsWake(this.#phase) && !this.steps.isRunning)) return
    const { promise, resolve } = (this.#idle ??= Promise.withResolvers())
    const cancel = ms === Infinity ? undefined : core.later(ms, resolve)
    await core.noted(promise, 'the steps of a run')
    cancel?.()
    this.steps.takeEnded()
    if (!this.steps.isRunning) return
    this.#log().warn('a step has not ended in time for the stop; it is aborted, and will be repeated')
    this.steps.interrupt('its actor stops')
    this.wake()
  }

  /** Stores what is known, and drops the run. Call `endAttempts` first. */
  stop(): void {
    const { store } = this
    const { keyData } = store
    keyData.transact(() => {
      if (!isLoading(this.#phase)) this.#write()
      // a run with work is due at once, so that its next actor starts without delay
      if (store.state.isBusy || !awaitsWake(this.#phase)) store.setAlarm(store.now(), true)
    })
    this.leave()
  }

  /** Drops the run without a commit. */
  leave(): void {
    if (this.#hasLeft) return
    this.#enter('left')
    this.steps.interrupt('the run goes on elsewhere')
    this.#idle?.resolve()
    this.store.onLeave()
  }

  end(task: Task, ending: Ending): void {
    const entry = this.ledger.end(task, ending)
    this.#agenda.remove(task)
    this.#outcomes.push([task.call!, entry])
  }

  retryAt(task: Task, at: number): void {
    this.#agenda.addTimer(task, at)
  }

  getStuck(why: string, needsResume: boolean, error?: unknown): void {
    this.#stuck ??= { why, needsResume, error, isCancelled: this.store.state.isCancelled }
  }

  get #hasLeft(): boolean {
    return this.#phase === 'left'
  }

  #enter(phase: RunPhase): void {
    this.#phase = transition(this.#phase, phase)
  }

  // ── from the store into memory ────────────────────────────────────────────────────────────────────────────────

  #facts(): RunFacts {
    const { store } = this
    const { id, version, beganAt, firstBeganAt = beganAt! } = store.state
    const { asyncContext, deterministicGlobals } = store.keyData.core.platform
    // Unsafe workflow code halts the run as stuck, except while replaying its history, so that `resume` can go on.
    const objectTo = (why: string): void => void (this.#isMuted || store.state.isCancelled || this.getStuck(why, true))
    return {
      id,
      version,
      beganAt: beganAt!,
      firstBeganAt,
      key: store.keyData.key,
      log: this.#log(),
      asyncContext,
      deterministicGlobals: deterministicGlobals!,
      seedAt: moment =>
        observers.get(store.keyData.core)?.seedAt(store.state, moment) ??
        seedOfMoment((this.#seed ??= store.state.seed ?? deterministicGlobals!.newSecret()), moment),
      isCancelled: () => store.state.isCancelled === true,
      progress: value => this.#setProgress(value),
      onFault: () => {
        this.#isMisused = true
        this.wake()
      },
      onLostSignal: objectTo,
      // a crash test reports all uses of random bytes itself, so they do not make the run stuck there
      ...(!observers.has(store.keyData.core) && { onRandomBytes: objectTo }),
      undoQuestions: (...step) => undoQuestions(store.keyData, ...step),
      copy: value => store.copy(value, 'result'),
    }
  }

  async #read(): Promise<Journal> {
    const journal = await loadJournal(this.store, this.tryOut)
    if (journal.mismatch !== undefined) this.getStuck(`it cannot be retried: ${journal.mismatch}`, false)
    return journal
  }

  async #replay(journal: Journal): Promise<void> {
    this.#enter('replaying')
    // only the first execution has nothing to repeat
    this.#isMuted = journal.ended.length + journal.open.length > 0 || this.store.state.status === 'stuck'
    const { keyData, definition, state } = this.store
    const run = observers.get(keyData.core)?.wrap(definition.run, keyData, state) ?? definition.run
    const mismatch = this.store.versionMismatch ?? (await replay(this.execution, run, journal, this.#quiet))
    this.#isMuted = false
    if (mismatch === undefined) return
    this.getStuck(mismatch, false, this.execution.error)
    // a journal from before 0.9.0 may depend on unrecorded random numbers, so try again with another seed
    this.#seed = undefined
  }

  readonly tryOut: TryOut = journal => tryOut(this.#facts(), this.store.definition.run, journal, this.#quiet)

  readonly #quiet = (): Promise<void> => {
    const { platform } = this.store.keyData.core
    if (platform.afterMicrotasks !== undefined && ++this.#outcomesSinceYield < OUTCOMES_PER_YIELD)
      return platform.afterMicrotasks()
    this.#outcomesSinceYield = 0
    return platform.yieldToEventLoop()
  }

  // ── driving the function ──────────────────────────────────────────────────────────────────────────────────────

  #startDriving(): void {
    this.#enter('driving')
    this.#drive().catch((error: unknown) => this.#giveUpRun('it cannot be stored', error, true))
  }

  async #drive(): Promise<void> {
    const { execution, store } = this
    // lets a handler that has woken the run finish first
    await Promise.resolve()
    while (!this.#hasLeft) {
      const ending = this.#advance()
      if (ending !== undefined) return await this.#endBy(ending)
      // changes that wait for the store are merged into one commit, which must stay below the store's limit
      if (store.keyData.isBacklogged) {
        await this.stored()
        continue
      }
      this.#decide()
      if (this.#stuck !== undefined) continue
      if (this.ledger.isFull) {
        const { hasFullBatch } = this.ledger
        await this.catchUp()
        if (hasFullBatch) await giveWay(store.keyData)
        continue
      }
      const next = this.#takeOutcome()
      if (next === undefined) return this.#pause()
      if (execution.settle(...next)) await this.#quiet()
    }
  }

  /** Takes note of what the function has done. Returns the ending that is due, if any. */
  #advance(): (() => NextPhase) | undefined {
    const { execution } = this
    if (this.store.state.isTerminated) return () => this.#endings.terminate()
    if (this.#stuck === undefined) execution.advance()
    if (execution.fault !== undefined) this.getStuck(execution.fault, false, execution.error)
    const stuck = this.#stuck
    if (stuck !== undefined) return () => this.#endings.getStuck(stuck, this.#isMisused)
    const { outcome } = execution
    if (outcome !== undefined) return () => this.#endings.finish(outcome)
    return this.#needsPermit() ? () => this.#endings.queueAgain() : undefined
  }

  async #endBy(ending: () => NextPhase): Promise<void> {
    this.#enter('ending')
    const result = ending()
    const next = typeof result === 'string' ? result : await result
    if (next === 'left' || this.#hasLeft) this.leave()
    else if (next === 'driving') this.#startDriving()
    else this.#enter(next)
  }

  /** True if the run gave up its permit when it got stuck, and must queue again. Undoing needs no permit. */
  #needsPermit(): boolean {
    const { limit, permit, isCancelled } = this.store.state
    return limit !== undefined && permit === undefined && !isCancelled && !this.execution.isClosing
  }

  /**
   * Takes in the function's new calls, a cancel, the ends of attempts, the notices, and at most one event that has an
   * outcome. Each part is complete before the next starts. It stops early when the next commit is full.
   */
  #decide(): void {
    const { execution, ledger, store } = this
    for (const call of execution.unseen) {
      execution.unseen.delete(call)
      this.#admit(call)
      if (ledger.isFull) return
    }
    if (this.#retrace !== undefined) this.#followRetrace(this.#retrace)
    const condition = Number(store.state.isCancelled === true) + Number(execution.isClosing)
    if (condition !== this.#fatesFor) this.#unjudged = [...ledger.tasks.values()].toReversed()
    this.#fatesFor = condition
    while (this.#unjudged.length > 0 && !ledger.isFull) {
      const task = this.#unjudged.pop()!
      if (ledger.tasks.has(task.entry.index)) this.#applyFate(task)
    }
    this.steps.takeEnded()
    for (const [number, notice] of this.#notices) {
      if (ledger.isFull) return
      this.#notices.delete(number)
      this.#takeNotice(number, notice)
    }
    while (this.#nextOutcome === this.#outcomes.length && !ledger.isFull) if (!this.#takeEvent()) break
  }

  #takeOutcome(): readonly [Call, JournalEntry] | undefined {
    if (this.#nextOutcome < this.#outcomes.length) return this.#outcomes[this.#nextOutcome++]
    this.#outcomes = []
    this.#nextOutcome = 0
    return undefined
  }

  /** Finds or makes the entry of a call, and starts what it asks for. */
  #admit(call: Call): void {
    const stored = this.ledger.claim(call)
    if (stored === undefined && this.#retrace !== undefined) this.#retrace.add(call)
    else this.#perform(stored ?? this.ledger.add(call), stored)
  }

  /** Starts the calls of a retried run whose turn has come, or ends them with their earlier outcomes. */
  #followRetrace(retrace: Retrace): void {
    for (let next = retrace.next(); next !== undefined; next = retrace.next()) {
      const { call, earlier } = next
      const task = this.ledger.add(call)
      if (earlier !== undefined) retrace.started(task.entry, earlier)
      if (earlier?.outcome === undefined) this.#perform(task, undefined, earlier)
      else this.end(task, earlier.outcome)
      if (this.ledger.isFull) return
    }
    if (!retrace.isComplete) return
    this.ledger.setRow(RETRY_GUARD_ROW, null)
    this.#retrace = undefined
  }

  #perform(task: Task, stored: Task | undefined, earlier?: EarlierCall): void {
    const call = task.call!
    const { request } = call
    if (this.execution.fateOf(call) !== 'continue') return this.#applyFate(task)
    switch (request.kind) {
      case 'step':
      case 'undo':
        return stored === undefined ? this.steps.schedule(task) : this.steps.recover(task)
      case 'sleep': {
        const { time } = request
        return this.#waitUntil(task, typeof time === 'number' ? task.entry.startedAt + time : time.getTime(), stored)
      }
      case 'receive':
        this.#agenda.addReceiver(task, request.names, call)
        return this.#waitUntil(task, task.entry.startedAt + request.within, stored)
      case 'child':
      case 'start':
        if (task.entry.child === undefined) this.#startChild(task, earlier)
    }
  }

  /** Sets the timer of a wait. A stored wait keeps its time, whatever the code says today. */
  #waitUntil(task: Task, time: number, stored: Task | undefined): void {
    const { entry } = task
    if (stored === undefined && time < NEVER) entry.until = Math.max(entry.startedAt, Math.ceil(time))
    if (entry.until !== undefined) this.#agenda.addTimer(task, entry.until)
  }

  #startChild(task: Task, earlier: EarlierCall | undefined): void {
    try {
      startChild(this.store, this.ledger, task, earlier)
    } catch (error) {
      return this.getStuck(`${describeCall(task.entry)} cannot start: ${describeError(error)}`, false)
    }
    if (task.entry.kind === 'start') this.end(task, { status: 'done', value: task.entry.child!.key })
  }

  #applyFate(task: Task): void {
    const fate = this.execution.fateOf(task.call!)
    if (fate === 'continue') return
    const { kind, child } = task.entry
    if (fate === 'abandon') {
      // the limit of a step holds until its function has ended
      if (task.attempt?.startedAt !== undefined && task.entry.permit !== undefined)
        return task.attempt.dismiss(interrupted('the run has ended without it'))
      this.giveUp(task, 'the run has ended without it')
      this.end(task, { status: 'abandoned' })
    } else if (kind === 'step') this.steps.cancel(task)
    else if (child !== undefined) cancelChild(this.store, this.ledger, task)
    else this.end(task, cancelled())
  }

  giveUp(task: Task, why: string): void {
    if (task.entry.kind === 'child') cancelChild(this.store, this.ledger, task)
    else this.steps.drop(task, interrupted(why))
  }

  #takeNotice(number: number, notice: Notice): void {
    const { ledger } = this
    if (notice.kind === 'signal') return this.#agenda.addSignal({ ...notice, number })
    if (notice.kind === 'grant') {
      if (!this.steps.grant(notice.permit, number)) this.#refuseGrant(number, notice)
      return
    }
    ledger.deleteNotice(number)
    if (notice.kind === 'review') return void this.steps.followCode(notice.permit, false)
    const task = ledger.tasks.get(notice.index)
    if (task === undefined) return
    const { outcome } = notice
    if (task.entry.isChildCancelled) this.end(task, { ...outcome, ...cancelled() })
    else if ('error' in outcome && outcome.error.code === Cancelled.code)
      this.end(task, { status: 'refused', error: toStored(ChildCancelled(task.entry.child!)) })
    else this.end(task, { status: 'value' in outcome ? 'done' : 'refused', ...outcome })
  }

  refuseGrants(): void {
    for (const [number, notice] of this.#notices) if (notice.kind === 'grant') this.#refuseGrant(number, notice)
  }

  #refuseGrant(number: number, { permit }: Extract<Notice, { kind: 'grant' }>): void {
    this.ledger.deleteNotice(number)
    this.ledger.defer(() => this.store.release(permit))
  }

  /** Handles the next timer or signal. Returns false if there is none. */
  #takeEvent(): boolean {
    const event = this.#agenda.take(this.store.now())
    if (event === undefined) return false
    const { task, signal } = event
    const { request } = task.call!
    if (request.kind === 'step' || request.kind === 'undo') this.steps.schedule(task)
    else if (signal === undefined) {
      task.entry.hasTimedOut = true
      this.end(task, { status: 'done' })
    } else {
      const { name, value, number } = signal
      this.end(task, { status: 'done', value: request.kind === 'receive' && request.isList ? { name, value } : value })
      this.ledger.deleteNotice(number)
      this.ledger.defer(() => countReceived(this.store))
    }
    return true
  }

  // ── commits ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Commits, because the function has all outcomes that there are. */
  #pause(): void {
    this.#enter('paused')
    this.#commit(false)
    if (!this.steps.isRunning) this.#idle?.resolve()
    this.store.onCommit(!this.steps.hasWork)
  }

  async catchUp(): Promise<void> {
    this.#commit(true)
    await this.stored()
  }

  stored(): Promise<unknown> {
    // a handler that has started the run may still hold the transaction open, and ends it now
    this.store.onCommit(false)
    return new Promise(done => this.store.keyData.afterCommit(done))
  }

  #commit(hasMore: boolean): void {
    const { store, execution } = this
    // a step that is about to be cancelled or abandoned does not start
    const isUndecided = hasMore && (execution.isClosing || store.state.isCancelled === true)
    const startAttempts = this.store.handover.holdsAttempts || isUndecided ? undefined : this.steps.prepareAttempts()
    this.transact(() => {
      const { state } = store
      // a run whose undo keeps failing stays stuck while it tries again
      if (state.status !== 'stuck' || !this.#isRetryingUndo()) {
        state.status = 'running'
        if (execution.undoingFor === undefined) delete state.why
        else state.why = storedError(execution.undoingFor.message)
      }
      if (execution.undoingFor !== undefined) state.isUndoing = true
      const mustReport = state.isStartUnreported === true
      store.setAlarm(this.#agenda.nextTime, hasMore || mustReport || this.steps.hasWork)
      if (startAttempts === undefined && !mustReport) return
      store.keyData.afterCommit(error => {
        if (error !== undefined) return
        startAttempts?.()
        if (mustReport) this.#reportStart()
      })
    })
  }

  /** Tells the workflow's limiter that the run's first steps have started, so that its rate counts from this moment. */
  #reportStart(): void {
    const { store } = this
    const at = store.now()
    this.ledger.defer(() => {
      const { permit, isStartUnreported } = store.state
      if (permit !== undefined && isStartUnreported) store.reportStart(permit, at)
      delete store.state.isStartUnreported
    })
    this.wake()
  }

  #isRetryingUndo(): boolean {
    return this.ledger.tasks.values().some(({ entry }) => entry.kind === 'undo' && entry.failed !== undefined)
  }

  transact(change: () => void): void {
    this.store.keyData.transact(() => {
      this.#write()
      change()
    })
  }

  #write(): void {
    if (this.#seed !== undefined) this.store.state.seed = this.#seed
    this.ledger.write()
  }

  /** Makes the run stuck without writing its journal. Its next replay starts from what the store has. */
  #giveUpRun(what: string, error: unknown, needsResume: boolean): void {
    const { keyData } = this.store
    if (!keyData.isEnded && !this.#hasLeft)
      keyData.transact(() => this.store.markStuck(`${what}: ${describeError(error)}`, needsResume, error))
    this.leave()
  }

  // ── reports of the function ───────────────────────────────────────────────────────────────────────────────────

  #setProgress(value: unknown): void {
    const progress = this.store.copy(value, 'progress')
    if (this.#isMuted || this.#hasLeft) return
    this.ledger.defer(() => (this.store.state.progress = progress))
    this.ledger.defer(this.#reindex!)
    this.wake()
  }

  #log(): Log {
    const writer = (level: keyof Log) => (text: string, data?: unknown) => {
      if (!this.#isMuted) this.store.keyData.log(level, text, data)
    }
    return { info: writer('info'), warn: writer('warn'), error: writer('error') }
  }
}
