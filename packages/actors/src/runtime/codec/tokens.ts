// Represents a value as a flat list of tokens in msgpack order, and encodes that list with msgpackr.
//
// A token is a leaf (a primitive, a key, bytes), a whole array of leaves, or the header of an array, map or record.
// msgpackr encodes the list in one loop, so no second tree is built or walked. It cannot write a header alone, so a
// header is listed as a number of the same encoded size, and overwritten afterwards.
//
// Invariant: the result equals, byte for byte, what msgpackr writes for the tree that the tokens describe.

// Import msgpackr's subpath: its main entry also loads streams and a native addon, which takes three times as long.
import { Packr, RESERVE_START_SPACE, RESET_BUFFER_MODE, REUSE_BUFFER_MODE } from 'msgpackr/pack'
import { type Packed, SHARES } from '../../core/platform.ts'
import { ARRAY_16, FIX_ARRAY, FIX_MAP, leafEnd, MAP_16, uint16, uint32, ID_BASE } from './format.ts'
import { ONE_BYTE_RECORDS, RECORD, WIDE_RECORD } from './format.ts'
import { MARKED } from './marks.ts'
import { allocate, temporary } from '../../core/buffers.ts'
import { NotSendable } from '../../core/errors.ts'
import type { MovedBytes } from '../../core/values/transfer.ts'

const NEW_BUFFER_BYTES = 8192
/** An encoder drops its buffer once a large value has made it larger than this. */
export const MAX_KEPT_BYTES = 1024 * 1024
/** The msgpack bytes of `[MARKED, …`, which wrap a tree to tell the decoder that it contains marks (marks.ts). */
const MARKED_PREFIX = [FIX_ARRAY | 2, 0xa2, MARKED.charCodeAt(0), MARKED.charCodeAt(1)]
/**
 * The bytes reserved in front of an encoded value, for MARKED_PREFIX and the byte that flags the node-to-node format.
 */
const PREFIX_BYTES = MARKED_PREFIX.length + 1
const MODE = REUSE_BUFFER_MODE | RESET_BUFFER_MODE | RESERVE_START_SPACE | PREFIX_BYTES
/** The room before and behind a large value, so that a frame can be built around it. */
const MARGIN_BYTES = 4096
/** An estimate of a token's size. If it is too low, msgpackr grows the buffer. */
const TOKEN_BYTES = 16
/** A frame's length is a signed 32-bit word. The rest of 2 GiB is room for its header. */
const MAX_ENCODED_BYTES = 2 ** 31 - 2 ** 20

export class Tokens {
  /**
   * The values for msgpackr to encode in order, with a placeholder number for each array, map or record header. `[]` would
   * start as an array of integers, and V8 stops inlining a `push` that has once changed an array's kind.
   */
  readonly list: unknown[] = [undefined].slice(1)
  /**
   * The data to patch over each placeholder, as three numbers: its index in `list`, the type byte, and the count or
   * shape bits that follow.
   */
  readonly headers: number[] = []
  /** True if the tokens include a mark: a tagged array for a value that msgpack lacks, such as a Map (marks.ts). */
  isMarked = false
  /** The total size of the binary data among the tokens. */
  binaryBytes = 0
  /** The `moved` bytes among the tokens, which their sender loses once they are encoded. */
  moved: MovedBytes[] | undefined = undefined
  /** The ids of the shared buffers that the tokens refer to. */
  shared: Set<number> | undefined = undefined

  leaf(value: unknown): void {
    this.list.push(value)
  }
  /** Adds an array that holds only leaves. The array must not change until it is encoded. */
  leaves(items: unknown[]): void {
    this.list.push(items)
  }
  /** Adds the header of an array. Its items must follow. */
  array(length: number): void {
    this.#container(FIX_ARRAY, ARRAY_16, length)
  }
  /** Adds the header of a map. Its keys and values must follow, alternating. */
  map(size: number): void {
    this.#container(FIX_MAP, MAP_16, size)
  }
  /** Adds the header of an object whose key list has the number `shape`. Its values must follow, in that key order. */
  record(shape: number): void {
    const wide = shape - ONE_BYTE_RECORDS
    if (wide < 0) this.#header(0, RECORD + shape, 0)
    else this.#header(0xff, WIDE_RECORD + (wide & 31), wide >> 5)
  }
  /** Starts a mark: an array tagged `name`, for a value that msgpack lacks. Its `parts` values must follow. */
  mark(name: string, parts: number): void {
    this.isMarked = true
    this.array(parts + 1)
    this.list.push(name)
  }

  /** Drops all tokens but the first `count`. */
  truncate(count: number): void {
    const { headers } = this
    this.list.length = count
    while (headers.length > 0 && headers.at(-3)! >= count) headers.length -= 3
  }

  #container(fixed: number, long: number, length: number): void {
    if (length < 16) this.#header(0, fixed | length, 0)
    else if (length <= 0xffff) this.#header(0xffff, long, length)
    else this.#header(0xffff_ffff, long + 1, length)
  }
  #header(placeholder: number, first: number, rest: number): void {
    this.headers.push(this.list.length, first, rest)
    this.list.push(placeholder)
  }
}

