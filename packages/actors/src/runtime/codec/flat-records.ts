// Flat records: plain objects that hold nothing but short primitives, which most messages with an object are. They are
// written straight into a frame and read straight from it, which takes a third of the time of the general way.
//
//   [number of the shape, as a msgpack uint 16] [each value, as msgpack, in the order of the keys]
//
// Invariants: only a shape that has a number is written so (record-shapes.ts). Anything else takes the general way, with
// equal results. What is read holds no ref, so it belongs to nobody yet and need not wait for its turn to be decoded.
import { readPrimitive, skipPrimitive, writePrimitive } from '../../core/values/primitives.ts'
import { type Fields, readFields } from './fields.ts'
import { uint16 } from './format.ts'
import type { RecordShapes } from './record-shapes.ts'

const UINT_16 = 0xcd
const HEAD_BYTES = 3
/** A list that a dictionary has made longer is not kept. */
const MAX_SPARE_LENGTH = 64

export class FlatRecords {
  readonly #shapes: RecordShapes
  /** A list for fields, so that a flat record allocates nothing. It is taken out while in use, as a getter may send. */
  #spare: unknown[] | undefined = undefined

  constructor(shapes: RecordShapes) {
    this.#shapes = shapes
  }

  /** Writes `value` at `at`, where there is room enough. Gives the end, or -1 when it is no flat record. */
  write(value: object, target: Uint8Array, at: number): number {
    if (Object.getPrototypeOf(value) !== Object.prototype) return -1
    const result = this.writeOrRead(value, target, at)
    return typeof result === 'number' ? result : -1
  }

  /** The same for a plain object. Where it is no flat record, this gives its fields, so nobody reads it again. */
  writeOrRead(value: object, target: Uint8Array, at: number): number | Fields {
    const list = this.#spare ?? []
    this.#spare = undefined
    const length = readFields(value, list)
    const end = this.#writeFields(list, length, target, at)
    if (length <= MAX_SPARE_LENGTH) this.#spare = list
    if (end >= 0) return end
    const fields = list.slice(0, length)
    for (let i = 0; i < length; i++) list[i] = undefined
    return fields
  }

  #writeFields(fields: Fields, length: number, target: Uint8Array, at: number): number {
    const shape = this.#shapes.find(fields, length)
    if (shape < 0) return -1
    let end = at + HEAD_BYTES
    for (let i = 1; i < length && end >= 0; i += 2) end = writePrimitive(fields[i], target, end)
    target[at] = UINT_16
    target[at + 1] = shape >> 8
    target[at + 2] = shape
    return end
  }

  read(bytes: Uint8Array, at: number): Record<string, unknown> {
    const keys = this.#shapes.keysOf(uint16(bytes, at + 1))
    const record: Record<string, unknown> = {}
    at += HEAD_BYTES
    for (const key of keys) {
      record[key] = readPrimitive(bytes, at)
      at = skipPrimitive(bytes, at)
    }
    return record
  }
}
