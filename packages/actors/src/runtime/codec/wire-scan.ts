// Validates an argument body from another process before it is decoded. `Codec.decode` can decode an accepted body in
// time and memory bounded by its size, and only a user's codec can then fail.
//
// Invariants:
// - The scan takes one step for each value, and one for each byte of a string.
// - The value's estimated memory is at most 4 MiB plus 32 times its bytes. Empty maps would take 64 times their bytes.
// - The value is nested no deeper than a local value may be.
// - A system kind has exactly the items of its wire schema (core/values/wire-schema.ts), and only admitted names.
import { MAX_SHORT_STRING_LENGTH } from '../../core/values/primitives.ts'
import { assertNever } from '../../core/platform.ts'
import { MAX_SEALED_DEPTH } from '../../core/values/sealed.ts'
import type { Serializer } from '../../core/values/sendable.ts'
import { MAX_DEPTH } from '../../core/values/walk.ts'
import { isList, itemsOf, type WireField } from '../../core/values/wire-schema.ts'
import { ARRAY_16, FIX_ARRAY, FIX_MAP, MAP_16, WIRE } from './format.ts'
import { SLOT_BYTES } from './wire-bytes.ts'
import { type BodyShape, WireMarks } from './wire-marks.ts'

/** The deepest nesting accepted from a peer: a value's limit, plus the arrays that type tags add at root and leaves. */
const MAX_SCAN_DEPTH = MAX_DEPTH + 3
const ARRAY_BYTES = 40
const OBJECT_BYTES = 64
const BASE_HEAP_BYTES = 4 * 1024 * 1024
const HEAP_FACTOR = 32
/** The maximum size in bytes of a thread, protocol or enum name inside a system value, such as an actor ref. */
const MAX_NAME_BYTES = 64 * 1024

/** Registers a peer's thread and protocol names. Each method returns false if a name is invalid or over the quota. */
export interface WireAdmission {
  place(text: string): boolean
  protocol(text: string): boolean
}

export class WireScan extends WireMarks {
  readonly #kinds: readonly Serializer<unknown>[]
  #names: WireAdmission | undefined = undefined
  #depth = 0
  /** The scanner for `Sealed` (pre-encoded) values nested in the current body, created on first use. */
  #within: WireScan | undefined = undefined
  /** How many `Sealed` (pre-encoded) values enclose the data that this scanner reads. Limited to MAX_SEALED_DEPTH. */
  readonly #level: number

  constructor(kinds: readonly Serializer<unknown>[], level = 0) {
    super()
    this.#kinds = kinds
    this.#level = level
  }

  /** Validates PACKED arguments that fill [start, end), and returns their top-level type. Throws BadFrame. */
  body(bytes: Uint8Array, start: number, end: number, names: WireAdmission): BodyShape {
    this.begin(bytes, start, end)
    this.#names = names
    this.#depth = 0
    if (this.token() !== WIRE) {
      this.primitives(bytes, start, end, 1)
      return 'other'
    }
    const shape = this.#root()
    this.#ended()
    if (this.heap > BASE_HEAP_BYTES + HEAP_FACTOR * (end - start)) {
      throw this.bad(`${end - start} bytes of so many small parts that they would take ${this.heap} of memory`)
    }
    return shape
  }

