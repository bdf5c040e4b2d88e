// Lets a copy of a state act as the original does. A message turns a getter into its value and leaves out the options
// of refs, and a log gives each object a prototype. So a state travels with a list of these, by which they are put back.
//
// Invariants:
// - A shape is serialized in one value with its state. That keeps shared references, so its lists point into the copy.
// - A function cannot travel, so a getter comes from a new call of `state()`. Any other getter is refused.
import type { BehaviorValue } from '../behaviors/definition.ts'
import { NotSendable } from '../errors.ts'
import { type FieldPath, isRecord, valueAt } from '../values/fields.ts'
import { formatKey, ownCodec } from '../values/sendable.ts'
import { plainOptionsOf } from './ref-options.ts'
import type { ActorRef, AskLimits } from './ref.ts'
import { StateCopyAnalysis } from './state-survey.ts'
import { ValueHasher } from './value-hash.ts'

/** The features of an actor's state that copying it as a message would lose. Sent and stored: the names are fixed. */
export interface StateGettersAndPrototypes {
  /** The objects in the actor's state that have a null prototype. */
  readonly bare?: readonly object[]
  readonly getters?: readonly FieldPath[]
  readonly refOptions?: readonly (readonly [ActorRef, AskLimits])[]
}

/** Creates a fresh initial state, by calling the behavior's `state()` with the actor's init argument. */
export type InitialStateFactory = () => unknown

/** Lists what serializing a state would lose, such as getters, if anything. Throws NotSendable if unrestorable. */
export function findGettersAndPrototypes(
  behavior: BehaviorValue,
  state: unknown,
  newState: InitialStateFactory,
): StateGettersAndPrototypes | undefined {
  const survey = new StateCopyAnalysis(behavior, state)
  const { bare, getters, refs } = survey
  const refOptions: [ActorRef, AskLimits][] = []
  for (const ref of refs) {
    const options = plainOptionsOf(ref)
    if (options !== undefined) refOptions.push([ref, options])
  }
  if (bare.length + getters.length + refOptions.length === 0) return undefined
  return {
    ...(bare.length > 0 && { bare }),
    ...(getters.length > 0 && { getters: getterPathsOf(survey, newState()) }),
    ...(refOptions.length > 0 && { refOptions }),
  }
}

/** Returns the paths of a state's getters. Throws NotSendable unless the initial state `fresh` has equivalent ones. */
export function getterPathsOf(survey: StateCopyAnalysis, fresh: unknown): FieldPath[] {
  return survey.getters.map(([holder, name]) => {
    const refusal = (what: string): NotSendable => new NotSendable(survey.pathOf(holder) + formatKey(name), what)
    const path = survey.fieldPathOf(holder)?.concat(name)
    if (path === undefined) throw refusal('a getter inside an array, a Map or a Set')
    const getter = getterAt(fresh, path)
    if (getter === undefined) throw refusal('a getter or setter that state() does not define')
    if (!doesGetterReadThis(holder, name)) throw refusal("a getter that does not read the state through 'this'")
    if (!doGettersReturnEqualValues(holder, name, getter))
      throw refusal("a getter that reads a variable of state() instead of 'this'")
    return path
  })
}
/** A getter that ignores `this` reads a closure of one `state()` call, so it cannot be restored from another call. */
function doesGetterReadThis(holder: object, name: string): boolean {
  let isRead = false
  const noteAnyTrap = new Proxy({}, { get: () => void (isRead = true) })
  Reflect.get(holder, name, new Proxy(holder, noteAnyTrap))
  return isRead
}
/** True if the getter of `holder` and the `fresh` one from an initial state return equal values for `holder`. */
function doGettersReturnEqualValues(holder: object, name: string, fresh: PropertyDescriptor): boolean {
  const hashOf = (value: unknown): number => new ValueHasher(undefined).hash(value)
  const own = hashOf(Reflect.get(holder, name))
  return own === hashOf(fresh.get!.call(holder)) || own !== hashOf(Reflect.get(holder, name))
}

export function getterAt(state: unknown, path: FieldPath): PropertyDescriptor | undefined {
  const holder = valueAt(state, path.slice(0, -1))
  const property = isRecord(holder) ? Object.getOwnPropertyDescriptor(holder, path.at(-1)!) : undefined
  return property?.get === undefined ? undefined : property
}

/** Builds a state from its serialized copy, then restores the getters, null prototypes and ref options in `shape`. */
export function restoreGettersAndPrototypes(
  shape: StateGettersAndPrototypes | undefined,
  build: () => unknown,
  newState: InitialStateFactory,
): unknown {
  for (const object of shape?.bare ?? []) Object.setPrototypeOf(object, null)
  for (const [ref, limits] of shape?.refOptions ?? []) Object.assign(ref, { limits })
  const state = build()
  if (shape?.getters === undefined) return state
  const fresh = newState()
  for (const path of shape.getters) {
    // After an upgrade, the getter or the object that holds it may no longer exist.
    const [holder, getter] = [valueAt(state, path.slice(0, -1)), getterAt(fresh, path)]
    if (isRecord(holder) && getter !== undefined) Reflect.defineProperty(holder, path.at(-1)!, getter)
  }
  return state
}

/** A state with its getters and prototypes listed, for a move or a checkpoint. A state without any is not wrapped. */
export class ShapedState {
  readonly plain: unknown
  readonly shape: StateGettersAndPrototypes

  constructor(plain: unknown, shape: StateGettersAndPrototypes) {
    this.plain = plain
    this.shape = shape
  }
}
ownCodec('troupe shaped state', (plain: unknown, shape: StateGettersAndPrototypes) => new ShapedState(plain, shape))(
  ShapedState,
  ({ plain, shape }) => [plain, shape],
)
