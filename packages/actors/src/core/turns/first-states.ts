// Keeps actors from sharing a part of their first states, as `state: () => ({ ...EMPTY })` would make them do.
//
// Invariants:
// - A first state that is only data is copied whole, so no actor changes a module's constant.
// - In any other, a function, a getter or an instance may hold the parts that `state()` has just made. So each part stays
//   with the first actor that gets it, and later actors get a copy of the part as it was then.
// - Instances, proxies, frozen objects and objects with methods are never copied.
import { KeyedRefs } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import type { Cell } from './cell.ts'
import { hasMethods, isSpreadable, replaceValuesInPlace, shallowCopy } from '../values/state-parts.ts'

/**
 * Each object of an initial state, with the first actor that got it. Simulated threads share this map, like the
 * objects.
 */
const firstActorByStateObject = new WeakMap<object, { readonly actor: string; readonly original: object }>()

/** Copies those objects of a new initial state that another actor's state holds too. */
export function unshareInitialState(cell: Cell): void {
  const { state } = cell
  if (typeof state !== 'object' || state === null || cell.loaded!.isInternal) return
  cell.state = tryCopyPlainData(state) ?? copyObjectsSharedWithOtherActors(state, cell)
}

const isPrimitiveOrRef = (item: unknown): boolean =>
  typeof item === 'object'
    ? item === null || item instanceof ActorRef || item instanceof KeyedRefs
    : typeof item !== 'function'

/** Returns a deep copy of a state, or undefined if it holds anything but plain data and actor refs. */
function tryCopyPlainData(state: object): unknown {
  const isRootSpreadable = isSpreadable(state)
  if (isRootSpreadable && Object.values(state).every(isPrimitiveOrRef)) return { ...state }
  const copies = new Map<unknown, object>()
  const unvisited: [copy: object, isSpread: boolean][] = []
  let isData = true
  const copyOf = (item: unknown): unknown => {
    if (isPrimitiveOrRef(item)) return item
    if (copies.has(item)) return copies.get(item)
    const part = item as object
    const isSpread = part === state ? isRootSpreadable : isSpreadable(part)
    const copy = typeof part === 'function' ? undefined : isSpread ? { ...part } : shallowCopy(part)
    isData &&= copy !== undefined
    if (ArrayBuffer.isView(part)) {
      // The copies of two views of one buffer would not see each other's changes.
      isData &&= !copies.has(part.buffer)
      copies.set(part.buffer, part.buffer)
    }
    if (copy === undefined) return item
    copies.set(item, copy)
    unvisited.push([copy, isSpread])
    return copy
  }
  const root = copyOf(state)
  // Iterating an array also visits the items added meanwhile, so this loop copies the whole state without recursion.
  for (const [copy, isSpread] of unvisited) {
    if (!isData) break
    const record = copy as Record<string, unknown>
    if (isSpread) for (const key of Object.keys(record)) record[key] = copyOf(record[key])
    else replaceValuesInPlace(copy, copyOf)
  }
  return isData ? root : undefined
}

/** Copies the objects in an initial state that another actor got first. A restarted actor keeps those that it had. */
function copyObjectsSharedWithOtherActors(state: object, { address }: Cell): unknown {
  const owned = new Map<object, object>()
  const ownOf = (item: unknown): unknown => {
    if (typeof item !== 'object' || item === null) return item
    if (owned.has(item)) return owned.get(item)
    const first = firstActorByStateObject.get(item)
    if (first !== undefined && (first.actor === address.id || hasMethods(item))) return item
    const copy = shallowCopy(first?.original ?? item)
    if (copy === undefined) return item
    if (first === undefined) firstActorByStateObject.set(item, { actor: address.id, original: copy })
    owned.set(item, first === undefined ? item : copy)
    return owned.get(item)
  }
  const root = ownOf(state)
  for (const part of owned.values()) replaceValuesInPlace(part, ownOf)
  return root
}
