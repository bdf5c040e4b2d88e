// Writes and reads a short list of small primitives and refs in one pass: the arguments of most system calls, and of
// messages that carry a ref.
//
// Invariants:
// - The bytes are valid in the local dialect, so the general decoder and `transcode` read them too.
// - Only lists that Troupe has made are written. They have no getters, holes or named properties.
// - No user code runs, and packing or unpacking these kinds has no effect. So the general codec can start over.
import type { Packed } from '../../core/platform.ts'
import {
  MAX_PRIMITIVE_BYTES,
  NOT_PRIMITIVE,
  readPrimitive,
  skipPrimitive,
  writePrimitive,
} from '../../core/values/primitives.ts'
import { type Serializer, serializerKey } from '../../core/values/sendable.ts'
import { VALUE_BYTES } from './decoder.ts'
import { FIX_ARRAY, FIX_STRING } from './format.ts'
import { isMark, KIND, MARKED } from './marks.ts'

/** The kinds that pack to a number, or to at most four. */
const TAGS = new Set(['ref', 'thread number', 'moment'])
/** The most that the first byte of an array can count. */
const MAX_ITEMS = 15
const MARK_BYTES = 4
const ROOT_MARK = markWord(MARKED, 2)
const KIND_MARK = markWord(KIND, 3)

export class ShortLists {
  /** The class instances in the last list that was read. */
  instances = 0
  /** The memory of that list, as `Decoder.heapBytes` estimates it. */
  heapBytes = 0
  readonly #kinds: readonly (Serializer<unknown> | undefined)[]
  readonly #from: unknown
  readonly #packed: Packed = { bytes: new Uint8Array((MAX_ITEMS + 1) * MAX_PRIMITIVE_BYTES), start: 0, end: 0 }

  constructor(kinds: readonly Serializer<unknown>[], from: unknown) {
    this.#kinds = kinds.map(kind => (TAGS.has(kind.tag) ? kind : undefined))
    this.#from = from
    writeWord(ROOT_MARK, this.#packed.bytes, 0)
  }

  /** Returns undefined if the list needs the general encoder. The result is valid until the next call. */
  write(list: readonly unknown[]): Packed | undefined {
    if (list.length > MAX_ITEMS || isMark(list[0])) return undefined
    const packed = this.#packed
    const { bytes } = packed
    let at = MARK_BYTES
    bytes[at++] = FIX_ARRAY | list.length
    for (let i = 0; i < list.length && at >= 0; i++) {
      const item = list[i]
      // -0 needs a mark to be transcoded, and a repeated object needs a back-reference.
      if (typeof item !== 'object' || item === null) at = Object.is(item, -0) ? -1 : writePrimitive(item, bytes, at)
      else at = list.indexOf(item) < i ? -1 : this.#writeKind(item, bytes, at)
    }
    packed.end = at
    return at < 0 ? undefined : packed
  }

  #writeKind(item: object, bytes: Uint8Array, at: number): number {
    let number: number
    let plain: number | unknown[]
    try {
      const kind = (Object.getPrototypeOf(item) as { [serializerKey]?: Serializer<unknown> } | null)?.[serializerKey]
      if (kind === undefined || (number = this.#kinds.indexOf(kind)) < 0) return -1
      plain = kind.pack(item, this.#from) as number | unknown[]
    } catch {
      return -1 // the general encoder reports the error, with its path
    }
    at = writePrimitive(number, bytes, writeWord(KIND_MARK, bytes, at))
    if (typeof plain === 'number') return writePrimitive(plain, bytes, at)
    bytes[at++] = FIX_ARRAY | plain.length
    for (let i = 0; i < plain.length; i++) {
      if (typeof plain[i] !== 'number') return -1 // the name of a remote thread
      at = writePrimitive(plain[i], bytes, at)
    }
    return at
  }

  /** Returns undefined if the value at `start` needs the general decoder. */
  read(bytes: Uint8Array, start: number, to: unknown): unknown[] | undefined {
    let at = start + MARK_BYTES
    if ((bytes[at]! & ~MAX_ITEMS) !== FIX_ARRAY || readWord(bytes, start) !== ROOT_MARK) return undefined
    const list = new Array<unknown>(bytes[at++]! & MAX_ITEMS)
    let values = 3 + list.length
    this.instances = 0
    for (let i = 0; i < list.length; i++) {
      if (bytes[at] !== KIND_MARK >>> 24) {
        if ((list[i] = readPrimitive(bytes, at)) === NOT_PRIMITIVE || (i === 0 && isMark(list[0]))) return undefined
        at = skipPrimitive(bytes, at)
        continue
      }
      const kind = this.#kinds[bytes[at + MARK_BYTES]!]
      if (kind === undefined || readWord(bytes, at) !== KIND_MARK) return undefined
      at += MARK_BYTES + 1
      const isList = (bytes[at]! & ~MAX_ITEMS) === FIX_ARRAY
      const parts = new Array<unknown>(isList ? bytes[at++]! & MAX_ITEMS : 1)
      for (let n = 0; n < parts.length; n++, at = skipPrimitive(bytes, at))
        if (typeof (parts[n] = readPrimitive(bytes, at)) !== 'number') return undefined
      list[i] = kind.unpack(isList ? parts : parts[0], to)
      values += isList ? 3 + parts.length : 3
      this.instances++
    }
    this.heapBytes = at - start + VALUE_BYTES * values
    return list
  }
}

/** The first four bytes of a mark: the header of its array, and its name of two characters. */
function markWord(name: string, length: number): number {
  return ((FIX_ARRAY | length) << 24) | ((FIX_STRING | 2) << 16) | name.charCodeAt(1)
}

function writeWord(word: number, bytes: Uint8Array, at: number): number {
  for (let shift = 24; shift >= 0; shift -= 8) bytes[at++] = word >> shift
  return at
}

function readWord(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}
