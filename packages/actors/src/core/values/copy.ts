// Deep-copies values within a thread, so that a receiver never gets the sender's own objects. Plain objects and arrays
// are copied by structure, built-in types by natives.ts, and classes by their Serializer. Anything else is refused.
//
// Invariants:
// - The copy and the frame codec yield equal values, and refuse the same ones (test/values.conformance.test.ts).
// - Both drop symbol keys, non-enumerable properties, getters (the value is kept), frozenness, named
//   properties of byte arrays, and lastIndex. An array hole becomes undefined.
// - Getters and codecs may start another copy in the middle of one. A busy Copier delegates that to a new one.

import { setField } from './fields.ts'
import { type IsBare, isLongAndNumeric } from './names.ts'
import { bytesOf, type Native } from './natives.ts'
import { describe, type Serializer } from './sendable.ts'
import { Walk } from './walk.ts'
import { isSharedView } from './shared-bytes.ts'

export { codec, codecNamed, serializerKey, type Serializer } from './sendable.ts'

// Rough heap sizes. The mailbox's byte limit needs only the order of magnitude.
const OBJECT_BYTES = 32
const INSTANCE_BYTES = 64
const SLOT_BYTES = 8
const STRING_BYTES = 16

/** The refs of a system, which are the commonest objects among arguments. */
export interface RefCopier {
  /** Instances of its subclasses do not count. */
  readonly type: abstract new (...args: never[]) => object
  /** Returns the receiver's copy of a ref, or undefined if the ref cannot be sent to it. */
  copy(ref: unknown, to: unknown): unknown
}

export class Copier extends Walk {
  /** The estimated heap size of the last copy. */
  bytes = 0
  /** The number of class instances in the last copy. Such instances, like refs, may be bound to the receiver. */
  kinds = 0
  /** The size of the copy in progress. Kept apart from `bytes`, which a nested copy from user code would overwrite. */
  #bytes = 0
  #kinds = 0
  #to: unknown = undefined
  #busy = false
  readonly #refs: RefCopier | undefined

  constructor(isBare?: IsBare, refs?: RefCopier) {
    super(isBare)
    this.#refs = refs
  }

  /** Returns a deep copy of `value` for the receiver `to`. Throws NotSendable. */
  copy(value: unknown, to: unknown): unknown {
    return this.#copy(value, to, false)
  }

  /**
   * Copies the arguments of a call. The list is not a user's array, so it is not checked for named properties. Primitives
   * and one ref need no walk, as nothing can be shared among them.
   */
  copyArguments(list: readonly unknown[], to: unknown): unknown[] {
    let bytes = SLOT_BYTES + OBJECT_BYTES + SLOT_BYTES * list.length
    const type = this.#refs?.type
    let refAt = -1
    for (let i = 0; i < list.length; i++) {
      const value = list[i]
      if (typeof value === 'number' || typeof value === 'boolean' || value === undefined || value === null) continue
      if (typeof value === 'string') bytes += STRING_BYTES + value.length
      else if (refAt < 0 && type !== undefined && value instanceof type && value.constructor === type) refAt = i
      else return this.#copy(list, to, true) as unknown[]
    }
    const copy = list.slice()
    if (refAt >= 0) {
      copy[refAt] = this.#refs!.copy(list[refAt], to)
      if (copy[refAt] === undefined) return this.#copy(list, to, true) as unknown[] // the walk reports why
    }
    this.kinds = refAt < 0 ? 0 : 1
    this.bytes = bytes + this.kinds * INSTANCE_BYTES
    return copy
  }

  #copy(value: unknown, to: unknown, isArguments: boolean): unknown {
    if (this.#busy) return this.#copyNested(value, to)
    this.#bytes = SLOT_BYTES
    this.#kinds = 0
    if (typeof value !== 'object' || value === null) {
      this.depth = 0
      const leaf = this.#leaf(value)
      this.#publish()
      return leaf
    }
    this.#busy = true
    this.#to = to
    this.depth = 0
    try {
      const result = isArguments ? this.#items(value as unknown[], (value as unknown[]).slice()) : this.#object(value)
      this.#publish()
      return result
    } finally {
      this.forget(0)
      this.#to = undefined
      this.#busy = false
    }
  }

