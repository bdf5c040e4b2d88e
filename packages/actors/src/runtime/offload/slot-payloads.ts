// Writes jobs and outcomes into the job ring, and reads them. A payload is a header and a list of parts: primitives and
// buffers. A short list lies in the slot, and a longer one in the slot's blocks.
//
// Invariants:
// - A value arrives as it would through a port.
// - Nothing is written beyond the slot's blocks, and what is read shares no memory with the ring.
import type { Attached } from '../../core/offload/attachments.ts'
import type { Job, JobOutcome, PackedBytes } from '../../core/offload/job.ts'
import { copyBytes, MAX_LOOP_COPY_BYTES, sliceBytes } from '../../core/buffers.ts'
import { readPrimitive, skipPrimitive, writePrimitive } from '../../core/values/primitives.ts'
import type { BareBytes } from '../../core/values/transfer.ts'
import type { SharedTable } from '../codec/shared-table.ts'
import { type JobRing, PAYLOAD_WORDS } from './job-ring.ts'

/** The words of the header. The deadline is a float64. A function's URL and name are ids in the table of names. */
const EXPIRES_AT = 0
const URL_ID = 2
const NAME_ID = 3
const CLONES_ID = 4
const FLAGS = 5
const PART_COUNT = 6
/** The byte offset of the first part in the ring. */
const PARTS_AT = 7
const HEADER_WORDS = 8
const MAX_INLINE_BYTES = (PAYLOAD_WORDS - HEADER_WORDS) * 4

/** The flags of a job. Those of an outcome are the index of its kind. */
const IS_PACKED = 1
const IS_SINGLE = 2
const OUTCOME_KINDS = ['value', 'packed', 'error', 'expired'] as const

/**
 * A part that `writePrimitive` leaves out starts with this byte, which msgpack never uses, and its type. Its length and
 * its content follow, aligned, because V8 copies unaligned shared memory one byte at a time.
 */
const LONG_PART = 0xc1
const [BYTES, LATIN1, UTF16, BIGINT] = [0, 1, 2, 3]
/** Two bytes of tags, up to seven of padding, and four of length. No small primitive has more overhead. */
const MAX_PART_OVERHEAD = 13
const contentOf = (partAt: number): number => (partAt + MAX_PART_OVERHEAD) & ~7
/** V8 answers this without a scan for a string that it stores with one byte per character. */
const WIDE_CHARACTER = /[\u0100-\uffff]/

export class SlotPayloads {
  readonly #ring: JobRing
  readonly #bytes: Uint8Array
  readonly #text: Buffer
  readonly #floats: Float64Array
  readonly #names: SharedTable
  readonly #lastFunction = { url: '', urlId: -1, name: '', nameId: -1 }

  constructor(ring: JobRing, names: SharedTable) {
    this.#ring = ring
    this.#bytes = new Uint8Array(ring.words.buffer)
    this.#text = Buffer.from(ring.words.buffer)
    this.#floats = new Float64Array(ring.words.buffer)
    this.#names = names
  }

