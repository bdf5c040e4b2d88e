// Stores what code outside turns changes in a state, as the callbacks of `items.forEach(async …)` do.
//
// Invariants:
// - A change through `ctx.state` is committed at the end of its microtask. While another turn is open, it becomes part
//   of that turn, whose rollback reports it.
// - A change through an object that the code has kept shows only in a comparison. That is made when the actor stops, and
//   before a sample of turns. The first find is logged, and each turn of the group is preceded by one from then on.
// - A readonly turn that follows a comparison ends with another, and is taken back if it has changed the state.
import { InvalidCall } from '../../core/errors.ts'
import type { Method } from '../../core/behaviors/protocol.ts'
import type { Activation } from '../activation.ts'

/** Each comparison uses up so much of its group's time, and 1 ms more for each CHARS_PER_MS of the state. */
const SAMPLE_MS = 50
const CHARS_PER_MS = 1_000
/** How much unused time a group saves up. */
const MAX_CREDIT_MS = 2_000
/** So many calls of each readonly handler are checked on a thread before the samples begin. */
const UNSAMPLED_READS = 20

/** What the keys of one group on one thread share. */
export interface LateChangeSampling {
  dueAt: number
  hasFound: boolean
  /** The calls of each readonly handler so far. */
  readonly reads: Map<string, number>
}

export class LateChanges {
  readonly #activation: Activation
  readonly #sampling: LateChangeSampling
  /** True from a use of `ctx.state` outside its turn until the comparison. */
  #isInUse = false

  constructor(activation: Activation) {
    const { thread, group } = activation
    this.#activation = activation
    this.#sampling = thread.lateChanges.get(group) ?? { dueAt: -Infinity, hasFound: false, reads: new Map() }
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

  /** Keeps a turn from showing a late change before it is stored, and from taking it back. True if it has compared. */
  beforeTurn({ name, readonly }: Method): boolean {
    const { core, storedState } = this.#activation
    const sampling = this.#sampling
    const { now } = core.scheduler
    const reads = readonly ? (sampling.reads.get(name) ?? 0) : Infinity
    if (this.#isInUse || sampling.hasFound) this.#store()
    else {
      if (reads < UNSAMPLED_READS) sampling.reads.set(name, reads + Number(core.limits.readonlyChecks !== 'all'))
      else if (now < sampling.dueAt) return false
      else sampling.dueAt = Math.max(sampling.dueAt, now - MAX_CREDIT_MS) + SAMPLE_MS + storedState.chars / CHARS_PER_MS
      this.check()
    }
    return true
  }
  /** Restores the state and throws InvalidCall if a readonly turn, which began with a comparison, has changed it. */
  afterRead(handler: string): void {
    const { storedState, transactions, id, isEnded } = this.#activation
    if (isEnded || this.#isInUse || transactions.open?.turn !== undefined || storedState.hasUnsavedChange() !== true)
      return
    this.#sampling.reads.set(handler, -Infinity) // each further call is checked
    storedState.rollBack()
    const problem = `the readonly handler '${handler}' of ${id} has changed the state, which is rolled back`
    throw new InvalidCall(`${problem}. Remove readonly, or work on a copy`, { actor: id })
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