  #publish(): void {
    this.bytes = this.#bytes
    this.kinds = this.#kinds
  }

  #copyNested(value: unknown, to: unknown): unknown {
    const other = new Copier()
    const result = other.copy(value, to)
    this.bytes = other.bytes
    this.kinds = other.kinds
    return result
  }

  protected override visit(value: unknown): unknown {
    return typeof value === 'object' && value !== null ? this.#object(value) : this.#leaf(value)
  }

  /**
   * Returns a primitive unchanged and adds its estimated size to the copy's total; its container counts the pointer to
   * it. Throws NotSendable for a function or symbol.
   */
  #leaf(value: unknown): unknown {
    switch (typeof value) {
      case 'string':
        this.#bytes += STRING_BYTES + value.length
        return value
      case 'bigint':
        this.#bytes += bigintBytes(value)
        return value
      case 'function':
      case 'symbol':
        throw this.refusal(describe(value))
      default:
        return value
    }
  }

  #object(value: object): unknown {
    const known = this.resultOf(value)
    if (known !== undefined) return known
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype === Object.prototype) return this.plain(value, value as Record<string, unknown>)
    if (prototype === null) return this.plain(value, value as Record<string, unknown>, Object.create(null))
    if (prototype === Array.prototype && Array.isArray(value)) return this.array(value)
    return this.special(value, prototype)
  }

  protected override plain(object: object, from: Record<string, unknown>, to: Record<string, unknown> = {}): object {
    this.enter(object, to)
    const { depth } = this
    let bytes = OBJECT_BYTES
    // A for-in loop with a keyed store is faster than Object.keys, spread or Object.entries.
    for (const key in from) {
      let value = from[key]
      bytes += SLOT_BYTES
      if (typeof value === 'object' && value !== null) {
        this.step(depth, key)
        value = this.#object(value)
      } else if (typeof value === 'string') {
        bytes += STRING_BYTES + value.length
      } else if (typeof value !== 'number' && typeof value !== 'boolean') {
        // Skip methods that were added to Object.prototype. The check is only in this branch, where it costs little.
        if (typeof value === 'function' && !Object.hasOwn(from, key)) continue
        this.step(depth, key)
        this.#leaf(value)
      }
      if (key === '__proto__') setField(to, key, value)
      else to[key] = value
    }
    this.#bytes += bytes
    return to
  }

  protected override array(from: unknown[]): unknown[] {
    const { items, named } = this.arrayParts(from)
    const { depth } = this
    if (isLongAndNumeric(items)) {
      this.enter(from, items)
      this.#bytes += OBJECT_BYTES + SLOT_BYTES * items.length
    } else this.#items(from, items)
    if (named !== undefined) this.#names(items, named, depth)
    return items
  }

  /** Deep-copies the items of `to` in place. `to` is a shallow copy of `from`. */
  #items(from: readonly unknown[], to: unknown[]): unknown[] {
    const { depth } = this
    this.enter(from, to)
    let bytes = OBJECT_BYTES + SLOT_BYTES * to.length
    for (let i = 0; i < to.length; i++) {
      const value = to[i]
      if (typeof value === 'string') bytes += STRING_BYTES + value.length
      else if (typeof value !== 'number') {
        this.step(depth, i)
        to[i] = this.visit(value)
      }
    }
    this.#bytes += bytes
    return to
  }

  #names(to: unknown[], fields: unknown[], depth: number): void {
    for (let i = 0; i < fields.length; i += 2) {
      const key = fields[i] as string
      this.step(depth, key)
      setField(to, key, this.visit(fields[i + 1]))
      this.#bytes += SLOT_BYTES
    }
  }

  protected override kind(value: object, kind: Serializer<unknown>): unknown {
    this.#kinds++
    this.#bytes += INSTANCE_BYTES
    const quick = kind.copy !== undefined
    if (!quick) this.enterPending(value)
    let result: unknown
    try {
      result = quick ? kind.copy!(value, this.#to) : kind.pack(value, undefined)
    } catch (error) {
      throw this.located(error)
    }
    if (quick) {
      // Remember the copy for repeated references, unless the serializer returned the value itself.
      if (result !== value) this.enter(value, result)
    } else {
      result = kind.unpack(this.packed(result), this.#to)
      this.settle(value, result)
    }
    return result
  }

  protected override native(value: object, native: Native): object {
    this.#bytes += OBJECT_BYTES
    if (!native.deep) {
      const isShared = native.whole === true && isSharedView(value)
      const result = isShared ? native.view!(bytesOf(value)) : this.takeApart(value, native.name, native.copy)
      if (!isShared) this.#bytes += (result as Partial<ArrayBuffer>).byteLength ?? SLOT_BYTES
      this.enter(value, result)
      return result
    }
    const parts = this.takeApart(value, native.name, native.parts)
    this.#bytes += SLOT_BYTES * parts.length
    const empty = native.empty?.(parts, String)
    if (empty === undefined) this.enterPending(value)
    else this.enter(value, empty)
    const result = native.fill(empty, this.parts(parts, native))
    if (empty === undefined) this.settle(value, result)
    return result
  }
}

/** Estimates a bigint's size: constant up to 64 bits, and by its digits beyond that. */
function bigintBytes(value: bigint): number {
  return BigInt.asIntN(64, value) === value ? STRING_BYTES : STRING_BYTES + (value.toString(16).length >> 1)
}