  /** Reserves the slot's blocks, and writes the job. Returns false if the ring has no room. */
  writeJob(slot: number, job: Job, clonesId: number): boolean {
    const { words } = this.#ring
    const at = this.#ring.payloadAt(slot)
    const last = this.#lastFunction
    if (job.url !== last.url) last.urlId = this.#names.tryIntern((last.url = job.url))
    if (job.name !== last.name) last.nameId = this.#names.tryIntern((last.name = job.name))
    if ((words[at + URL_ID] = last.urlId) < 0 || (words[at + NAME_ID] = last.nameId) < 0) return false
    const { args } = job
    const parts = args instanceof Uint8Array ? partsOf(args, job) : args
    const size = sizeOf(parts)
    if (!this.#ring.reserveBlocks(slot, size)) return false
    this.#floats[(at + EXPIRES_AT) >> 1] = job.expiresAt
    words[at + CLONES_ID] = clonesId
    words[at + FLAGS] = (parts === args ? 0 : IS_PACKED) | (job.single ? IS_SINGLE : 0)
    this.#writeParts(slot, at, parts, size)
    return true
  }
  /** The job lacks its cloned objects, and has their id instead (shared-clones.ts). */
  readJob(slot: number): Job & { readonly clonesId: number } {
    const { words } = this.#ring
    const at = this.#ring.payloadAt(slot)
    const flags = words[at + FLAGS]!
    const parts = this.#readParts(at)
    return {
      url: this.#names.text(words[at + URL_ID]!),
      name: this.#names.text(words[at + NAME_ID]!),
      args: flags & IS_PACKED ? (parts[0] as PackedBytes) : parts,
      single: (flags & IS_SINGLE) !== 0,
      bytes: 0,
      expiresAt: this.#floats[(at + EXPIRES_AT) >> 1]!,
      buffers: flags & IS_PACKED ? buffersIn(parts) : undefined,
      clonesId: words[at + CLONES_ID]!,
    }
  }

  /** Overwrites the job with its outcome. Returns false if the outcome needs a port. */
  writeOutcome(slot: number, outcome: JobOutcome): boolean {
    if (outcome.clones !== undefined || outcome.transfers !== undefined) return false
    const parts = 'packed' in outcome ? partsOf(outcome.packed, outcome) : [outcome.value]
    const size = sizeOf(parts)
    if (size > MAX_INLINE_BYTES && size > this.#ring.reservedBytes(slot)) return false
    const at = this.#ring.payloadAt(slot)
    this.#ring.words[at + FLAGS] = OUTCOME_KINDS.indexOf(outcome.kind)
    this.#writeParts(slot, at, parts, size)
    return true
  }
  outcomeKind(slot: number): JobOutcome['kind'] {
    return OUTCOME_KINDS[this.#ring.words[this.#ring.payloadAt(slot) + FLAGS]!]!
  }
  readOutcome(slot: number): JobOutcome {
    const kind = this.outcomeKind(slot)
    const parts = this.#readParts(this.#ring.payloadAt(slot))
    if (kind === 'value' || kind === 'expired') return { kind, value: parts[0] }
    return { kind, packed: parts[0] as PackedBytes, buffers: buffersIn(parts) }
  }

  #writeParts(slot: number, headerAt: number, parts: readonly unknown[], size: number): void {
    let at = size > MAX_INLINE_BYTES ? this.#ring.blocksAt(slot) : (headerAt + HEADER_WORDS) * 4
    this.#ring.words[headerAt + PART_COUNT] = parts.length
    this.#ring.words[headerAt + PARTS_AT] = at
    for (const part of parts) {
      const end = writePrimitive(part, this.#bytes, at)
      at = end >= 0 ? end : this.#writeLongPart(at, part as Uint8Array | string | bigint)
    }
  }
  #writeLongPart(at: number, part: Uint8Array | string | bigint): number {
    const start = contentOf(at)
    let type = BYTES
    let length: number
    if (typeof part === 'object') {
      length = part.length
      if (length <= MAX_LOOP_COPY_BYTES) for (let i = 0; i < length; i++) this.#bytes[start + i] = part[i]!
      else copyBytes(part, 0, length, this.#bytes, start)
    } else {
      type = typeof part === 'bigint' ? BIGINT : WIDE_CHARACTER.test(part) ? UTF16 : LATIN1
      length = this.#text.write(String(part), start, type === UTF16 ? 'utf16le' : 'latin1')
    }
    this.#bytes[at] = LONG_PART
    this.#bytes[at + 1] = type
    this.#ring.words[(start >> 2) - 1] = length
    return start + length
  }
  #readParts(headerAt: number): unknown[] {
    const bytes = this.#bytes
    const { words } = this.#ring
    const parts = new Array<unknown>(words[headerAt + PART_COUNT]!)
    for (let i = 0, at = words[headerAt + PARTS_AT]!; i < parts.length; i++) {
      if (bytes[at] === LONG_PART) {
        const start = contentOf(at)
        const end = start + words[(start >> 2) - 1]!
        parts[i] = this.#readLongPart(bytes[at + 1]!, start, end)
        at = end
      } else {
        parts[i] = readPrimitive(bytes, at)
        if (i + 1 < parts.length) at = skipPrimitive(bytes, at)
      }
    }
    return parts
  }
  #readLongPart(type: number, start: number, end: number): unknown {
    if (type === BYTES) return sliceBytes(this.#bytes, start, end)
    const text = this.#text.toString(type === UTF16 ? 'utf16le' : 'latin1', start, end)
    return type === BIGINT ? BigInt(text) : text
  }
}

/** Returns an upper bound for the bytes that the parts take. */
function sizeOf(parts: readonly unknown[]): number {
  let size = parts.length * MAX_PART_OVERHEAD
  for (const part of parts) {
    if (typeof part === 'string') size += WIDE_CHARACTER.test(part) ? 2 * part.length : part.length
    else if (typeof part === 'bigint') size += String(part).length
    else if (part instanceof Uint8Array) size += part.length
  }
  return size
}

/** The parts of an encoded value are its bytes, and then the tag and the content of each attached buffer. */
function partsOf(packed: PackedBytes, { buffers = [] }: Attached): unknown[] {
  const parts: unknown[] = [packed]
  for (const { tag, buffer } of buffers) parts.push(tag, new Uint8Array(buffer))
  return parts
}
function buffersIn(parts: readonly unknown[]): BareBytes[] | undefined {
  let buffers: BareBytes[] | undefined
  for (let at = 1; at < parts.length; at += 2)
    (buffers ??= []).push({ tag: parts[at] as string, buffer: (parts[at + 1] as PackedBytes).buffer })
  return buffers
}
