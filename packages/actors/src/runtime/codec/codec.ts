// The local dialect: values as msgpack frames between threads of one process. It accepts and refuses what the copy
// within a thread does, with the same result and the same path in errors (`test/values.conformance.test.ts`).
//   encode:  value → tokens (lower.ts) → msgpackr (tokens.ts), with shapes of the whole process (record-shapes.ts)
//   decode:  plain tree (decoder.ts) → value (raise.ts), which is skipped for a tree that holds plain data only
// The first byte tells it from the wire dialect, for other processes (wire-codec.ts). TRUST: bytes of another process
// were scanned (wire-scan.ts). All others must come from this process's encoder, as they run users' codecs and rebuild
// cycles.
// Invariants: a frame refers only to the table of shapes, so any thread may decode it, also later or twice. A decoded
// value shares no bytes with it. A frame stays in msgpackr's buffer until the next encode.

import { NOT_PRIMITIVE, PRIMITIVE_BYTES, readPrimitive, writePrimitive } from '../../core/values/primitives.ts'
import type { Packed } from '../../core/platform.ts'
import type { TravelKind } from '../../core/values/sendable.ts'
import type { WireNames } from '../../core/values/wire-form.ts'
import { Decoder } from './decoder.ts'
import { FlatRecords } from './flat-records.ts'
import { findLoss } from './losses.ts'
import { Lowering } from './lower.ts'
import { hasMarks, Raising } from './raise.ts'
import { RecordShapes } from './record-shapes.ts'
import type { SharedTable } from './shared-table.ts'
import { Encoder } from './tokens.ts'
import { WireCodec } from './wire-codec.ts'
import { WIRE } from './wire-scan.ts'

const NEW_BUFFER_BYTES = 8192
/** A buffer that one large frame made larger than this is not kept for the small ones. */
const KEPT_BYTES = 1024 * 1024
/** Frames up to this are copied byte by byte, which beats a call to copy them. */
const BY_HAND_BYTES = 64
/**
 * In place of the scratch memory while what was decoded there is raised: nothing fits in, so whoever decodes meanwhile
 * has another.
 */
const IN_USE = Buffer.alloc(0)

export class Codec {
  /** Of the value decoded last: an estimate of its memory, and how many instances of classes it holds. */
  readonly decoded = { bytes: 0, kinds: 0 }
  readonly #kinds: readonly TravelKind<unknown>[]
  readonly #lowering: Lowering
  readonly #flat: FlatRecords
  readonly #encoder = new Encoder(true)
  readonly #decoder: Decoder
  readonly #wireDecoder = new Decoder()
  readonly #names: WireNames | undefined
  readonly #wire: WireCodec | undefined
  readonly #small = new Uint8Array(PRIMITIVE_BYTES)
  readonly #packed: Packed = { bytes: this.#small, start: 0, end: 0 }
  #scratch = Buffer.alloc(NEW_BUFFER_BYTES)

  /** The kinds are numbered by their place: the same list on every thread. `names`: in a node, for the others. */
  constructor(table: SharedTable, kinds: readonly TravelKind<unknown>[], from?: unknown, names?: WireNames) {
    this.#kinds = kinds
    const shapes = new RecordShapes(table)
    this.#flat = new FlatRecords(shapes)
    this.#lowering = new Lowering(kinds, from, { shapes })
    this.#decoder = new Decoder(shapes)
    this.#names = names
    if (names !== undefined) this.#wire = new WireCodec(kinds, from, names)
  }

  /** `value` as a frame, valid until the next encode. Throws NotSendable with the path to what cannot travel. */
  encode(value: unknown): Uint8Array {
    const { bytes, start, end } = this.pack(value)
    return bytes.subarray(start, end)
  }

  /** The same without a view, which costs a fifth of a small frame: where the frame stands until the next encode. */
  pack(value: unknown): Packed {
    return this.#primitive(value) ? this.#packed : this.#encoder.tokens(this.#lowering.lower(value))
  }

