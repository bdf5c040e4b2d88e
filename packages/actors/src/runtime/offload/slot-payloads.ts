// Writes small jobs and outcomes into the slots of the job ring, and reads them. What does not fit goes through a port.
//
// Invariants:
// - A value arrives as it would through a port.
// - What is read shares no memory with the ring.
import {
  copyOfRange,
  type Job,
  type JobOutcome,
  MAX_LOOP_COPY_BYTES,
  NO_BYTES,
  type PackedBytes,
} from '../../core/offload/job.ts'
import type { FrameCodec } from '../../core/platform.ts'
import { MAX_PRIMITIVE_BYTES, readPrimitive, readPrimitives, writePrimitive } from '../../core/values/primitives.ts'
import type { SharedTable } from '../codec/shared-table.ts'
import { type JobRing, PAYLOAD_WORDS } from './job-ring.ts'

/** The words of a payload. The first two are a function's URL and name, as ids in the table of names. */
const URL_ID = 0
const NAME_ID = 1
const FORM = 2
/** The number of primitives, or of packed bytes. */
const LENGTH = 3
const DATA = 4
const MAX_DATA_BYTES = (PAYLOAD_WORDS - DATA) * 4

/** The forms of the data. */
const PRIMITIVES = 0
const PACKED_VALUE = 1
const PACKED_LIST = 2
const PACKED_ERROR = 3

export class SlotPayloads {
  readonly #ring: JobRing
  readonly #bytes: Uint8Array
  readonly #names: SharedTable
  readonly #codec: FrameCodec

  constructor(ring: JobRing, names: SharedTable, codec: FrameCodec) {
    this.#ring = ring
    this.#bytes = new Uint8Array(ring.words.buffer)
    this.#names = names
    this.#codec = codec
  }

  /** Returns false if the job needs a port. */
  writeJob(slot: number, job: Job): boolean {
    if (job.bytes > MAX_DATA_BYTES || job.beside.length > 0 || job.hasListeners || hasAttachments(job)) return false
    const { words } = this.#ring
    const at = this.#ring.payloadAt(slot)
    if ((words[at + URL_ID] = this.#names.tryIntern(job.url)) < 0) return false
    if ((words[at + NAME_ID] = this.#names.tryIntern(job.name)) < 0) return false
    const { args } = job
    if (args instanceof Uint8Array) return this.#writeBytes(at, job.single ? PACKED_VALUE : PACKED_LIST, args)
    return this.#writePrimitives(at, args) || this.#pack(at, PACKED_LIST, args)
  }
  readJob(slot: number): Job {
    const { words } = this.#ring
    const at = this.#ring.payloadAt(slot)
    const form = words[at + FORM]
    return {
      url: this.#names.text(words[at + URL_ID]!),
      name: this.#names.text(words[at + NAME_ID]!),
      args: form === PRIMITIVES ? readPrimitives(this.#bytes, dataOf(at), words[at + LENGTH]!) : this.#readBytes(at),
      single: form === PACKED_VALUE,
      beside: NO_BYTES,
      bytes: 0,
      hasListeners: false,
    }
  }

  /** Returns false if the outcome needs a port. */
  writeOutcome(slot: number, outcome: JobOutcome): boolean {
    if (outcome.kind === 'bytes' || hasAttachments(outcome)) return false
    const at = this.#ring.payloadAt(slot)
    if (outcome.kind !== 'value')
      return this.#writeBytes(at, outcome.kind === 'error' ? PACKED_ERROR : PACKED_VALUE, outcome.packed)
    const { value } = outcome
    if (typeof value === 'string' && value.length > MAX_DATA_BYTES) return false
    this.#ring.words[at + FORM] = PRIMITIVES
    return writePrimitive(value, this.#bytes, dataOf(at)) >= 0 || this.#pack(at, PACKED_VALUE, value)
  }
  readOutcome(slot: number): JobOutcome {
    const at = this.#ring.payloadAt(slot)
    const form = this.#ring.words[at + FORM]
    if (form === PRIMITIVES) return { kind: 'value', value: readPrimitive(this.#bytes, dataOf(at)) }
    return { kind: form === PACKED_ERROR ? 'error' : 'packed', packed: this.#readBytes(at) }
  }

  #writePrimitives(at: number, values: readonly unknown[]): boolean {
    let end = values.length * MAX_PRIMITIVE_BYTES > MAX_DATA_BYTES ? -1 : dataOf(at)
    for (let i = 0; i < values.length && end >= 0; i++) end = writePrimitive(values[i], this.#bytes, end)
    this.#ring.words[at + FORM] = PRIMITIVES
    this.#ring.words[at + LENGTH] = values.length
    return end >= 0
  }
  /** For the primitives that `writePrimitive` leaves out, such as long strings. */
  #pack(at: number, form: number, value: unknown): boolean {
    try {
      const { bytes, start, end } = this.#codec.pack(value)
      return this.#writeBytes(at, form, bytes, start, end)
    } catch {
      return false // a port takes every primitive
    }
  }
  #writeBytes(at: number, form: number, from: Uint8Array, start = 0, end = from.length): boolean {
    const [length, to] = [end - start, dataOf(at)]
    if (length > MAX_DATA_BYTES) return false
    if (length > MAX_LOOP_COPY_BYTES) this.#bytes.set(from.subarray(start, end), to)
    else for (let i = 0; i < length; i++) this.#bytes[to + i] = from[start + i]!
    this.#ring.words[at + FORM] = form
    this.#ring.words[at + LENGTH] = length
    return true
  }
  #readBytes(at: number): PackedBytes {
    return copyOfRange(this.#bytes, dataOf(at), dataOf(at) + this.#ring.words[at + LENGTH]!)
  }
}

const dataOf = (at: number): number => (at + DATA) * 4
const hasAttachments = ({ moved, shared }: Job | JobOutcome): boolean => moved !== undefined || shared !== undefined
