// The codec of simulations and tests, with which a borrowed result fails if it is used after another encoding. With the
// ordinary codec, such a result silently holds the later value, and only if both were written to the same buffer.
//
// Invariant: at most one borrowed result is valid on a thread, as all its codecs write into msgpackr's one buffer.
import type { BytesInScratchBuffer } from '../../core/platform.ts'
import { Codec } from './codec.ts'
import { MAX_KEPT_BYTES } from './tokens.ts'

/** A byte that starts no msgpack value. Expired buffers are filled with it, so that a late read fails. */
const INVALID_MSGPACK_FILL_BYTE = 0xc1

export class CheckedCodec extends Codec {
  override borrow(value: unknown, shares?: boolean, apart?: object[], isStored?: boolean): BytesInScratchBuffer {
    return guardAgainstUseAfterBufferReuse(super.borrow(value, shares, apart, isStored))
  }
  override encodeIntoReusedBuffer(value: unknown, isStored?: boolean): BytesInScratchBuffer {
    return guardAgainstUseAfterBufferReuse(super.encodeIntoReusedBuffer(value, isStored))
  }
  override borrowShort(list: readonly unknown[]): BytesInScratchBuffer | undefined {
    const short = super.borrowShort(list)
    return short && guardAgainstUseAfterBufferReuse(short)
  }
  override packInto(value: object, target: Uint8Array, at: number): number | BytesInScratchBuffer {
    const result = super.packInto(value, target, at)
    if (typeof result !== 'number') return guardAgainstUseAfterBufferReuse(result)
    currentEncoding?.expire()
    return result
  }
  override transcode(bytes: Uint8Array, start: number, end: number): BytesInScratchBuffer {
    return guardAgainstUseAfterBufferReuse(super.transcode(bytes, start, end))
  }
  override transcodeFlat(bytes: Uint8Array, at: number): BytesInScratchBuffer {
    return guardAgainstUseAfterBufferReuse(super.transcodeFlat(bytes, at))
  }
}

/** An encoded value that the next encoding invalidates. Reading `bytes` then throws, and earlier views hold garbage. */
class EncodingValidUntilNextEncode implements BytesInScratchBuffer {
  readonly start: number
  readonly end: number
  readonly sealed: number
  #bytes: Uint8Array | undefined
  /** True if `bytes` is a private copy. A large value is not copied, as its buffer is never reused. */
  readonly #isCopy: boolean

  constructor({ bytes, start, end, sealed = 0 }: BytesInScratchBuffer) {
    this.#isCopy = end - start <= MAX_KEPT_BYTES
    this.#bytes = this.#isCopy ? Buffer.from(bytes.subarray(start, end)) : bytes
    this.start = this.#isCopy ? 0 : start
    this.end = this.start + end - start
    this.sealed = sealed
  }

  get bytes(): Uint8Array {
    if (this.#bytes === undefined) throw new Error('borrowed bytes were used after another value was encoded')
    return this.#bytes
  }

  expire(): void {
    if (this.#isCopy) this.#bytes?.fill(INVALID_MSGPACK_FILL_BYTE)
    this.#bytes = undefined
  }
}

let currentEncoding: EncodingValidUntilNextEncode | undefined = undefined

function guardAgainstUseAfterBufferReuse(borrowed: BytesInScratchBuffer): EncodingValidUntilNextEncode {
  const loan = new EncodingValidUntilNextEncode(borrowed)
  currentEncoding?.expire()
  return (currentEncoding = loan)
}
