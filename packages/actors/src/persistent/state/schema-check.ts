// Keeps a turn from storing a state that its schema rejects, as the key would not wake with it.
//
// Invariant: a commit is synchronous, so a turn waits for the verdict of an asynchronous schema before it ends.
import type { Schema } from '../../api/takes.ts'
import { InvalidCall } from '../../core/errors.ts'
import { isPromise } from '../../core/turns/turn.ts'
import { type FieldPath, valueAt } from '../../core/values/fields.ts'
import type { JsonText } from '../../store/contract.ts'
import { decode, encode } from '../../store/values.ts'
import { misfitOf } from './state-schema.ts'
import type { StateOwner, StoredState } from './stored-state.ts'

export class SchemaCheck {
  readonly #schema: Schema
  /** The path to the part of the state that the schema describes, below the fields that wrapping behaviors add. */
  readonly #path: FieldPath
  readonly #owner: StateOwner
  readonly #state: StoredState
  /** The JSON that was last validated against the state's schema, and the reason if it was invalid. */
  #lastValidation: { readonly part: JsonText; readonly misfit: string | undefined } | undefined = undefined

  constructor(schema: Schema, path: FieldPath, owner: StateOwner, state: StoredState) {
    this.#schema = schema
    this.#path = path
    this.#owner = owner
    this.#state = state
  }

  /** Calls `run`, and passes on its result or error once the schema has validated the resulting state. */
  after(run: () => unknown): unknown {
    const judged = (end: () => unknown): unknown => {
      const text = this.#state.changedStateJson()
      const judging = text === undefined ? undefined : this.#validateState(text)
      return judging === undefined ? end() : judging.then(end)
    }
    const rethrow = (error: unknown): unknown =>
      judged(() => {
        throw error
      })
    let result: unknown
    try {
      result = run()
    } catch (error) {
      return rethrow(error)
    }
    return isPromise(result)
      ? Promise.resolve(result).then(value => judged(() => value), rethrow)
      : judged(() => result)
  }

  /**
   * Throws InvalidCall if the state violates its schema. For a change outside a turn, an async schema only logs that.
   */
  throwIfStateInvalid(text: JsonText): void {
    const { id, cell, thread } = this.#owner
    const problem = (): string | undefined =>
      this.#lastValidation!.misfit && `the new state of ${id} does not fit its schema (${this.#lastValidation!.misfit})`
    const judging = this.#validateState(text)
    if (judging === undefined && problem() !== undefined)
      throw new InvalidCall(`${problem()}, so the turn is rolled back`, { actor: id })
    const advice = 'It was changed outside a turn, so it is stored, and the key will not wake with it'
    void judging?.then(() => problem() && thread.core.log(cell!, 'error', `${problem()}. ${advice}`, undefined))
  }

  /** Validates the state against its schema and sets `#lastValidation`. Returns a promise if the schema is asynchronous. */
  #validateState(text: JsonText): Promise<void> | undefined {
    const { refs } = this.#owner
    const part = this.#path.length === 0 ? text : encode(valueAt(decode(text, refs), this.#path), refs)
    if (part === this.#lastValidation?.part) return undefined
    const note = (misfit: string | undefined): undefined => void (this.#lastValidation = { part, misfit })
    const misfit = misfitOf(this.#schema, decode(part, refs))
    return misfit instanceof Promise ? misfit.then(note) : note(misfit)
  }
}
