// Flat records are plain objects that hold only short primitives, as most message objects do. They are written directly
// into a frame and read directly from it, in a third of the time of the general encoding.
//
// Layout: [shape number, as a msgpack uint 16] [each value as msgpack, in the order of the keys].
//
// Invariants:
// - Only a shape with a number is written this way (record-shapes.ts). The general encoding gives equal results.
// - A flat record holds no ref, so it needs no owner and can be decoded before its turn.
import { readPrimitive, skipPrimitive, writePrimitive } from '../../core/values/primitives.ts'
import { belongsTo, type Fields } from './fields.ts'
import { uint16 } from './format.ts'
import type { KeyNode, RecordShapes } from './record-shapes.ts'

const UINT_16 = 0xcd
const HEAD_BYTES = 3
/** The reusable field list is dropped if a large object has made it longer than this. */
const MAX_SPARE_LENGTH = 64

export class FlatRecords {
  readonly #shapes: RecordShapes
  /** A reusable field list, so that writing allocates nothing. Unset while in use, as a getter may send a message. */
  #spare: unknown[] | undefined = undefined

  constructor(shapes: RecordShapes) {
    this.#shapes = shapes
  }

  /**
   * Writes an object of short primitives at `at`, which must have enough room. Returns the end offset, or -1 if the
   * object holds other values or its key list has no number yet.
   */
  write(value: object, target: Uint8Array, at: number): number {
    if (Object.getPrototypeOf(value) !== Object.prototype) return -1
    const result = this.writeOrRead(value, target, at)
    if (typeof result === 'number') return result
    this.#shapes.readTable() // Another thread may have numbered the shape.
    return -1
  }

  /**
   * Writes a plain object as a flat record and returns the end offset. If the object does not qualify, returns its
   * fields for the general encoder, so that getters do not run twice. Each field is written as it is read, so a getter
   * must not write to `target`.
   */
  writeOrRead(value: object, target: Uint8Array, at: number): number | Fields {
    const list = this.#spare ?? []
    this.#spare = undefined
    let length = 0
    let node: KeyNode | undefined = this.#shapes.root
    let end = at + HEAD_BYTES
    for (const key in value) {
      const field = (value as Record<string, unknown>)[key]
      if (!belongsTo(value, key, field)) continue
      list[length++] = key
      list[length++] = field
      node = end < 0 ? undefined : node?.child(key)
      if (node !== undefined) end = writePrimitive(field, target, end)
    }
    if (length <= MAX_SPARE_LENGTH) this.#spare = list
    if (end < 0 || node === undefined || node.shape < 0) return takeFields(list, length)
    target[at] = UINT_16
    target[at + 1] = node.shape >> 8
    target[at + 2] = node.shape
    return end
  }

  read(bytes: Uint8Array, at: number): Record<string, unknown> {
    const keys = this.#shapes.keysOf(uint16(bytes, at + 1))
    const record: Record<string, unknown> = {}
    at += HEAD_BYTES
    for (let i = 0; i < keys.length; i++) {
      record[keys[i]!] = readPrimitive(bytes, at)
      at = skipPrimitive(bytes, at)
    }
    return record
  }
}

/** Moves the fields out of the reusable list, so that it keeps no object alive. */
function takeFields(list: unknown[], length: number): Fields {
  const fields = list.slice(0, length)
  for (let i = 0; i < length; i++) list[i] = undefined
  return fields
}
