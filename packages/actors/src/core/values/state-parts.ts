// Lists the objects of a state that can be changed, each with its present content, so that a later change shows.
//
// Invariant: it calls no getter, and does not look into an instance of a class.
import { isRecord } from './fields.ts'
import { formatKey } from './sendable.ts'

/** What lies beyond so many values of a state is not listed, as that would hold up its thread. */
const MAX_VALUES = 2_000
const CONTAINERS = new Set(['Array', 'Map', 'Set', 'Date'])

export interface StatePart {
  readonly object: object
  /** Such as `state.items`. */
  readonly path: string
  /** The object's own keys and values, in turn. */
  readonly values: readonly unknown[]
}

/**
 * `isPlain` is true if the list is complete, and the state has nothing that a copy would lose, such as a function.
 * `isValue` names the instances whose copies act as they do.
 */
export function partsOf(
  state: unknown,
  isValue: (object: object) => boolean,
): { parts: StatePart[]; isPlain: boolean } {
  const parts: StatePart[] = []
  let isPlain = true
  let room = MAX_VALUES
  // A map visits what is added while it is iterated.
  const paths = new Map(isPrimitive(state) ? [] : [[state as object, 'state']])
  for (const [object, path] of paths) {
    const values = contentOf(object, room)
    isPlain &&= values !== undefined || isValue(object)
    if (values === undefined) continue
    room -= values.length
    if (isRecord(object) && !isOrdinary(object, values.length / 2)) isPlain = false
    // A frozen constant may be compared by its identity.
    if (Object.isFrozen(object)) isPlain = false
    else parts.push({ object, path, values })
    values.forEach((value, at) => {
      if (isPrimitive(value) || paths.has(value as object)) return
      paths.set(value as object, path + (isRecord(object) ? formatKey(String(values[at - (at % 2)])) : '[…]'))
    })
  }
  return { parts, isPlain }
}

export function hasChanged({ object, values }: StatePart): boolean {
  const now = contentOf(object, values.length)
  return now?.length !== values.length || now.some((value, at) => !Object.is(value, values[at]))
}

/** False if a copy would gain a prototype, or lose a property that is not enumerable. */
const isOrdinary = (record: object, keyCount: number): boolean =>
  Object.getPrototypeOf(record) !== null && Object.keys(record).length === keyCount

const isPrimitive = (value: unknown): boolean => Object(value) !== value && typeof value !== 'symbol'

/** Returns undefined for what is no container, or has more than `limit` items. A getter stands for its value. */
function contentOf(object: object, limit: number): unknown[] | undefined {
  if (isRecord(object)) {
    const keys = Reflect.ownKeys(object)
    if (keys.length > limit) return undefined
    return keys.flatMap(key => {
      const field: { get?: unknown; value?: unknown } = Object.getOwnPropertyDescriptor(object, key)!
      return [key, field.get ?? field.value]
    })
  }
  const isBytes = ArrayBuffer.isView(object) && object.buffer instanceof ArrayBuffer
  if (!isBytes && !CONTAINERS.has(object.constructor?.name)) return undefined
  if (object instanceof Date) return [object.getTime()]
  const { length, size = length ?? Infinity } = object as { length?: number; size?: number }
  if (size > limit) return undefined
  return object instanceof Map ? [...object].flat() : Array.from(object as Iterable<unknown>)
}
