// Finds what a value would lose in the codec. The codec refuses what it cannot encode, but simplifies some things: a
// getter becomes its value, and a frozen object an ordinary one. That is fine for a message, but not
// for the state of an actor that the system moves automatically.
//
// Invariants:
// - The value has already been packed, so it is sendable and of bounded size.
// - Classes with a codec are trusted.
// - Long arrays are checked only for holes and symbols, and binary data is not checked for properties. Listing their
//   keys would cost many times as much as packing them.
import { types } from 'node:util'
import { TroupeError } from '../../core/errors.ts'
import { error as errorNative, keepsClass } from '../../core/values/error-native.ts'
import { localPrototypeOf, nativeOf } from '../../core/values/natives.ts'
import { describe, serializerOf } from '../../core/values/sendable.ts'

/** Arrays up to this length have each property checked for getters and the like; longer ones would cost too much. */
const MAX_SHORT_ARRAY_ITEMS = 16

type Range = readonly [start: number, end: number]

/** Names the first thing in `value` that would arrive changed, such as "a getter or setter 'total'". */
export function findLoss(value: unknown): string | undefined {
  return new LossSearch().run(value)
}

class LossSearch {
  readonly #seen = new Set<unknown>()
  /** By buffer: the byte ranges that the value's views cover. Overlapping views would stop sharing memory when sent. */
  readonly #ranges = new Map<ArrayBufferLike, Range[]>()

  run(root: unknown): string | undefined {
    this.#add(root)
    // The loop also visits the values that are added to the set during iteration.
    for (const value of this.#seen) {
      const loss = typeof value === 'object' ? this.#object(value!) : describe(value)
      if (loss !== undefined) return loss
    }
    return [...this.#ranges.values()].some(overlap) ? 'two views of the same bytes' : undefined
  }

  /** Queues a value for checking. Functions and symbols occur only inside errors, which arrive without them. */
  #add(value: unknown): void {
    const type = typeof value
    if (value !== null && (type === 'object' || type === 'function' || type === 'symbol')) this.#seen.add(value)
  }

  #object(value: object): string | undefined {
    if (types.isProxy(value)) return serializerOf(value) === undefined ? 'a proxy' : undefined
    if (serializerOf(value) !== undefined || value instanceof TroupeError) return undefined
    if (!Object.isExtensible(value)) return 'a frozen or sealed object'
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype === Object.prototype || prototype === null) return this.#properties(value)
    if (Array.isArray(value)) return this.#array(value)
    const native = nativeOf(value, prototype)
    if (native === undefined)
      return localPrototypeOf(prototype) === Object.prototype ? this.#properties(value) : describe(value)
    if (native.deep) for (const part of native.parts(value)) this.#add(part)
    if (native === errorNative) return keepsClass(value) ? undefined : describe(value)
    if (types.isRegExp(value)) return value.lastIndex === 0 ? undefined : 'a RegExp with a lastIndex'
    if (ArrayBuffer.isView(value)) return this.#bytes(value.buffer, value.byteOffset, value.byteLength)
    if (types.isArrayBuffer(value)) return this.#bytes(value, 0, value.byteLength)
    return this.#properties(value, 'constructor') // Dates from fake timers have their own `constructor`.
  }

  #properties(object: object, ignored?: string): string | undefined {
    for (const key of Reflect.ownKeys(object)) {
      if (typeof key === 'symbol') return `the symbol key ${String(key)}`
      if (key === ignored) continue
      const property = Object.getOwnPropertyDescriptor(object, key)!
      if (property.writable === undefined) return `a getter or setter '${key}'`
      if (!property.enumerable) return `a property '${key}' that is not enumerable`
      if (!property.writable || !property.configurable) return `a fixed property '${key}'`
      this.#add(property.value)
    }
    return undefined
  }

  #array(array: unknown[]): string | undefined {
    for (let i = 0; i < array.length; i++) if (!(i in array)) return 'an array with holes'
    if (array.length <= MAX_SHORT_ARRAY_ITEMS) return this.#properties(array, 'length')
    for (const item of Object.values(array)) this.#add(item)
    const [symbol] = Object.getOwnPropertySymbols(array)
    return symbol && `the symbol key ${String(symbol)}`
  }

  #bytes(buffer: ArrayBufferLike, start: number, length: number): string | undefined {
    if (types.isSharedArrayBuffer(buffer)) return 'a view of shared memory'
    if (buffer.resizable) return 'a resizable buffer'
    if (!this.#ranges.has(buffer)) this.#ranges.set(buffer, [])
    if (length > 0) this.#ranges.get(buffer)!.push([start, start + length])
    return undefined
  }
}

/** True if two ranges overlap. Adjacent views, such as small Buffers from Node's pool, lose nothing. */
function overlap(ranges: Range[]): boolean {
  ranges.sort(([a], [b]) => a - b)
  return ranges.some(([start], index) => index > 0 && start < ranges[index - 1]![1])
}
