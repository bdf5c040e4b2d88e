// Implements `moved(bytes)`: bytes that are transferred instead of copied.
//
// Invariants:
// - The bytes are untouched until they are taken, which happens once and detaches every view of their buffer.
// - A view of only part of a buffer is copied instead, because the rest may be in use, as in Node's Buffer pool.
// - The result has the same type that a copy would have (natives.ts).
// - Whatever copies or encodes a MovedBytes takes its bytes. Where that would be wrong, `refusingMoved` prevents it.
import { InvalidCall, describeValue, NotSendable } from '../errors.ts'
import { type FlatNative, nativeKey, nativeOf, nativeTagged } from './natives.ts'
import { describe, serializerKey, type Serializer } from './sendable.ts'
import { sliceBytes } from '../buffers.ts'

export type Bytes = ArrayBuffer | ArrayBufferView<ArrayBuffer>

/**
 * Bytes ready for transfer to another thread: an ArrayBuffer that holds only them, and a tag that names their class,
 * such as Uint8Array or Buffer, so that the receiver can restore it.
 */
export interface BareBytes {
  readonly tag: string
  readonly buffer: ArrayBuffer
}

export class MovedBytes {
  /** The buffer or view to transfer. It stays usable by the sender until `take` is called. */
  readonly bytes: Bytes
  readonly #native: FlatNative

  /** Throws InvalidCall unless the argument holds transferable bytes. */
  constructor(bytes: unknown) {
    const native = nativeOfBytes(bytes)
    if (native === undefined) throw new InvalidCall(`moved: ${noBytes(bytes)}`)
    this.#native = native
    this.bytes = bytes as Bytes
    // Detect shared memory: an ArrayBuffer of any realm has `detached`, but a SharedArrayBuffer does not.
    if (!('detached' in this.buffer)) {
      throw new InvalidCall('moved: these bytes are in a SharedArrayBuffer, which cannot be handed over; pass a copy')
    }
    this.check()
  }

  /** The underlying buffer, which may hold other bytes too. */
  get buffer(): ArrayBuffer {
    return bufferOf(this.bytes)
  }
  get byteLength(): number {
    return this.bytes.byteLength
  }
  /** True if the bytes fill their buffer, so taking them detaches it. A partial view is copied instead. */
  get fillsBuffer(): boolean {
    return this.bytes.byteLength === this.buffer.byteLength
  }

  /** Throws InvalidCall if the buffer is detached or resizable. */
  check(): void {
    const { buffer } = this
    if (buffer.detached) {
      throw new InvalidCall(
        'moved: these bytes have been handed over already, and are no longer here; pass a copy the first time, or send them on from their new place',
      )
    }
    if (buffer.resizable) {
      throw new InvalidCall(
        'moved: these bytes are in a resizable ArrayBuffer, which cannot be handed over; pass the result of transferToFixedLength(), or a copy',
      )
    }
  }

  /** Returns the bytes in a buffer that only the caller owns. Throws InvalidCall like `check`. */
  take(): Bytes {
    return restoreView(this.takeBare())
  }
  takeBare(): BareBytes {
    this.check()
    const { tag } = this.#native
    return {
      tag,
      buffer: this.fillsBuffer ? transferred(this.buffer) : bufferOf(this.#native.copy(this.bytes) as Bytes),
    }
  }
  /** Takes the bytes and frees them, because they have been encoded. */
  discard(): void {
    if (this.fillsBuffer) this.takeBare().buffer.transfer(0)
  }

  /** True if the bytes have already been transferred. */
  get isTransferred(): boolean {
    return this.buffer.detached
  }
  /** Like `take`, but copies bytes that cannot be transferred instead of throwing. They must not be detached. */
  takeOrCopy(): object {
    try {
      return this.take()
    } catch {
      return this.#native.copy(this.bytes)
    }
  }

  /** Makes the wrapper pass for its bytes. An encoder takes them after it has written the parts. */
  get [nativeKey](): FlatNative {
    const parts = (): unknown[] => {
      this.check()
      return this.#native.parts(this.bytes)
    }
    return { ...this.#native, copy: () => this.take(), parts }
  }
  /** A serializer takes precedence over the above. */
  get [serializerKey](): Serializer<MovedBytes> | undefined {
    return refusalReason === undefined ? undefined : { tag: '', copy: refuse, pack: refuse, unpack: refuse }
  }
}

/**
 * Copies an ArrayBuffer or typed array into a transferable buffer, tagged with its class. Undefined for any other
 * value.
 */
export function copiedBytes(value: unknown): BareBytes | undefined {
  const native = nativeOfBytes(value)
  if (native === undefined) return undefined
  const [bytes] = native.parts(value as Bytes) as [Uint8Array]
  return { tag: native.tag, buffer: sliceBytes(bytes, 0, bytes.length).buffer }
}

/** Wraps a transferred buffer in the class that its tag names, such as Uint8Array or Buffer, without a copy. */
export function restoreView({ tag, buffer }: BareBytes): Bytes {
  return (nativeTagged(tag) as FlatNative).make([new Uint8Array(buffer)]) as Bytes
}

function bufferOf(bytes: Bytes): ArrayBuffer {
  return ArrayBuffer.isView(bytes) ? bytes.buffer : bytes
}

export function nativeOfBytes(value: unknown): FlatNative | undefined {
  if (typeof value !== 'object' || value === null || value instanceof MovedBytes) return undefined
  const native = nativeOf(value, Object.getPrototypeOf(value) as object | null)
  return native?.deep === false && native.whole ? native : undefined
}

function noBytes(value: unknown): string {
  const what = typeof value === 'object' && value !== null ? describe(value) : describeValue(value)
  return `${what} cannot be handed over; pass an ArrayBuffer, a typed array, a DataView or a Buffer`
}

/** This realm's `transfer`, so that the resulting buffers belong to this realm. */
const { transfer } = ArrayBuffer.prototype

function transferred(buffer: ArrayBuffer): ArrayBuffer {
  try {
    return transfer.call(buffer)
  } catch (cause) {
    // The memory belongs to WebAssembly, or Node.js has marked it as untransferable.
    throw new InvalidCall('moved: the memory of these bytes belongs to something else; pass a copy', { cause })
  }
}

let refusalReason: string | undefined

/** Calls `run`, in which copying or encoding a MovedBytes throws NotSendable with this reason. */
export function refusingMoved<T>(reason: string, run: () => T): T {
  const outer = refusalReason
  refusalReason = reason
  try {
    return run()
  } finally {
    refusalReason = outer
  }
}
function refuse(): never {
  throw new NotSendable('', `moved(…) (${refusalReason})`)
}
