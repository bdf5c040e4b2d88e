// Keeps readonly handlers, and code outside turns such as the callbacks of `items.forEach(async …)`, from changing a state.
//
// Invariants:
// - Each writing turn has its own copy of the state, which is frozen when the turn ends. So a variable that outlives its
//   turn reaches no later one.
// - What cannot be frozen is compared after each readonly turn and before each other one. That is all of a state with
//   `snapshot` or `restore`, which may hold live objects. A change is taken back, and is a fault.
import { plainOf } from '../../core/behaviors/definition.ts'
import { InvalidCall, TurnEnded } from '../../core/errors.ts'
import { decode } from '../../store/values.ts'
import type { Activation } from '../activation.ts'
import { FlattenedStateContents, freeze, mutableCopy } from './freeze.ts'

const CHANGED_OUTSIDE_TURN_MESSAGE =
  'was changed outside a turn; await all work inside the handler, or let it call ctx.self.tell'
/** Matches the messages of the TypeError that is thrown when code changes a frozen object. */
const FROZEN_OBJECT_ERROR_PATTERN = /read ?only|not extensible|Cannot (?:delete|remove) /

export class LateChanges {
  readonly #activation: Activation
  readonly #canFreezeState: boolean
  /** The last frozen state, the parts of it that cannot be frozen, and their contents for detecting changes. */
  #frozenState: unknown = undefined
  #unfreezableStateObjects: object[] = []
  #lastSeenUnfreezableContents: FlattenedStateContents | undefined = undefined
  /** Set if code outside the current turn has read `ctx.state`, until the end of that microtask. */
  #stateReadOutsideTurn: { readonly state: unknown } | undefined = undefined

  constructor(activation: Activation) {
    const { snapshot, restore } = activation.behavior
    this.#activation = activation
    this.#canFreezeState = snapshot === undefined && restore === undefined
  }

