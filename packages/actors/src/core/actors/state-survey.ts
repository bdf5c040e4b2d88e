// Finds the parts of a state that a message would change: getters, objects without a prototype, refs with options,
// hidden properties, and objects that occur twice. Whoever copies the state puts them back, or refuses it.
//
// Invariants:
// - A survey calls no getter of an object, and does not look into an instance of a class.
// - A behavior with `snapshot` or `restore` rebuilds its own state, so that is left out. Its wrappers' states are not.
import { type BehaviorValue, INNER, OWN, wraps } from '../behaviors/definition.ts'
import { NotSendable } from '../errors.ts'
import { type FieldPath, isRecord } from '../values/fields.ts'
import { formatKey } from '../values/sendable.ts'
import { ActorRef } from './ref.ts'

/** One step of a path into a state: a property name, an array index, or `undefined` for an entry of a Map or Set. */
type PathStep = string | number | undefined

const lookUpGetter = Reflect.get(Object.prototype, '__lookupGetter__') as (this: object, name: string) => unknown

/** Returns the parts of a state that no `snapshot` or `restore` hook rebuilds, at their original paths. */
export function statePartsWithoutSnapshotHook(behavior: BehaviorValue, state: unknown): unknown {
  if (behavior.snapshot === undefined && behavior.restore === undefined) return state
  const inner = behavior[wraps]?.inner
  if (inner === undefined) return undefined
  const layers = state as Record<string, unknown>
  return { [OWN]: layers[OWN], [INNER]: statePartsWithoutSnapshotHook(inner, layers[INNER]) }
}

/** True if a plain object has no getter and no hidden property. */
export function hasOnlyDataFields(object: object): boolean {
  // Listing an object's names and symbols separately is much faster than `Reflect.ownKeys`.
  for (const key of Object.getOwnPropertyNames(object)) {
    const { enumerable, writable } = Object.getOwnPropertyDescriptor(object, key)!
    if (!enumerable || writable === undefined) return false
  }
  return Object.getOwnPropertySymbols(object).length === 0
}

export class StateCopyAnalysis {
  readonly bare: object[] = []
  readonly getters: [holder: object, name: string][] = []
  /** The actor refs in the state that carry options from `ref.with`. */
  readonly refs: ActorRef[] = []
  /** The second and later occurrences of objects in the state, each with its parent object. */
  readonly repeats: [object: object, holder: object][] = []
  /** Maps each object of the state to the parent object in which it was found first. */
  readonly #parentByObject = new Map<object, object | undefined>()

  /** Walks the state. Throws NotSendable for a hidden property, which a copy of the state would lose. */
  constructor(behavior: BehaviorValue, state: unknown) {
    const root = statePartsWithoutSnapshotHook(behavior, state)
    const holders = this.#parentByObject
    if (typeof root === 'object' && root !== null) holders.set(root, undefined)
    // Iterating a Map also visits the entries added meanwhile, so this loop walks the whole state without recursion.
    for (const object of holders.keys()) this.#visit(object)
  }
  #visit(object: object): void {
    if (Array.isArray(object)) return this.#addAll(Object.values(object), object)
    const prototype: unknown = Object.getPrototypeOf(object)
    if (prototype === null) this.bare.push(object)
    if (prototype === Object.prototype || isRecord(object)) this.#visitFields(object as Record<string, unknown>)
    else if (object instanceof Map) this.#addAll([...object.keys(), ...object.values()], object)
    else if (object instanceof Set) this.#addAll([...object], object)
    else if (object instanceof ActorRef && object.limits !== undefined) this.refs.push(object)
  }
  #visitFields(object: Record<string, unknown>): void {
    const symbol = Object.getOwnPropertySymbols(object)[0]
    if (symbol !== undefined) throw new NotSendable(`${this.pathOf(object)}[${String(symbol)}]`, 'a hidden property')
    const [names, keys] = [Object.getOwnPropertyNames(object), Object.keys(object)]
    const hidden = names.length === keys.length ? undefined : names.find((name, at) => name !== keys[at])
    if (hidden !== undefined) throw new NotSendable(this.pathOf(object) + formatKey(hidden), 'a hidden property')
    for (const key of keys) {
      // A descriptor takes twice as long as this lookup, so it is read only for a field that may be an accessor.
      const isGetter = lookUpGetter.call(object, key) !== undefined
      const value = isGetter ? undefined : object[key]
      if (typeof value === 'object') this.#add(value, object)
      else if (value === undefined && !('value' in Object.getOwnPropertyDescriptor(object, key)!))
        this.getters.push([object, key])
    }
  }
  #addAll(children: readonly unknown[], holder: object): void {
    for (const child of children) if (typeof child === 'object') this.#add(child, holder)
  }
  #add(child: object | null, holder: object): void {
    if (child === null) return
    if (this.#parentByObject.has(child)) this.repeats.push([child, holder])
    else this.#parentByObject.set(child, holder)
  }

  /** Returns an object's path in the state, such as `.items[3]`; with `holder`, its last occurrence in that parent. */
  pathOf(object: object, holder?: object): string {
    const steps = holder
      ? [...this.#pathStepsTo(holder), pathStepsFromParent(holder, object).at(-1)]
      : this.#pathStepsTo(object)
    return steps.map(step => (typeof step === 'string' ? formatKey(step) : `[${step ?? '…'}]`)).join('')
  }
  /** The property names that lead from the state to an object, or undefined if it is in an array, Map or Set. */
  fieldPathOf(object: object): FieldPath | undefined {
    const steps = this.#pathStepsTo(object)
    return steps.every(step => typeof step === 'string') ? steps : undefined
  }
  #pathStepsTo(object: object): PathStep[] {
    const steps: PathStep[] = []
    for (
      let holder = this.#parentByObject.get(object);
      holder !== undefined;
      holder = this.#parentByObject.get(object)
    ) {
      steps.push(pathStepsFromParent(holder, object)[0])
      object = holder
    }
    return steps.reverse()
  }
}

function pathStepsFromParent(holder: object, child: object): PathStep[] {
  const names = Object.keys(holder).filter(name => Object.getOwnPropertyDescriptor(holder, name)!.value === child)
  return Array.isArray(holder) ? names.map(name => (/^\d+$/.test(name) ? Number(name) : name)) : names
}
