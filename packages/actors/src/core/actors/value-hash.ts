// A 32-bit hash of a value, with which replicas compare their replies and states, and hosts the arguments of calls.
//
// Invariants: a value and its copy have the same hash, on every thread and node and after a restart. Hashes are stored
// on disk, so the algorithm never changes. Data that differs between equal runs is left out: the order of an object's
// keys, the message and stack of an error, and the thread number in a deferred reply.
import { DeferredReply } from './deferred-reply.ts'
import { ActorRef } from './ref.ts'
import { TroupeError } from '../errors.ts'
import { nativeOf } from '../values/natives.ts'
import { serializerOf } from '../values/sendable.ts'
import { MovedBytes } from '../values/transfer.ts'

/** Each type starts from its own seed, so that `1`, `'1'` and `[1]` differ. */
const [UNDEFINED, NULL, FALSE, TRUE, NUMBER, BIGINT, STRING, BYTES, ARRAY, OBJECT, CYCLE, OPAQUE] = [
  1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12,
]
/** The characters or bytes that count as one value in `ValueHasher.size`, since they take about as long to hash. */
const UNITS_PER_VALUE = 16

/** The number of values from which an object's hash is cached. Hashing a smaller shared object again is cheaper. */
const MIN_REMEMBERED_VALUES = 64

/** Shorter strings are hashed faster than they are looked up. Longer ones collide in a Map: V8 hashes only their length. */
const MIN_CACHED_STRING_LENGTH = 32
const MAX_CACHED_STRING_LENGTH = 16_383
const MAX_CACHED_STRINGS = 256

const float = new DataView(new ArrayBuffer(8))

/** Adds a 32-bit word to a hash. The order of the words matters. */
export function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1)
  return (Math.imul(product ^ (product >>> 15), 0x85ebca6b) + 0x27d4eb2f) | 0
}

/** The hashes of the long strings in a value. Most of a state's strings are still there when it is next hashed. */
export type StringHashes = Map<string, number>

export class ValueHasher {
  /** The number of values visited so far: a measure of work that does not depend on a clock. */
  size = 0
  /** The hashes of large objects, so that a shared one is hashed once. */
  #remembered: Map<object, number> | undefined = undefined
  /** The ancestors of the object being hashed, to detect cycles. */
  readonly #path: object[] = []
  readonly #core: unknown
  readonly #earlierStrings: StringHashes | undefined
  /** For the hasher of the value's next version. Kept only if this hasher was given `earlierStrings`. */
  readonly strings: StringHashes | undefined

  /** `core`: the thread that the values belong to. */
  constructor(core: unknown, earlierStrings?: StringHashes) {
    this.#earlierStrings = earlierStrings
    this.strings = earlierStrings && new Map()
    this.#core = core
  }

  /** Returns the 32-bit hash of a value. Throws if the codec of a class instance in it throws. */
  hash(value: unknown): number {
    this.size++
    switch (typeof value) {
      case 'undefined':
        return UNDEFINED
      case 'boolean':
        return value ? TRUE : FALSE
      case 'number':
        if (Object.is(value, value | 0)) return mix(NUMBER, value)
        // NaN has many bit patterns
        if (Number.isNaN(value)) return NUMBER
        float.setFloat64(0, value)
        return mix(mix(NUMBER, float.getInt32(0)), float.getInt32(4))
      case 'bigint':
        return this.#string(BIGINT, value.toString(16))
      case 'string':
        return value.length < MIN_CACHED_STRING_LENGTH ? this.#string(STRING, value) : this.#longString(value)
      case 'object':
        return value === null ? NULL : this.#once(value)
      case 'function':
      case 'symbol':
        return OPAQUE
    }
  }

  #once(value: object): number {
    const known = this.#remembered?.get(value)
    if (known !== undefined) return known
    if (this.#path.includes(value)) return CYCLE
    const before = this.size
    this.#path.push(value)
    const hash = this.#object(value)
    this.#path.pop()
    if (this.size - before >= MIN_REMEMBERED_VALUES) (this.#remembered ??= new Map()).set(value, hash)
    return hash
  }
  #object(value: object): number {
    if (Array.isArray(value)) return this.#items(ARRAY, value)
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype === Object.prototype) return this.#properties(value)
    if (value instanceof Uint8Array) return this.#bytes(value)
    if (value instanceof ActorRef) return this.#string(OPAQUE, value.id)
    if (value instanceof DeferredReply) return mix(OPAQUE, DeferredReply.parts(value)[1])
    if (value instanceof TroupeError) return this.#items(OPAQUE, [value.code, (value as { data?: unknown }).data])
    if (value instanceof Error) return OPAQUE
    if (value instanceof MovedBytes) return this.#object(value.bytes)
    const kind = serializerOf(value)
    // Replicas compare their hashes with those of releases that have no serializer for such a value.
    if (kind?.isOwn) return this.#properties(value)
    if (kind !== undefined) {
      // Troupe's own serializable types pack numbers that are valid only within one process, so only their type tag is
      // hashed.
      const packed = kind.wire === undefined ? kind.pack(value, this.#core) : undefined
      return this.#items(OPAQUE, [kind.tag, packed])
    }
    const native = nativeOf(value, prototype)
    if (native === undefined) return this.#properties(value)
    return this.#items(this.#string(OPAQUE, native.tag), native.parts(value))
  }
  #items(seed: number, items: readonly unknown[]): number {
    let hash = seed
    for (let index = 0; index < items.length; index++) hash = mix(hash, this.hash(items[index]))
    return mix(hash, items.length)
  }
  #properties(value: object): number {
    let sum = 0
    for (const key of Object.keys(value))
      sum = (sum + mix(this.#string(OBJECT, key), this.hash((value as Record<string, unknown>)[key]))) | 0
    return mix(OBJECT, sum)
  }
  #longString(text: string): number {
    const { strings } = this
    if (strings === undefined || strings.size >= MAX_CACHED_STRINGS || text.length > MAX_CACHED_STRING_LENGTH)
      return this.#string(STRING, text)
    const known = this.#earlierStrings!.get(text)
    if (known !== undefined) this.size += Math.floor(text.length / UNITS_PER_VALUE)
    const hash = known ?? this.#string(STRING, text)
    strings.set(text, hash)
    return hash
  }
  #string(seed: number, text: string): number {
    let hash = seed
    for (let index = 0; index < text.length; index++) hash = mix(hash, text.charCodeAt(index))
    this.size += Math.floor(text.length / UNITS_PER_VALUE)
    return mix(hash, text.length)
  }
  #bytes(bytes: Uint8Array): number {
    let hash = BYTES
    for (let index = 0; index < bytes.length; index++) hash = mix(hash, bytes[index]!)
    this.size += Math.floor(bytes.length / UNITS_PER_VALUE)
    return mix(hash, bytes.length)
  }
}
