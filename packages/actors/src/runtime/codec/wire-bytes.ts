// A cursor that validates plain msgpack from another process without building values. The base class of wire-scan.ts.
//
// Invariants:
// - `at` never passes `end`, and no byte beyond `end` is read.
// - Every step advances, so a scan takes time proportional to the bytes.
// - `heap` estimates the memory that the values read so far will take once decoded.
// - Any encoding that this version does not write throws BadFrame.
// - Only names and non-ASCII strings cause allocations.
import { TroupeError } from '../../core/errors.ts'
import { isUtf8 } from 'node:buffer'

/** The error for an invalid frame or record from another process. It closes only the link to that process. */
export class BadFrame extends TroupeError {
  readonly what: string
  /** The byte offset in the frame or record at which the fault was found. */
  readonly at: number
  constructor(what: string, at: number) {
    super('bad-frame', `a frame from another process is invalid at byte ${at}: ${what}`)
    this.what = what
    this.at = at
  }
}

// Estimates of the heap memory that values take. Each value also takes a slot in its container.
export const SLOT_BYTES = 8
export const STRING_BYTES = 24
const DOUBLE_BYTES = 16
const BIGINT_BYTES = 24

/** By its first byte: the encoded size of null, a boolean or an integer of up to 32 bits. 0 for any other value. */
const SCALAR_SIZES = new Uint8Array(256).fill(1, 0, 0x80).fill(1, 0xe0)
for (const token of [0xc0, 0xc2, 0xc3]) SCALAR_SIZES[token] = 1
SCALAR_SIZES.set([2, 3, 5], 0xcc)
SCALAR_SIZES.set([2, 3, 5], 0xd0)

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const NOTHING = new Uint8Array(0)

export class WireBytes {
  protected bytes: Uint8Array = NOTHING
  protected view: DataView = new DataView(NOTHING.buffer)
  protected at = 0
  protected end = 0
  protected heap = 0

  protected begin(bytes: Uint8Array, start: number, end: number): void {
    if (bytes !== this.bytes) {
      this.bytes = bytes
      this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    }
    this.at = start
    this.end = end
    this.heap = 0
  }
  protected bad(what: string): BadFrame {
    return new BadFrame(what, this.at)
  }