/** The msgpackr methods that its type declarations omit. */
interface Msgpackr {
  pack(value: unknown, mode: number): Uint8Array & { start: number; end: number }
  useBuffer(buffer: Uint8Array): void
}

/**
 * Encodes with msgpackr. A result is valid until any encoder of this thread runs again, and has a free byte in front.
 * A large one is in a temporary buffer (core/buffers.ts).
 */
export class Encoder {
  readonly #useRecords: boolean
  /** The msgpackr encoder. Created on first use, because that makes V8 compile 60 KiB of source on each thread. */
  #packr: Msgpackr | undefined
  readonly #packed: Packed = { bytes: new Uint8Array(0), start: 0, end: 0, sealed: 0 }

  /**
   * `useRecords`: objects are encoded by key-list number. Their headers then use the bytes 64 to 127, so those integers
   * take two bytes.
   */
  constructor(useRecords: boolean) {
    this.#useRecords = useRecords
  }

  tokens({ list, headers, isMarked, binaryBytes, moved, shared }: Tokens): Packed {
    checkSize(binaryBytes)
    if (shared !== undefined) for (const number of [...shared, shared.size]) list.push(ID_BASE + number)
    if (binaryBytes > MAX_KEPT_BYTES) this.#reserve(binaryBytes, list.length)
    const packed = this.tree(list)
    const { bytes } = packed
    packed.start += headerBytes(list.length) // Skip the header of the list itself.
    writeHeaders(bytes, packed.start, headers)
    if (isMarked) for (let i = MARKED_PREFIX.length; i > 0; i--) bytes[--packed.start] = MARKED_PREFIX[i - 1]!
    if (shared !== undefined) bytes[--packed.start] = SHARES
    if (moved !== undefined) for (const given of moved) given.discard()
    return packed
  }

  /** Gives msgpackr a buffer that just fits a large value, which will start on a word boundary. */
  #reserve(binaryBytes: number, tokens: number): void {
    const { buffer } = allocate(binaryBytes + tokens * TOKEN_BYTES + 2 * MARGIN_BYTES)
    const skipped = PREFIX_BYTES + headerBytes(tokens) - MARKED_PREFIX.length
    ;(this.#packr ??= createPackr(this.#useRecords)).useBuffer(Buffer.from(buffer, MARGIN_BYTES - skipped))
  }

  /** Encodes a tree of plain data, such as a decoder returns. With `useRecords`, the tree must contain no objects. */
  tree(tree: unknown): Packed {
    const packr = (this.#packr ??= createPackr(this.#useRecords))
    const bytes = packr.pack(tree, MODE)
    if (bytes.length > MAX_KEPT_BYTES) {
      // msgpackr grows its buffer to twelve times the length of a string, although it needs only three times that.
      const wouldFit = 3 * (bytes.end - bytes.start) < MAX_KEPT_BYTES
      packr.useBuffer(Buffer.allocUnsafeSlow(wouldFit ? MAX_KEPT_BYTES : NEW_BUFFER_BYTES))
      checkSize(bytes.end - bytes.start)
      // Bytes before the start would belong to another user of msgpackr, whose encoders all share one buffer.
      if (bytes.start === 0) temporary(bytes)
    }
    const packed = this.#packed
    packed.bytes = bytes
    packed.start = bytes.start + PREFIX_BYTES
    packed.end = bytes.end
    return packed
  }
}

function checkSize(bytes: number): void {
  if (bytes <= MAX_ENCODED_BYTES) return
  throw new NotSendable('', `${bytes} bytes long`, { advice: 'split it into values below 2 GiB, or use `shared`' })
}

function createPackr(useRecords: boolean): Msgpackr {
  const options: object = { useRecords, variableMapSize: true, useToJSON: false, moreTypes: false }
  return new Packr(options)
}

/** Overwrites the placeholder numbers in the encoded tokens, which start at `at`, with the real container headers. */
function writeHeaders(bytes: Uint8Array, at: number, headers: readonly number[]): void {
  for (let next = 0, index = 0; next < headers.length; next += 3, index++) {
    for (const header = headers[next]!; index < header; index++) at = tokenEnd(bytes, at)
    const end = leafEnd(bytes, at)
    bytes[at] = headers[next + 1]!
    for (let rest = headers[next + 2]!, to = end - 1; to > at; rest >>>= 8) bytes[to--] = rest
    at = end
  }
}

function tokenEnd(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!
  let length: number
  if (first >> 4 === FIX_ARRAY >> 4) length = first & 15
  else if (first === ARRAY_16) length = uint16(bytes, at + 1)
  else if (first === ARRAY_16 + 1) length = uint32(bytes, at + 1)
  else return leafEnd(bytes, at)
  for (at += headerBytes(length); length > 0; length--) at = leafEnd(bytes, at)
  return at
}

function headerBytes(length: number): number {
  return length < 16 ? 1 : length <= 0xffff ? 3 : 5
}