  /** Freezes the state. Call it when no turn may change the state any more. */
  freeze(): void {
    const { cell, refs } = this.#activation
    if (cell.state === this.#frozenState) return
    this.#frozenState = cell.state
    if (this.#canFreezeState) freeze(cell.state, refs, (this.#unfreezableStateObjects = []))
    this.#detectChangeInUnfreezableState()
  }
  /** Replaces the frozen state by a mutable copy, for a turn that may write. */
  thaw(): void {
    const { cell, storedState, refs } = this.#activation
    this.check()
    if (cell.state !== this.#frozenState) return
    if (!this.#canFreezeState) return void (this.#frozenState = undefined)
    try {
      storedState.adopt(mutableCopy(cell.state, refs))
    } catch {
      storedState.rollBack() // The text has each instance inside `asPlain` as a plain object.
    }
  }

  /** Returns `ctx.state` for code that may be outside its turn. While another turn is open, that is a frozen copy. */
  stateForRunningCode(): unknown {
    const { cell, transactions, storedState, refs } = this.#activation
    const { open, foreign } = transactions
    if (open === undefined) this.freeze()
    // Code outside any turn has sent a message. Give it a mutable state: a change then fails the commit of that send.
    else if (open.isImplicit && this.#canFreezeState && cell.state === this.#frozenState) this.thaw()
    if (foreign === undefined || cell.state === this.#frozenState) return cell.state
    if (this.#stateReadOutsideTurn !== undefined) return this.#stateReadOutsideTurn.state
    const text = storedState.currentText()
    if (text === undefined) return cell.state // The open turn is about to fail, or to repair it.
    const state = this.#canFreezeState ? decode(text, refs) : cell.state
    if (this.#canFreezeState) freeze(state, refs, [])
    this.#stateReadOutsideTurn = { state }
    void Promise.resolve().then(() => {
      this.#stateReadOutsideTurn = undefined
      if (!this.#canFreezeState && transactions.open === foreign && this.#stateJsonDiffersFrom(text))
        foreign.failure = this.#stateChangedOutsideTurnError()
    })
    return state
  }
  /** Throws if the code that assigns `ctx.state` does not belong to a turn that may write. */
  throwIfStateNotAssignable(isReading: boolean): void {
    const { open, foreign } = this.#activation.transactions
    if (isReading) throw new TypeError('Cannot assign to ctx.state, which is read only')
    if (open === undefined || open.isImplicit || foreign !== undefined) throw this.#stateChangedOutsideTurnError()
  }

  /** Throws InvalidCall if a readonly turn has changed the state, or has failed with `error` in the attempt. */
  throwIfReadonlyCallChangedState(handler: string, error: unknown): void {
    if (this.#revertChanges() || (error instanceof TypeError && FROZEN_OBJECT_ERROR_PATTERN.test(error.message)))
      throw this.#readonlyViolationError(handler, error)
  }
  /**
   * Throws if a readonly call in a multi-actor transaction has changed the state. `before` is the state's earlier JSON.
   */
  throwIfTransactionReadChangedState(handler: string, before: string | undefined): void {
    if (this.#stateJsonDiffersFrom(before)) throw this.#readonlyViolationError(handler)
  }
  /** Throws if code outside any turn has changed the state, so that the messages it has sent are dropped too. */
  throwIfStateChangedOutsideTurn(): void {
    const { cell, storedState } = this.#activation
    const isThawed = this.#canFreezeState && cell.state !== this.#frozenState
    if (isThawed ? storedState.hasUnsavedChange() === true : this.#revertChanges())
      throw this.#stateChangedOutsideTurnError()
  }
  /** Reverts and logs any change that code outside a turn has made to the state since the last turn. */
  check(): void {
    if (this.#activation.transactions.open?.turn === undefined && this.#revertChanges())
      this.#activation.data.log('error', `${this.#stateChangedOutsideTurnError().message}. The change is rolled back`)
  }

  /** Reverts any change to the frozen state. Returns true if there was one. */
  #revertChanges(): boolean {
    const { storedState, ownership, cell } = this.#activation
    if (!ownership.hasStarted || ownership.phase === 'loading' || ownership.phase === 'ended') return false
    const isFrozen = cell.state === this.#frozenState
    if (isFrozen ? !this.#detectChangeInUnfreezableState() : this.#canFreezeState) return false
    const hasChanged = storedState.hasUnsavedChange() === true
    if (hasChanged) storedState.rollBack()
    return hasChanged
  }
  /** True if the state's JSON differs from `before`. False if it always differs, as when `snapshot` uses the clock. */
  #stateJsonDiffersFrom(before: string | undefined): boolean {
    const text = this.#activation.storedState.currentText()
    return text !== before && text === this.#activation.storedState.currentText()
  }
  /** Records the state's parts that cannot be frozen. True if they changed since the last call, or are not storable. */
  #detectChangeInUnfreezableState(): boolean {
    const { behavior, cell, refs } = this.#activation
    if (this.#canFreezeState && this.#unfreezableStateObjects.length === 0) return false
    const contents = (this.#lastSeenUnfreezableContents ??= new FlattenedStateContents(refs))
    try {
      return contents.update(this.#canFreezeState ? this.#unfreezableStateObjects : [plainOf(behavior, cell.state)])
    } catch {
      this.#lastSeenUnfreezableContents = undefined
      return true
    }
  }
  #readonlyViolationError(handler: string, cause?: unknown): InvalidCall {
    const { id } = this.#activation
    const problem = `the readonly handler '${handler}' of ${id} has changed the state, which is not allowed`
    return new InvalidCall(`${problem}. Remove readonly, or work on a copy`, { actor: id, cause })
  }
  #stateChangedOutsideTurnError(): TurnEnded {
    return new TurnEnded(`the state of ${this.#activation.id} ${CHANGED_OUTSIDE_TURN_MESSAGE}`)
  }
}
