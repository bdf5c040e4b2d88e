// Keeps a stored state equal in meaning to the one in memory. JSON has no getters, no objects without a prototype, no
// options of refs, and no object that is in two places. A wake takes the first two from `state()`, wherever that has
// them. A state that differs from it in these, or that has one of the others, cannot be stored.
//
// Invariant: nothing of this is in the stored text, so each release reads it.
import { plainOptionsOf } from '../../core/actors/ref-options.ts'
import {
  getterAt,
  getterPathsOf,
  type InitialStateFactory,
  restoreGettersAndPrototypes,
} from '../../core/actors/state-shape.ts'
import { StateCopyAnalysis } from '../../core/actors/state-survey.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { NotSendable } from '../../core/errors.ts'
import { type FieldPath, isRecord, valueAt } from '../../core/values/fields.ts'
import { formatKey } from '../../core/values/sendable.ts'
import { NotStorable } from '../../store/errors.ts'

const UNSTORABLE_STATE_ADVICE = 'keep plain data there, or give the behavior snapshot and restore'

/** Records where a behavior's initial state has getters, and objects without a prototype. */
export class StateTemplate {
  readonly #behavior: BehaviorValue
  #getterPaths: readonly FieldPath[] = []
  #nullPrototypePaths: readonly FieldPath[] = []

  constructor(behavior: BehaviorValue, newState: InitialStateFactory) {
    this.#behavior = behavior
    try {
      const survey = new StateCopyAnalysis(behavior, newState())
      this.#getterPaths = survey.getters.flatMap(([holder, name]) =>
        pathAsList(survey.fieldPathOf(holder)?.concat(name)),
      )
      this.#nullPrototypePaths = survey.bare.flatMap(object => pathAsList(survey.fieldPathOf(object)))
    } catch {
      // Ignore a `state()` that throws or cannot be stored: it fails only new keys, and stored keys must still load.
    }
  }

  /** Restores the getters and null prototypes of a state that was loaded from JSON. Returns that state. */
  applyTo(state: unknown, newState: InitialStateFactory): unknown {
    if (this.#getterPaths.length + this.#nullPrototypePaths.length === 0) return state
    const bare = this.#nullPrototypePaths.map(path => valueAt(state, path)).filter(isRecord)
    return restoreGettersAndPrototypes(
      { bare, ...(this.#getterPaths.length > 0 && { getters: this.#getterPaths }) },
      () => state,
      newState,
    )
  }

  /** Throws NotStorable if the state would behave differently after being stored and loaded. It must have no cycle. */
  check(state: unknown, newState: InitialStateFactory): void {
    try {
      const survey = new StateCopyAnalysis(this.#behavior, state)
      if (survey.getters.length + this.#getterPaths.length > 0) this.#checkGetters(state, survey, newState)
      if (survey.bare.length + this.#nullPrototypePaths.length > 0) this.#checkNullPrototypes(state, survey)
      if (survey.refs.length + survey.repeats.length > 0) throwIfAliasedOrRefHasOptions(survey)
    } catch (error) {
      throw error instanceof NotSendable ? notStorableError(error.path, error.what, UNSTORABLE_STATE_ADVICE) : error
    }
  }
  #checkGetters(state: unknown, survey: StateCopyAnalysis, newState: InitialStateFactory): void {
    const known = new Set(this.#getterPaths.map(formatPath))
    const extra = getterPathsOf(survey, newState()).find(path => !known.has(formatPath(path)))
    if (extra !== undefined)
      throw new NotSendable(formatPath(extra), 'a getter that state() does not define for each key')
    for (const path of this.#getterPaths) {
      if (!isRecord(valueAt(state, path.slice(0, -1))) || getterAt(state, path) !== undefined) continue
      const advice = 'change the fields of its object, as a spread turns a getter into its value'
      throw notStorableError(formatPath(path), 'no longer the getter that state() defines', advice)
    }
  }
  #checkNullPrototypes(state: unknown, survey: StateCopyAnalysis): void {
    const expected = new Map(this.#nullPrototypePaths.map(path => [valueAt(state, path), path]))
    const extra = survey.bare.find(object => !expected.has(object))
    if (extra !== undefined) {
      const advice = 'use a Map, or make it an ordinary object with { ...value }'
      throw notStorableError(survey.pathOf(extra), 'an object without a prototype', advice)
    }
    for (const [object, path] of expected) {
      if (!isRecord(object) || Object.getPrototypeOf(object) === null) continue
      const what = 'an ordinary object where state() has one without a prototype'
      throw notStorableError(formatPath(path), what, 'write { __proto__: null, ...value }')
    }
  }
}

/** Throws NotStorable if the state holds a ref with options, or the same mutable object in two places. */
function throwIfAliasedOrRefHasOptions(survey: StateCopyAnalysis): void {
  const ref = survey.refs.find(one => plainOptionsOf(one) !== undefined || one.limits!.signal !== undefined)
  if (ref !== undefined) {
    const advice = 'keep the plain ref, and call with() where you use it'
    throw notStorableError(survey.pathOf(ref), 'a ref with the options of with()', advice)
  }
  const repeat = survey.repeats.find(([object]) => isMutable(object))
  if (repeat === undefined) return
  const advice = 'keep it in one place and its id in the other, or store a copy that structuredClone has made'
  throw notStorableError(survey.pathOf(...repeat), `the same object as state${survey.pathOf(repeat[0])}`, advice)
}

/** False for Dates and class instances, which may repeat in a state, as in `{ createdAt: now, updatedAt: now }`. */
function isMutable(value: unknown): boolean {
  if (Array.isArray(value) || isRecord(value)) return !Object.isFrozen(value) || Object.values(value).some(isMutable)
  return value instanceof Map || value instanceof Set || ArrayBuffer.isView(value)
}

const notStorableError = (path: string, what: string, advice: string): NotStorable =>
  new NotStorable('state', path, `${what} (${advice})`)
const formatPath = (path: FieldPath): string => path.map(formatKey).join('')
const pathAsList = (path: FieldPath | undefined): FieldPath[] => (path === undefined ? [] : [path])