  /** Validates that [start, end) holds exactly `count` PRIMITIVES arguments. Throws BadFrame. */
  primitives(bytes: Uint8Array, start: number, end: number, count: number): void {
    this.begin(bytes, start, end)
    for (let left = count; left > 0; left--) this.#primitive()
    this.#ended()
  }
  /** Validates one primitive as core/values/primitives.ts reads it, so a string must be short and ASCII. */
  #primitive(): void {
    const token = this.token()
    if (token < 0x40 || token >= 0xe0) return
    if (token >= 0xa0 && token < 0xc0) return this.ascii(token & 31)
    if (token === 0xd9) {
      const length = this.length(1)
      if (length > MAX_SHORT_STRING_LENGTH) throw this.bad(`a string of ${length} bytes among short primitives`)
      return this.ascii(length)
    }
    const isLarge = token < 0xa0 || token === 0xcf || token === 0xd3 || token === 0xda || token === 0xdb
    if (isLarge || !this.leaf(token)) throw this.bad(`no short primitive (0x${token.toString(16)})`)
  }
  #ended(): void {
    if (this.at !== this.end) throw this.bad(`${this.end - this.at} bytes more than the arguments take`)
  }

  /** Validates the outermost value, and unwraps the MARKED array that encloses it if it has type-tagged parts. */
  #root(): BodyShape {
    const start = this.at
    const items = this.arrayLength(this.token())
    if (items < 1 || !this.isRootMark()) {
      this.at = start
      return this.value()
    }
    if (items !== 2) throw this.bad('more than one tree')
    this.marked = true
    this.#depth = 1
    return this.value()
  }

  protected override value(): BodyShape {
    this.heap += SLOT_BYTES
    const token = this.token()
    if ((token & 0xf0) === FIX_ARRAY) return this.#array(token & 15)
    if ((token & 0xf0) === FIX_MAP) return this.#map(token & 15)
    if (this.leaf(token)) return 'other'
    if (token === ARRAY_16 || token === ARRAY_16 + 1) return this.#array(this.arrayLength(token))
    if (token === MAP_16 || token === MAP_16 + 1) return this.#map(this.length(token === MAP_16 ? 2 : 4))
    throw this.bad(`an unknown kind of value (0x${token.toString(16)})`)
  }
  #array(count: number): BodyShape {
    this.#enter(count)
    this.heap += ARRAY_BYTES
    let shape: BodyShape = 'array'
    if (this.marked && count > 0 && this.isMark()) shape = this.parts(count - 1)
    else {
      this.objectCount++
      for (let left = count; left > 0; left--) {
        left = this.skipSimpleItems(left, false)
        if (left > 0) this.value()
      }
    }
    this.#depth--
    return shape
  }
  #map(count: number): BodyShape {
    this.#enter(2 * count)
    this.heap += OBJECT_BYTES
    this.objectCount++
    for (let left = 2 * count; left > 0; left--) {
      left = this.skipSimpleItems(left, true)
      if (left % 2 === 1) this.value()
      else if (left > 0) this.anyString('a key')
    }
    this.#depth--
    return 'object'
  }
  /** Descends into a container of `count` values, and checks the depth and the remaining bytes. */
  #enter(count: number): void {
    if (++this.#depth > MAX_SCAN_DEPTH) throw this.bad(`values nested more than ${MAX_SCAN_DEPTH} levels deep`)
    this.need(count)
  }

  // ── instances ───────────────────────────────────────────────────────────────────────────────────────────────

  protected override instance(): void {
    const named = this.stringLength()
    if (named >= 0) {
      this.text(named) // The name of a user's codec.
      return void this.value()
    }
    const schema = this.#kinds[this.integer(0, this.#kinds.length - 1)]!.wire
    if (schema === undefined) throw this.bad('an instance that does not leave its process')
    if (!isList(schema)) return this.#field(schema)
    const absent = itemsOf(schema) - this.arrayLength(this.token())
    if (absent !== 0 && !(absent === 1 && schema.at(-1) === 'true or absent'))
      throw this.bad('no array of so many items as its kind has')
    this.objectCount++
    for (let at = 0; at < schema.length - absent; at++) this.#field(schema[at]!)
  }
  #field(field: WireField): void {
    if (typeof field === 'object') {
      if ('least' in field) return void this.integer(field.least, field.most)
      if (!field.oneOf.includes(this.string('a choice', MAX_NAME_BYTES))) throw this.bad('an unknown choice')
      return
    }
    switch (field) {
      case 'protocol':
        return this.#admit(this.#names!.protocol(this.string('a protocol', MAX_NAME_BYTES)))
      case 'place or none':
        if (this.at < this.end && this.bytes[this.at] === 0xc0) return void this.at++
        return this.#threadName()
      case 'channel':
        this.#threadName()
        return void this.integer(1, 2 ** 36 - 1)
      case 'place':
        return this.#threadName()
      case 'moment':
        return void this.number()
      case 'body':
        return this.#sealed()
      case 'text':
        return void this.string('a text', this.end)
      case 'true or absent':
        if (this.token() !== 0xc3) throw this.bad('a flag that is not true')
        return
    }
    return assertNever(field)
  }
  /**
   * Validates a sealed value (one that is already serialized and carried as bytes), such as a moving actor's state. It
   * has its own depth limit, and may contain further sealed values.
   */
  #sealed(): void {
    if (this.#level === MAX_SEALED_DEPTH) throw this.bad(`a value that is sealed more than ${MAX_SEALED_DEPTH} times`)
    const start = this.octets()
    const within = (this.#within ??= new WireScan(this.#kinds, this.#level + 1))
    within.body(this.bytes, start, this.at, this.#names!)
    this.heap += within.heap
  }
  #threadName(): void {
    this.#admit(this.#names!.place(this.string('a thread', MAX_NAME_BYTES)))
  }
  #admit(allowed: boolean): void {
    if (!allowed) throw this.bad('an invalid name, or more names than a process may have')
  }
}
