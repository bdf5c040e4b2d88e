// Finds the fields that `state()` has gained since a replicated actor's snapshot was made.
//
// Invariants:
// - Replicas may run different code, so each may find other fields. Only a log entry changes the state.
// - A snapshot lists the fields that handlers have deleted, which are therefore not taken for new ones.
import { type FieldPath, type Fields, fieldsOf, missingFields, valueAt } from '../../core/values/fields.ts'

/** A field that a replicated state lacks, with its value from the behavior's initial state. It is stored in logs. */
export type FieldDefault = readonly [path: FieldPath, value: unknown]

/** A placeholder for an unknown init argument. It throws if `state()` reads it, or if it is copied. */
export const UNKNOWN_INIT_ARG_PLACEHOLDER: unknown = new Proxy(() => {}, {
  get() {
    throw new TypeError('the init is not known')
  },
})

/** A fake init argument that has every property, so that a `state()` that reads its init still reveals its fields. */
const FAKE_INIT_ARG_WITH_ANY_PROPERTY: unknown = new Proxy(() => {}, {
  get: (_, name) =>
    name === Symbol.toPrimitive
      ? () => 0
      : name === Symbol.iterator
        ? () => [].values()
        : FAKE_INIT_ARG_WITH_ANY_PROPERTY,
  apply: () => FAKE_INIT_ARG_WITH_ANY_PROPERTY,
})

export class AddedFields {
  /** The fields of the behavior's initial state. Undefined if `state()` cannot create one here. */
  #initialStateFields: Fields | undefined = undefined
  #deletedFields: readonly FieldPath[] = []
  defaults: readonly FieldDefault[] = []
  /** The added fields whose defaults are unknown, because `state()` reads an init argument that is unknown. */
  fieldsWithoutDefault: readonly FieldPath[] = []

  /**
   * Finds the fields of an initial state that `state` lacks, except the `deleted` ones. Finds none if a callback
   * throws.
   */
  compare(
    state: () => unknown,
    newState: () => unknown,
    copy: <T>(value: T) => T,
    deleted = this.#deletedFields,
  ): void {
    this.#deletedFields = deleted
    this.fieldsWithoutDefault = []
    try {
      const fresh = newState()
      this.#initialStateFields = fieldsOf(fresh)
      const added = pathsExcept(missingFields(this.#initialStateFields, state()), deleted).filter(
        path => !isGetter(fresh, path),
      )
      this.defaults = added.map(path => [path, copy(valueAt(fresh, path))])
    } catch {
      this.#initialStateFields = undefined
      this.defaults = []
    }
  }
  /**
   * Finds the fields that a new `state()` adds, if `compare` could not for lack of the init argument. It tries a fake
   * init with every property and an empty one, and counts only fields that both give. It stores none of their values.
   */
  findNewFieldsUsingFakeInitArg(state: () => unknown, newState: (init: unknown) => unknown): void {
    if (this.#initialStateFields !== undefined) return
    const [first, second = first] = [FAKE_INIT_ARG_WITH_ANY_PROPERTY, {}].flatMap(init => {
      try {
        const fresh = newState(init)
        return [
          pathsExcept(missingFields(fieldsOf(fresh), state()), this.#deletedFields).filter(
            path => !isGetter(fresh, path),
          ),
        ]
      } catch {
        return []
      }
    })
    this.fieldsWithoutDefault = pathsExcept(first, pathsExcept(first, second ?? []))
  }
  /** Drops field defaults that were applied, so none is offered again, even if a `restore` hook removed its field. */
  forget(applied: readonly FieldDefault[]): void {
    const open = new Set(pathsExcept(pathsOf(this.defaults), pathsOf(applied)))
    this.defaults = this.defaults.filter(([path]) => open.has(path))
  }
  deletedFieldsIn(state: unknown): readonly FieldPath[] {
    return this.#initialStateFields === undefined
      ? this.#deletedFields
      : pathsExcept(missingFields(this.#initialStateFields, state), pathsOf(this.defaults))
  }
}

const pathsOf = (defaults: readonly FieldDefault[]): FieldPath[] => defaults.map(([path]) => path)
const isGetter = (state: unknown, path: FieldPath): boolean =>
  Object.getOwnPropertyDescriptor(valueAt(state, path.slice(0, -1)), path.at(-1)!)?.get !== undefined

function pathsExcept(paths: readonly FieldPath[] | undefined, others: readonly FieldPath[]): FieldPath[] {
  const excluded = new Set(others.map(path => JSON.stringify(path)))
  return (paths ?? []).filter(path => !excluded.has(JSON.stringify(path)))
}
