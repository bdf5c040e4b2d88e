// A sealed value stays encoded on its way to another thread, until the code that defines its classes is loaded there.
//
// Invariants:
// - Within a process, a sealed value is bare bytes in the local encoding.
// - Between nodes, it uses the wire encoding, so any process may hold or forward it.
// - It is validated on arrival (runtime/codec/wire-scan.ts). A peer cannot make this node decode unvalidated bytes.
import { FIRST_REMOTE_THREAD, type Pins, SHARES } from '../platform.ts'
import { InvalidCall } from '../errors.ts'
import { serializerKey, type Serializer } from './sendable.ts'
import type { ValueReceiver, ValueThread } from './thread.ts'

/** The size of the pooled buffer from which the bytes of small `Sealed` (pre-encoded) values are allocated. */
const BLOCK_BYTES = 16 * 1024
/** A pre-serialized value of up to this size gets a buffer of its own, instead of a slice of the pooled buffer. */
const MIN_SHARED_BYTES = 64
/** A pre-serialized value above this size gets a buffer of its own, instead of a slice of the pooled buffer. */
const MAX_SHARED_BYTES = 2 * 1024
let block = new Uint8Array(BLOCK_BYTES)
let used = 0
/**
 * Copies the bytes of a pre-serialized value. They are immutable, so short ones share a block, which is cheaper than a
 * buffer each. The result is never a Buffer, which serializes as a different type.
 */
function copyBytes(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
  const length = end - start
  if (length <= MIN_SHARED_BYTES || length > MAX_SHARED_BYTES) return new Uint8Array(bytes.subarray(start, end))
  if (used + length > BLOCK_BYTES) {
    block = new Uint8Array(BLOCK_BYTES)
    used = 0
  }
  const copy = new Uint8Array(block.buffer, used, length)
  used += length
  copy.set(bytes.subarray(start, end))
  return copy
}

/**
 * How deeply sealed values (values kept serialized in transit) may nest inside each other in a message to another node.
 */
export const MAX_SEALED_DEPTH = 4

export class Sealed {
  readonly bytes: Uint8Array
  /** An upper bound on how deeply pre-serialized (`Sealed`) values nest inside this one, counting this one. */
  readonly levels: number
  constructor(bytes: Uint8Array, levels = MAX_SEALED_DEPTH) {
    this.bytes = bytes
    this.levels = levels
  }
  declare readonly [serializerKey]: Serializer<Sealed>
}
export const sealedSerializer: Serializer<Sealed> = {
  tag: 'sealed',
  wire: 'body',
  /** A `Sealed` holds only immutable serialized bytes, so a receiver on the same thread can share it. */
  copy: sealed => sealed,
  pack: ({ bytes }) => bytes,
  /** Copies the bytes, because they belong to the decoder. */
  unpack: plain => new Sealed(copyBytes(plain as Uint8Array)),
}
Object.defineProperty(Sealed.prototype, serializerKey, { value: sealedSerializer })

/** Encodes a value into its own buffer, for threads of this process. The caller pins shared buffers. Throws NotSendable. */
export function packed({ platform }: ValueThread, value: unknown, apart?: object[]): Uint8Array {
  return platform.codec.encode(value, true, apart)
}
/** A value that is encoded for this process. */
export type LocalSealed = Uint8Array | SealedWithBuffers
interface SealedWithBuffers {
  readonly bytes: Uint8Array
  /** Keeps the shared buffers that the value refers to. */
  readonly pins: Pins | undefined
  /** Its large byte arrays. They need no user's code, so only the frame copies them, once on each side. */
  readonly apart: readonly object[]
}

/** Encodes a value for a thread of this process to decode later, once. Send it before the value changes. Throws NotSendable. */
export function sealedLocally(core: ValueThread, value: object): LocalSealed {
  const apart: object[] = []
  const bytes = packed(core, value, apart)
  const pins = bytes[0] === SHARES ? core.platform.sharing!.pinsOf(bytes, bytes.length) : undefined
  return pins === undefined && apart.length === 0 ? bytes : { bytes, pins, apart }
}

/**
 * Deserializes a value that the thread `from` sent pre-serialized, for the receiver `to`. A primitive is returned as it
 * is.
 */
export function unsealedFrom(value: unknown, to: ValueReceiver, from: number): unknown {
  if (from < FIRST_REMOTE_THREAD && typeof value === 'object' && value !== null && 'apart' in value) {
    const { bytes, apart } = value as SealedWithBuffers
    return to.core.platform.codec.decode(bytes, 0, bytes.length, to, apart)
  }
  const bytes = value instanceof Sealed ? value.bytes : value
  if (!(bytes instanceof Uint8Array)) return value
  if (bytes === value && from >= FIRST_REMOTE_THREAD) throw new InvalidCall('another node has sent invalid data')
  return unsealed(to, bytes)
}

/**
 * Serializes a value now, so that any node can decode it later. Throws NotSendable. An object without a prototype stays
 * so only for `use: 'message'`, as all releases must read the same value from a log or a disk.
 */
export function sealedBy(core: ValueThread, value: unknown, use: 'stored' | 'message' = 'stored'): Sealed {
  const { codec, node } = core.platform
  const isStored = use === 'stored'
  const borrowed =
    node === undefined ? codec.borrow(value, false, undefined, isStored) : codec.encodeIntoReusedBuffer(value, isStored)
  const { bytes, start, end, sealed: within = 0 } = borrowed
  return new Sealed(copyBytes(bytes, start, end), within + 1)
}
export function unsealed(to: ValueReceiver, bytes: Uint8Array): unknown {
  return to.core.platform.codec.decode(bytes, 0, bytes.length, to)
}
