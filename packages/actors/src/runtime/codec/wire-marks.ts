// Validates the marks (marks.ts) in a body from another process. Each must be known, and have the number and types of
// parts that decode-tree.ts and the built-in types (core/values/natives.ts) assume.
//
// Invariants:
// - `objectCount` counts objects as decode-tree.ts does, each before its contents.
// - `#pending` lists, in ascending order, the objects that exist only after their parts. No mark may refer to them yet.
// - Items that cost more than their size suggests are limited per body: Unicode property classes in patterns (up to 4
//   ms each), and large bigints as keys (those with equal low bits have the same hash).
import { BACK_REFERENCE, BIG, ENTRIES, ESCAPED, KIND, MARKED, MINUS_ZERO, NATIVE, ODD_STRING } from './marks.ts'
import { SLOT_BYTES, STRING_BYTES, WireBytes } from './wire-bytes.ts'

const INSTANCE_BYTES = 200
/** The estimated memory of an error, which captures a stack trace before it is given the sender's. */
const ERROR_BYTES = 512
/** Limits on all RegExps in one message from another node: their bytes, and their costly Unicode property classes. */
const MAX_PATTERN_BYTES = 64 * 1024
const MAX_PROPERTY_CLASSES = 64
const MAX_BIGINT_KEYS = 4096
const MAX_FLAGS_BYTES = 16
const KINDS_OF_ERROR = 8
/** The type tag of an encoded Uint8Array. */
const OCTETS = `${NATIVE}u8`
const PARTS_OF_TROUPE_ERROR = 9
const KINDS_OF_TROUPE_ERROR = ['troupe', 'refusal', 'not-sendable', 'move-failed']

/** Looks up a two-character mark (a type tag, see marks.ts) by the code of its second character. */
const SHORT = new Map(
  [MARKED, BACK_REFERENCE, KIND, ENTRIES, MINUS_ZERO, ODD_STRING, BIG].map(mark => [mark.charCodeAt(1), mark]),
)
/** The element size in bytes of each binary type, by its tag. */
const ELEMENTS = new Map<string, number>()
for (const tag of ['ab', 'b', 'dv', 'i8', 'u8', 'uc']) ELEMENTS.set(tag, 1)
for (const tag of ['i16', 'u16', 'f16']) ELEMENTS.set(tag, 2)
for (const tag of ['i32', 'u32', 'f32']) ELEMENTS.set(tag, 4)
for (const tag of ['f64', 'i64', 'u64']) ELEMENTS.set(tag, 8)

/** The top-level type of a message's encoded payload: a user's array, a plain object, or anything else. */
export type BodyShape = 'array' | 'object' | 'other'

export abstract class WireMarks extends WireBytes {
  protected marked = false
  protected objectCount = 0
  /** The type tag, such as that of a Map or a class instance, that was read last. */
  #mark = ''
  readonly #pending: number[] = []
  #bigs = 0
  #bigKeys = 0
  #pattern = 0
  #classes = 0

  /** Validates and skips the next value of any type, and returns its top-level type. */
  protected abstract value(): BodyShape
  /** Validates and skips an encoded class instance: the id of its serializer, then its packed data. */
  protected abstract instance(): void

