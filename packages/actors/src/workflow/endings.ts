// The ways in which a loaded run ends: it finishes, is terminated, gets stuck, or queues again.
//
// Invariants:
// - An ending makes at most one commit. If it needs more, or has to wait, the run comes to it again through `driving`.
//   So a cancel or a termination that has come meanwhile is seen in one place.
// - Any other phase is returned at once, so no handler runs between the commit and the change of phase.
import { continueAsNew } from './begin.ts'
import type { Call } from './execution.ts'
import { ORIGINAL_RUN_INPUT_ROW, INPUT_ROW, type RunOutcome, toStored } from './journal/journal.ts'
import type { Task } from './journal/ledger.ts'
import type { TryOut } from './journal/replay.ts'
import { Cancelled } from './status.ts'
import type { StepOwner, Steps } from './steps/steps.ts'
import { describeError, fromThrown } from './thrown.ts'
import { notifySomeParents, serveNextParents } from './waiting/parents.ts'
import { findUnheard } from './waiting/unheard-signals.ts'

export type NextPhase = 'left' | 'awaitingAttempts' | Promise<'driving'>

export interface Stuck {
  readonly why: string
  readonly needsResume: boolean
  readonly error: unknown
  /** Whether the run had been cancelled when it got stuck. */
  readonly isCancelled: true | undefined
}

/** What the endings need of their run. */
export interface EndingRun extends Pick<StepOwner, 'store' | 'ledger' | 'execution' | 'getStuck'> {
  readonly steps: Steps
  readonly tryOut: TryOut
  /** Commits the ledger, together with `change`. */
  transact(change: () => void): void
  /** Resolves when the store has answered all commits so far. */
  stored(): Promise<unknown>
  /** Commits as a run that has more to do, and waits for the store. */
  catchUp(): Promise<void>
  /** Aborts the task's attempt and frees its permit, or cancels its child, without waiting for either. */
  giveUp(task: Task, why: string): void
  /** Gives back the permits that have been granted, and that the run has not looked at. */
  refuseGrants(): void
}

export class Endings {
  readonly #run: EndingRun
  /** The warning of a signal that the run has taken for nothing. It is stored with the run's end. */
  #unheard: string | undefined
  #hasStoredOriginalRunInput = false

  constructor(run: EndingRun) {
    this.#run = run
  }

  finish(outcome: RunOutcome): NextPhase {
    const { store, ledger, execution } = this.#run
    let stored: RunOutcome
    try {
      stored =
        'value' in outcome
          ? { value: store.copy(outcome.value, 'result') }
          : { error: store.copy(outcome.error, 'refusal') }
    } catch (error) {
      this.#run.getStuck(`its code has ended, but ${describeError(error)}`, false)
      return Promise.resolve('driving')
    }
    const suspects = execution.takeSuspectReceives()
    if (suspects.length > 0 && !store.state.isCancelled) return this.#findUnheard(suspects, stored)
    const { failedEntry, error, continues } = execution
    if (continues && store.state.continued === undefined && !this.#hasStoredOriginalRunInput)
      return this.#storeOriginalRunInput()
    const failed = failedEntry && { failedIndex: failedEntry.index, failedStep: failedEntry.name }
    ledger.defer(() => Object.assign(store.state, failed))
    if (continues && 'value' in stored) return this.#commitLast(() => continueAsNew(store, stored.value))
    if (notifySomeParents(store, stored, change => this.#run.transact(change))) return this.#awaitStore()
    return this.#commitEnd(stored, failedEntry?.thrown ? fromThrown(failedEntry.thrown) : error)
  }

  terminate(): NextPhase {
    const { ledger } = this.#run
    for (const task of ledger.tasks.values()) {
      this.#run.giveUp(task, 'the run was terminated')
      ledger.end(task, { status: 'abandoned' })
      if (ledger.isFull) return this.#commitPart()
    }
    return this.#commitEnd({ error: toStored(Cancelled()) })
  }

  /** With `abortsAttempts`, the run does not wait for the attempts under way. */
  getStuck(stuck: Stuck, abortsAttempts: boolean): NextPhase {
    const { store, ledger, steps } = this.#run
    steps.takeEnded()
    if (steps.isRunning && !abortsAttempts) return this.#awaitAttempts(stuck)
    steps.interrupt('the run is stuck')
    for (const task of ledger.tasks.values()) {
      if (task.entry.permit !== undefined) steps.drop(task)
      if (ledger.isFull) return this.#commitPart()
    }
    return this.#commitLast(() => {
      store.clearWarning('stuck')
      store.markStuck(stuck.why, stuck.needsResume, stuck.error)
      // a cancel that has come meanwhile needs another try
      if (store.state.isCancelled !== stuck.isCancelled) store.setAlarm(store.now(), false)
    })
  }

  queueAgain(): NextPhase {
    return this.#commitLast(() => this.#run.store.enqueueAgain())
  }

  async #findUnheard(suspects: Call[], outcome: RunOutcome): Promise<'driving'> {
    await this.#run.catchUp()
    this.#unheard = await findUnheard(this.#run.store, suspects, outcome, this.#run.tryOut)
    return 'driving'
  }

  /** Stores the run's original input before `continueAsNew` replaces it, to compare later callers' inputs. */
  async #storeOriginalRunInput(): Promise<'driving'> {
    const { store, ledger } = this.#run
    await this.#run.stored()
    ledger.setRow(ORIGINAL_RUN_INPUT_ROW, await store.keyData.readRow(INPUT_ROW))
    this.#hasStoredOriginalRunInput = true
    return 'driving'
  }

  /** Lets the attempts of a run that is about to get stuck end, as they would otherwise be repeated. */
  #awaitAttempts({ why, error }: Stuck): NextPhase {
    const { store, ledger, execution } = this.#run
    const { isFull } = ledger
    for (const { attempt, call } of ledger.tasks.values())
      if (attempt !== undefined && execution.fateOf(call!) === 'cancel') attempt.abort(Cancelled())
    this.#run.transact(() => {
      store.warn('stuck', `gets stuck when its steps have ended: ${why}`, error)
      store.setAlarm(Infinity, true)
    })
    return isFull ? this.#awaitStore() : 'awaitingAttempts'
  }

  #commitPart(): Promise<'driving'> {
    this.#run.transact(() => {})
    return this.#awaitStore()
  }

  async #awaitStore(): Promise<'driving'> {
    await this.#run.stored()
    return 'driving'
  }

  #commitEnd(outcome: RunOutcome, error?: unknown): 'left' {
    const { store } = this.#run
    return this.#commitLast(() => {
      store.finish(outcome, error)
      serveNextParents(store)
    })
  }

  #commitLast(change: () => void): 'left' {
    this.#run.refuseGrants()
    this.#run.transact(() => {
      change()
      if (this.#unheard !== undefined) this.#run.store.warn('unheard signal', this.#unheard)
    })
    return 'left'
  }
}
