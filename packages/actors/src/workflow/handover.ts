// Gets a run off its thread between two steps: for a move, an upgrade, or the end of its system.
//
// Invariants:
// - A move never aborts a step. It is refused, and whoever wants it asks again.
// - Only `finish` aborts steps, when its time is over.
import type { RunningSteps } from '../core/turns/transactions.ts'
import type { Run } from './run.ts'
import type { RunStore } from './run-store.ts'
import { stragglersOf } from './steps/stragglers.ts'

/** How long steps are held back for a move that was refused. A shard asks again after half a second. */
const MOVE_RETRY_MS = 2_000
/** How long a function that `finish` has aborted keeps its run from moving, so that it can clean up. */
const CLEAN_UP_MS = 500

/** What a handover needs of the loaded run. */
type StoppableRun = Pick<Run, 'hasAttempts' | 'wake' | 'endAttempts'>

export class Handover implements RunningSteps {
  /** Set by `finish`. */
  finished: Promise<void> | undefined
  readonly #store: RunStore
  readonly #run: () => StoppableRun | undefined
  #move: { readonly isUrgent: boolean; readonly cancel: () => void } | undefined
  #stragglersUntil = Infinity

  constructor(store: RunStore, run: () => StoppableRun | undefined) {
    this.#store = store
    this.#run = run
  }

  /** True if no attempt may start. A move that can wait does not hold up the branches beside a long step. */
  get holdsAttempts(): boolean {
    if (this.finished !== undefined || !this.#store.keyData.core.phase.startsSteps) return true
    return this.#move !== undefined && (this.#move.isUrgent || !this.#isWorking)
  }

  delaysMove(isUrgent: boolean): boolean {
    if (!this.#isWorking) return false
    this.#move?.cancel()
    const cancel = this.#store.keyData.core.later(MOVE_RETRY_MS, () => {
      this.#move = undefined
      this.#run()?.wake()
    })
    this.#move = { isUrgent: isUrgent || this.#move?.isUrgent === true, cancel }
    return true
  }

  finish(ms: number): Promise<void> {
    this.#stragglersUntil = this.#store.keyData.core.platform.now() + ms + CLEAN_UP_MS
    return (this.finished = this.#run()?.endAttempts(ms) ?? Promise.resolve())
  }

  get #isWorking(): boolean {
    const { keyData, state } = this.#store
    if (this.#run()?.hasAttempts === true) return true
    const hasStraggler = stragglersOf(keyData).some(({ isOverdue }) => !isOverdue)
    return hasStraggler && state.endedAt === undefined && keyData.core.platform.now() < this.#stragglersUntil
  }
}