  protected override begin(bytes: Uint8Array, start: number, end: number): void {
    super.begin(bytes, start, end)
    this.marked = false
    this.objectCount = this.#bigs = this.#bigKeys = this.#pattern = this.#classes = 0
    // Clear only if needed: setting an array's length is a call into V8, too slow for every frame.
    if (this.#pending.length > 0) this.#pending.length = 0
  }

  /**
   * Reads the type tag (a string that starts with U+0000) that may be an array's first item. Returns false, and
   * consumes nothing, if there is none.
   */
  protected isMark(): boolean {
    const { at, bytes } = this
    const length = this.stringLength()
    if (length < 1 || bytes[this.at] !== 0) {
      this.at = at
      return false
    }
    const start = this.skip(length)
    const short = length === 1 ? ESCAPED : length === 2 ? SHORT.get(bytes[start + 1]!) : undefined
    // The longest type tag is that of a built-in type: two prefix characters and three letters.
    if (short === undefined && (length < 3 || length > 5)) throw this.bad('an invalid mark')
    this.#mark = short ?? String.fromCharCode(...bytes.subarray(start, this.at))
    this.heap += SLOT_BYTES + STRING_BYTES
    return true
  }
  /** Reads a type tag, and returns true if it is MARKED, which wraps a whole value that has tagged parts. */
  protected isRootMark(): boolean {
    return this.isMark() && this.#mark === MARKED
  }

  /** Validates the `count` array items that follow the type tag just read. */
  protected parts(count: number): BodyShape {
    const mark = this.#mark
    switch (mark) {
      case ESCAPED:
        this.objectCount++
        for (let left = count; left > 0; left--) this.value()
        return 'array'
      case BACK_REFERENCE:
        this.#expect(count === 1)
        this.#backReference()
        return 'other'
      case KIND:
        this.#expect(count === 2)
        this.#pending.push(this.objectCount++)
        this.heap += INSTANCE_BYTES
        this.instance()
        this.#pending.pop()
        return 'other'
      case ENTRIES:
        this.#expect(count % 2 === 0)
        this.objectCount++
        this.#entries(count)
        return 'object'
      case MINUS_ZERO:
        this.#expect(count === 0)
        return 'other'
      case ODD_STRING:
        this.#expect(count === 1)
        this.#oddString()
        return 'other'
      case BIG:
        this.#expect(count === 1)
        this.#big()
        return 'other'
    }
    if (!mark.startsWith(NATIVE)) throw this.bad('an invalid mark')
    this.#native(mark.slice(NATIVE.length), count)
    return 'other'
  }
  #expect(isValid: boolean): void {
    if (!isValid) throw this.bad(`a mark ${JSON.stringify(this.#mark)} with too many parts, or too few`)
  }