  /** Throws BadFrame unless at least `bytes` bytes remain. */
  protected need(bytes: number): void {
    if (bytes > this.end - this.at) throw this.#truncated(bytes)
  }
  #truncated(bytes: number): BadFrame {
    return this.bad(`a value of ${bytes} bytes or more ends beyond its frame`)
  }
  /** Advances by `bytes` bytes, and returns the offset at which they start. */
  protected skip(bytes: number): number {
    const { at } = this
    if (bytes > this.end - at) throw this.#truncated(bytes)
    this.at = at + bytes
    return at
  }
  protected token(): number {
    if (this.at >= this.end) throw this.#truncated(1)
    return this.bytes[this.at++]!
  }
  /** Reads a length field that is `size` bytes wide. */
  protected length(size: 1 | 2 | 4): number {
    const at = this.skip(size)
    return size === 1 ? this.bytes[at]! : size === 2 ? this.view.getUint16(at) : this.view.getUint32(at)
  }

  /**
   * Skips scalars and short ASCII strings, which make up most of a message, and stops before anything else. `left` items
   * of an array or map remain, keys included. Returns how many remain afterwards.
   */
  protected skipSimpleItems(left: number, isMap: boolean): number {
    const { bytes, end } = this
    let { at, heap } = this
    for (; left > 0 && at < end; left--) {
      const token = bytes[at]!
      const isKey = isMap && left % 2 === 0
      const isString = token >= 0xa0 && token < 0xc0
      const next = at + (isString ? 1 + (token & 31) : SCALAR_SIZES[token]!)
      if (next === at || next > end || (isKey && !isString)) break
      if (isString) {
        let bits = 0
        for (let index = at + 1; index < next; index++) bits |= bytes[index]!
        if (bits > 0x7f) break
        heap += STRING_BYTES + (token & 31)
      }
      if (!isKey) heap += SLOT_BYTES
      at = next
    }
    this.at = at
    this.heap = heap
    return left
  }

  /** Skips the primitive that starts with `token`. Returns false if the token starts another kind of value. */
  protected leaf(token: number): boolean {
    if (SCALAR_SIZES[token] !== 0) {
      this.skip(SCALAR_SIZES[token]! - 1)
      return true
    }
    if (token >= 0xa0 && token < 0xc0) {
      this.text(token & 31)
      return true
    }
    switch (token) {
      case 0xcb:
        this.heap += DOUBLE_BYTES
        this.skip(8)
        return true
      case 0xcf:
      case 0xd3:
        this.heap += BIGINT_BYTES
        this.skip(8)
        return true
      case 0xd4:
        if (this.length(2) !== 0) throw this.bad('an extension that is not for undefined')
        return true
      case 0xd9:
      case 0xda:
      case 0xdb:
        this.text(this.length(token === 0xd9 ? 1 : token === 0xda ? 2 : 4))
        return true
      default:
        return false
    }
  }

  /** Returns the length of the array that starts with `token`, or -1 if the token starts no array. */
  protected arrayLength(token: number): number {
    if (token >= 0x90 && token < 0xa0) return token & 15
    return token === 0xdc ? this.length(2) : token === 0xdd ? this.length(4) : -1
  }

  // ── strings ─────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Reads a string's header and returns its length in bytes. Returns -1, and consumes nothing, if there is no string.
   */
  protected stringLength(): number {
    if (this.at >= this.end) return -1
    const token = this.bytes[this.at]!
    if (token >= 0xa0 && token < 0xc0) {
      this.at++
      this.need(token & 31)
      return token & 31
    }
    if (token < 0xd9 || token > 0xdb) return -1
    this.at++
    const length = this.length(token === 0xd9 ? 1 : token === 0xda ? 2 : 4)
    this.need(length)
    return length
  }
  /** Skips the bytes of a string, which must be valid UTF-8. */
  protected text(length: number): void {
    const start = this.skip(length)
    const { bytes, at } = this
    this.heap += STRING_BYTES + length
    let ascii = start
    while (ascii < at && bytes[ascii]! < 0x80) ascii++
    if (ascii < at && !isUtf8(bytes.subarray(ascii, at))) {
      this.at = ascii
      throw this.bad('a string that is not UTF-8')
    }
  }
  /** Skips the bytes of a string, which must be ASCII. */
  protected ascii(length: number): void {
    for (let at = this.skip(length); at < this.at; at++) {
      if (this.bytes[at]! > 0x7f) throw this.bad('a short string that is not ASCII')
    }
  }
  /** Skips a string with its header. `what` names it in the error if there is none. */
  protected anyString(what: string): void {
    const length = this.stringLength()
    if (length < 0) throw this.bad(`${what} is not a string`)
    this.text(length)
  }
  /** Reads a string of at most `max` bytes. `what` names it in errors. */
  protected string(what: string, max: number): string {
    const length = this.stringLength()
    if (length < 0 || length > max) throw this.bad(`${what} is not a string of at most ${max} bytes`)
    const start = this.at
    this.text(length)
    return decoder.decode(this.bytes.subarray(start, this.at))
  }

  // ── numbers ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Reads a number. Throws BadFrame for any other value, including a bigint. */
  protected number(): number {
    const { view } = this
    const token = this.token()
    if (token < 0x80) return token
    if (token >= 0xe0) return token - 0x100
    switch (token) {
      case 0xcb:
        return view.getFloat64(this.skip(8))
      case 0xcc:
        return view.getUint8(this.skip(1))
      case 0xcd:
        return view.getUint16(this.skip(2))
      case 0xce:
        return view.getUint32(this.skip(4))
      case 0xd0:
        return view.getInt8(this.skip(1))
      case 0xd1:
        return view.getInt16(this.skip(2))
      case 0xd2:
        return view.getInt32(this.skip(4))
      default:
        throw this.bad('a number is missing')
    }
  }
  /** Reads an integer from `min` to `max`. Refuses -0. */
  protected integer(min: number, max: number): number {
    const number = this.number()
    if (Number.isSafeInteger(number) && number >= min && number <= max && !Object.is(number, -0)) return number
    throw this.bad(`${number} is not a whole number from ${min} to ${max}`)
  }
}
