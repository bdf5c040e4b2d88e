// Stores what code outside turns changes in a state, as the callbacks of `items.forEach(async …)` do.
//
// Invariants:
// - A change through `ctx.state` is committed at the end of its microtask. While another turn is open, it becomes part
//   of that turn, whose rollback reports it.
// - A change through an object that the code has kept shows only in a comparison. That is made when the actor stops, and
//   before a sample of turns. The first find is logged, and each turn of the group is preceded by one from then on.
import type { Activation } from '../activation.ts'

/** Each comparison uses up so much of its group's time, and 1 ms more for each CHARS_PER_MS of the state. */
const SAMPLE_MS = 50
const CHARS_PER_MS = 1_000
/** How much unused time a group saves up. */
const MAX_CREDIT_MS = 2_000

/** What the keys of one group on one thread share. */
export interface LateChangeSampling {
  dueAt: number
  hasFound: boolean
}

export class LateChanges {
  readonly #activation: Activation
  readonly #sampling: LateChangeSampling
  /** True from a use of `ctx.state` outside its turn until the comparison. */
  #isInUse = false

  constructor(activation: Activation) {
    const { thread, group } = activation
    this.#activation = activation
    this.#sampling = thread.lateChanges.get(group) ?? { dueAt: -Infinity, hasFound: false }
    thread.lateChanges.set(group, this.#sampling)
  }

  /** Called when `ctx.state` is used, except in the synchronous part of a handler. */
  onUse(): void {
    const { transactions, storedState } = this.#activation
    const { open } = transactions
    if (this.#isInUse || (open !== undefined && transactions.foreign === undefined)) return
    const before = open && storedState.currentText()
    this.#isInUse = true
    void Promise.resolve().then(() => {
      this.#isInUse = false
      if (open === undefined || open.origin.status === 'committed') this.#store()
      else if (storedState.currentText() !== before) open.origin.cannotUndo('foreignChange')
    })
  }

  /** Keeps a turn from showing a late change before it is stored, and from taking it back. */
  beforeTurn(): void {
    const { core, storedState } = this.#activation
    const sampling = this.#sampling
    const { now } = core.scheduler
    if (this.#isInUse || sampling.hasFound) return void this.#store()
    if (now < sampling.dueAt) return
    sampling.dueAt = Math.max(sampling.dueAt, now - MAX_CREDIT_MS) + SAMPLE_MS + storedState.chars / CHARS_PER_MS
    this.check()
  }

  /** Stores and reports a change that has bypassed `ctx.state`. */
  check(): void {
    const { core, cell, group } = this.#activation
    if (!this.#store(this.#isInUse) || this.#isInUse) return
    const problem = `the state of '${group}' was changed outside a turn or by a readonly one, where a crash or a rollback can lose the change`
    const advice =
      'Await all work inside the handler, as with Promise.all instead of forEach(async …), or let it call ctx.self.tell'
    this.#sampling.hasFound = true
    core.stateChecks.warnOnce(cell, `${problem}. ${advice}`)
  }

  /** Returns true if there was a change. `isLikely` decides where a comparison cannot. */
  #store(isLikely = true): boolean {
    const { transactions, storedState, ownership } = this.#activation
    if (!ownership.hasStarted || ownership.phase === 'loading' || ownership.phase === 'ended') return false
    if (transactions.open !== undefined || !(storedState.hasUnsavedChange() ?? isLikely)) return false
    transactions.current()
    transactions.endImplicit()
    return true
  }
}
