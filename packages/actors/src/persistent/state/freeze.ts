// Freezes a state in depth, so that a change to it throws where it is made, and copies it for the next writing turn.
// What cannot be frozen is flattened, to be compared.
//
// Invariant: a frozen value reads, compares and copies like the original.
import { isRecord } from '../../core/values/fields.ts'
import { bytesOf, nativeOf } from '../../core/values/natives.ts'
import { codecNamed, serializerOf } from '../../core/values/sendable.ts'
import { decode, encode, type RefHooks } from '../../store/values.ts'

/** `Object.freeze` does not reach the contents of a Map or Set, so hidden properties replace their setters. */
const THROWING_MAP_AND_SET_MUTATORS: PropertyDescriptorMap = Object.fromEntries(
  ['add', 'set', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed'].map(name => {
    const value = (): never => {
      throw new TypeError(`Cannot call ${name} on a read only object`)
    }
    return [name, { value }]
  }),
)

/**
 * Deeply freezes a value, which must have no cycle. Adds what it does not freeze to `unfrozen`: bytes, instances of
 * other classes, and Dates, whose 16 setters would take 4 µs to replace.
 */
export function freeze(value: unknown, refs: RefHooks, unfrozen: object[]): void {
  if (typeof value !== 'object' || value === null) return
  if (isList(value)) for (let at = 0; at < value.length; at++) freeze(value[at], refs, unfrozen)
  else if (isRecord(value)) for (const key in value) freeze(value[key], refs, unfrozen)
  else if (value.constructor === Map || value.constructor === Set) {
    ;(value as Map<unknown, unknown>).forEach((item, key) => {
      freeze(item, refs, unfrozen)
      if (key !== item) freeze(key, refs, unfrozen)
    })
    if (Object.isExtensible(value)) Object.defineProperties(value, THROWING_MAP_AND_SET_MUTATORS)
  } else return void (refs.nameOf(value) ?? unfrozen.push(value))
  Object.freeze(value)
}

/**
 * Returns an unfrozen deep copy, equal to storing and loading the value but much faster. Throws NotStorable for a class
 * instance that could be stored only because `asPlain` had wrapped it.
 */
export function mutableCopy(value: unknown, refs: RefHooks): unknown {
  if (typeof value !== 'object' || value === null) return value
  const prototype = Object.getPrototypeOf(value) as object | null
  if (prototype === Array.prototype) {
    const items = [...(value as unknown[])]
    for (let at = 0; at < items.length; at++)
      if (typeof items[at] === 'object') items[at] = mutableCopy(items[at], refs)
    return items
  }
  if (prototype === Object.prototype || prototype === null) {
    const copy: Record<string, unknown> = { ...value }
    for (const key in copy) if (typeof copy[key] === 'object') copy[key] = mutableCopy(copy[key], refs)
    return copy
  }
  if (prototype === Date.prototype) return new Date((value as Date).getTime())
  if (prototype === Uint8Array.prototype) return new Uint8Array(value as Uint8Array)
  if (refs.nameOf(value) !== undefined) return value
  const codec = serializerOf(value)
  // Look the codec up by name: if its module has been reloaded, the copy must be an instance of the new class.
  if (codec !== undefined)
    return codecNamed(codec.tag)!.unpack(mutableCopy(codec.pack(value, undefined), refs), undefined)
  const native = nativeOf(value, prototype)
  // Copy errors and unknown types by encoding them: their properties may have cycles, or values that are not stored.
  if (native === undefined || (native.deep && native.whole)) return decode(encode(value, refs), refs)
  const parts = mutableCopy(native.parts(value), refs) as unknown[]
  return native.deep ? native.fill(native.empty?.(parts, String), parts) : native.make(parts)
}

/** Marks the end of an object in a flat list. */
const END = Symbol('end')

/** The contents of some values as a flat list, whose items change when the values' stored text does. */
export class FlattenedStateContents {
  readonly #refs: RefHooks
  readonly #items: unknown[] = []
  #at = 0
  #hasChanged = false

  constructor(refs: RefHooks) {
    this.#refs = refs
  }

  /** Replaces the contents by those of `values`. Returns true if they differ. Throws if a value cannot be stored. */
  update(values: readonly unknown[]): boolean {
    this.#at = 0
    this.#hasChanged = false
    for (const value of values) this.#add(value)
    if (this.#at === this.#items.length) return this.#hasChanged
    this.#items.length = this.#at
    return true
  }
  #add(value: unknown): void {
    if (typeof value !== 'object' || value === null) return this.#put(value)
    const prototype: unknown = Object.getPrototypeOf(value)
    this.#put(prototype)
    if (prototype === Date.prototype) return this.#put((value as Date).getTime())
    if (prototype === Object.prototype) {
      for (const key in value) {
        this.#put(key)
        this.#add((value as Record<string, unknown>)[key])
      }
    } else if (isList(value)) for (let at = 0; at < value.length; at++) this.#add(value[at])
    else if (prototype === Map.prototype || prototype === Set.prototype) this.#add([...(value as Set<unknown>)])
    else return this.#addInstance(value)
    this.#put(END)
  }
  #addInstance(value: object): void {
    const codec = serializerOf(value)
    if (codec !== undefined) return this.#add(this.#refs.nameOf(value) ?? codec.pack(value, undefined))
    if (!ArrayBuffer.isView(value)) return this.#put(encode(value, this.#refs))
    const [bytes, before] = [bytesOf(value), this.#items[this.#at]]
    const isSame = ArrayBuffer.isView(before) && Buffer.compare(bytes, before as Uint8Array) === 0
    this.#put(isSame ? before : bytes.slice())
  }
  #put(item: unknown): void {
    const at = this.#at++
    if (at < this.#items.length && Object.is(this.#items[at], item)) return
    this.#items[at] = item
    this.#hasChanged = true
  }
}

/** A subclass of Array that has a codec counts as an instance. */
const isList = (value: object): value is unknown[] => Array.isArray(value) && serializerOf(value) === undefined