  #backReference(): void {
    const number = this.integer(0, Number.MAX_SAFE_INTEGER)
    if (number >= this.objectCount || this.#isPending(number))
      throw this.bad(`a reference to object ${number}, not there yet`)
  }
  #isPending(number: number): boolean {
    let low = 0
    let high = this.#pending.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#pending[middle]! < number) low = middle + 1
      else high = middle
    }
    return this.#pending[low] === number
  }

  #entries(count: number): void {
    for (let left = count; left > 0; left -= 2) {
      this.#anyText()
      this.value()
    }
  }
  /** Reads a string, or the ODD_STRING mark that encodes a string with a lone surrogate. */
  #anyText(): void {
    const length = this.stringLength()
    if (length >= 0) return this.text(length)
    if (this.arrayLength(this.token()) !== 2 || !this.isMark() || this.#mark !== ODD_STRING) {
      throw this.bad('a string is missing')
    }
    this.#oddString()
  }
  #oddString(): void {
    const json = this.string('a string as JSON', this.end)
    let value: unknown
    try {
      value = json.startsWith('"') ? JSON.parse(json) : undefined
    } catch {
      // Invalid JSON leaves `value` undefined, which the next check rejects.
    }
    if (typeof value !== 'string') throw this.bad('an invalid string in JSON')
  }
  #big(): void {
    const length = this.stringLength()
    const start = this.skip(Math.max(length, 1))
    const digits = this.bytes[start] === 0x2d ? start + 1 : start
    let isValid = length > 0 && digits < this.at
    for (let at = digits; isValid && at < this.at; at++) {
      const unit = this.bytes[at]!
      isValid = (unit >= 0x30 && unit <= 0x39) || (unit >= 0x61 && unit <= 0x66)
    }
    if (!isValid) throw this.bad('an invalid bigint')
    this.heap += STRING_BYTES + 2 * length
    this.#bigs++
  }

  // ── built-in types ──────────────────────────────────────────────────────────────────────────────────────────

  #native(tag: string, count: number): void {
    const number = this.objectCount++
    this.heap += INSTANCE_BYTES
    switch (tag) {
      case 'd':
        this.#expect(count === 1)
        return void this.number()
      case 'x':
        this.#expect(count === 2)
        return this.#regExp()
      case 'm':
        this.#expect(count % 2 === 0)
        return this.#keyed(count, true)
      case 's':
        return this.#keyed(count, false)
      case 'e':
        this.#expect(count % 2 === 1)
        this.heap += ERROR_BYTES
        this.integer(0, KINDS_OF_ERROR - 1)
        return this.#entries(count - 1)
      case 't':
        this.#expect(count === PARTS_OF_TROUPE_ERROR)
        this.heap += ERROR_BYTES
        this.#pending.push(number)
        this.#troupeError()
        this.#pending.pop()
        return
    }
    const size = ELEMENTS.get(tag)
    if (size === undefined) throw this.bad(`an unknown kind of object (${JSON.stringify(tag)})`)
    this.#expect(count === 1)
    void this.#binary(size)
  }

  #keyed(count: number, pairs: boolean): void {
    for (let left = count; left > 0; left--) {
      const bigs = this.#bigs
      this.value()
      this.#bigKeys += this.#bigs - bigs
      if (pairs) {
        this.value()
        left--
      }
    }
    this.heap += count * SLOT_BYTES
    if (this.#bigKeys > MAX_BIGINT_KEYS)
      throw this.bad(`more than ${MAX_BIGINT_KEYS} large bigints as keys, or in Sets`)
  }

  /** Reads a Uint8Array. Returns the offset of its bytes, and leaves `at` at their end. */
  protected octets(): number {
    if (this.arrayLength(this.token()) !== 2 || !this.isMark() || this.#mark !== OCTETS) {
      throw this.bad('bytes are missing')
    }
    this.objectCount++
    this.heap += INSTANCE_BYTES
    return this.#binary(1)
  }
  /** Reads binary data with elements of `size` bytes, and returns its start offset. */
  #binary(size: number): number {
    const token = this.token()
    const length =
      token === 0xc4 ? this.length(1) : token === 0xc5 ? this.length(2) : token === 0xc6 ? this.length(4) : -1
    if (length < 0 || length % size !== 0) throw this.bad(`no bytes for elements of ${size}`)
    this.heap += length
    return this.skip(length)
  }

  #regExp(): void {
    const source = this.string('a pattern', MAX_PATTERN_BYTES)
    const flags = this.string("a pattern's flags", MAX_FLAGS_BYTES)
    this.#pattern += source.length
    this.#classes += source.match(/\\p/gi)?.length ?? 0
    if (this.#pattern > MAX_PATTERN_BYTES || this.#classes > MAX_PROPERTY_CLASSES) {
      throw this.bad(
        `patterns of more than ${MAX_PATTERN_BYTES} bytes, or of more than ${MAX_PROPERTY_CLASSES} property classes`,
      )
    }
    try {
      void new RegExp(source, flags)
    } catch {
      throw this.bad('an invalid pattern')
    }
  }

  /** Reads the parts of a TroupeError: kind, code, message, actor, method, ran, data, cause, stack. */
  #troupeError(): void {
    const kind = this.string('a kind of error', this.end)
    if (!KINDS_OF_TROUPE_ERROR.includes(kind)) throw this.bad('an unknown kind of error')
    for (let left = 5; left > 0; left--) this.#anyText()
    if (kind === 'not-sendable') this.#twoTexts()
    else this.value()
    this.value()
    if (this.at < this.end && this.bytes[this.at] === 0xd4) this.leaf(this.token())
    else this.#anyText()
  }
  #twoTexts(): void {
    if (this.arrayLength(this.token()) !== 2) throw this.bad('an invalid reason why a value cannot be sent')
    this.objectCount++
    this.#anyText()
    this.#anyText()
  }
}