  /** Writes a flat record at `at`, and gives its end. Any other object is packed. Throws NotSendable. */
  packInto(value: object, target: Uint8Array, at: number): number | Packed {
    if (Object.getPrototypeOf(value) !== Object.prototype) return this.pack(value)
    const result = this.#flat.writeOrRead(value, target, at)
    return typeof result === 'number' ? result : this.#encoder.tokens(this.#lowering.lower(value, result))
  }

  /** Names the first thing in a value that `pack` has taken, but that would arrive changed, such as a getter. */
  findLoss(value: unknown): string | undefined {
    return findLoss(value)
  }

  #primitive(value: unknown): boolean {
    const place = this.#packed
    place.bytes = this.#small
    place.start = 0
    place.end = writePrimitive(value, this.#small, 0)
    return place.end >= 0
  }

  /** The same for another node, whose processes share nothing with this one. Throws NotSendable. */
  packWire(value: unknown): Packed {
    return this.#primitive(value) ? this.#packed : this.#wire!.pack(value)
  }
  /**
   * Arguments that were packed, in either dialect, as another node can read them; valid until the next call. Raises
   * nothing.
   */
  transcode(bytes: Uint8Array, start: number, end: number): Packed {
    if (bytes[start] === WIRE || readPrimitive(bytes, start) !== NOT_PRIMITIVE) return { bytes, start, end }
    return this.#wire!.transcode(this.#tree(this.#decoder, bytes, start, end))
  }
  /** The same of one flat record. */
  transcodeFlat(bytes: Uint8Array, at: number): Packed {
    return this.#wire!.transcode(this.#flat.read(bytes, at))
  }

  writeFlat(value: object, target: Uint8Array, at: number): number {
    return this.#flat.write(value, target, at)
  }
  readFlat(bytes: Uint8Array, at: number): unknown {
    return this.#flat.read(bytes, at)
  }

  /** The value of the frame at [start, end); `to` gets it. */
  decode(bytes: Uint8Array, start: number, end: number, to: unknown): unknown {
    const primitive = readPrimitive(bytes, start)
    if (primitive !== NOT_PRIMITIVE) return this.#noted(primitive, end - start, 0)
    const isWire = bytes[start] === WIRE
    const decoder = isWire ? this.#wireDecoder : this.#decoder
    const tree = this.#tree(decoder, bytes, isWire ? start + 1 : start, end)
    const { heapBytes } = decoder
    if (!hasMarks(tree)) return this.#noted(tree, heapBytes, 0)
    const raising = new Raising(this.#kinds, to, isWire ? this.#names : undefined)
    return this.#noted(this.#raised(raising, tree[1]), heapBytes, raising.instances)
  }
  #noted(value: unknown, bytes: number, kinds: number): unknown {
    this.decoded.bytes = bytes
    this.decoded.kinds = kinds
    return value
  }
  /**
   * Bytes of the tree lie in the scratch memory until they are raised, and a codec of the user's may decode before
   * that.
   */
  #raised(raising: Raising, root: unknown): unknown {
    const scratch = this.#scratch
    this.#scratch = IN_USE
    try {
      return raising.value(root)
    } finally {
      this.#scratch = scratch
    }
  }
  #tree(decoder: Decoder, bytes: Uint8Array, start: number, end: number): unknown {
    const size = end - start
    return decoder.tree(this.#copied(bytes, start, size), size)
  }

  /** The frame in memory of this thread: shared memory may not be given to text decoders. */
  #copied(bytes: Uint8Array, start: number, size: number): Buffer {
    if (size > this.#scratch.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(size, NEW_BUFFER_BYTES))
      larger.set(bytes.subarray(start, start + size))
      if (size <= KEPT_BYTES) this.#scratch = larger
      return larger
    }
    const scratch = this.#scratch
    if (size > BY_HAND_BYTES) scratch.set(bytes.subarray(start, start + size))
    else for (let i = 0; i < size; i++) scratch[i] = bytes[start + i]!
    return scratch
  }
}
