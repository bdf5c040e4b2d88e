// Converts the values of a channel to and from the bytes in a ring. The forms are those of a frame's argument.
//
// Invariant: after `encode`, the ends of channels in the value are pinned, until `entries.begin` keeps or `entries.undo`
// releases them (remote/entries.ts).
import { NotSendable, relocated } from '../../errors.ts'
import { EndsParcel, Parcel } from '../../frames/frame.ts'
import { SHARES } from '../../platform.ts'
import { isString, readPrimitive, writePrimitive } from '../../values/primitives.ts'
import { Carrier, type ValueThread, type HeldValue, release, retain, VALUE_ROOT } from '../value.ts'
import { Encoded, PACKED_WITH_ENDS } from './ring.ts'

const PRIMITIVE = 0
const FLAT = 1
const PACKED = 2
/** Enough for any flat record. */
const SCRATCH_BYTES = 8 * 1024

/** A place for one encoded value at a time. */
export class Scratch extends Encoded {
  /** True while `encode` runs, whose getters and codecs may send other values. */
  isInUse = false
  /** What `encode` has found in the value: ends of channels; `shared` bytes, which only frames keep alive on their way. */
  hasEnds = false
  refersToShared = false
  readonly #own: Uint8Array

  constructor() {
    super(new Uint8Array(SCRATCH_BYTES))
    this.#own = this.bytes
  }

  /** The bytes are valid until this thread encodes anything else. Throws NotSendable. */
  encode(core: ValueThread, value: unknown): void {
    const end = typeof value === 'object' ? -1 : writePrimitive(value, this.#own, 0)
    const { entries } = core.channels
    entries.begin()
    if (end >= 0) return this.#set(PRIMITIVE, this.#own, 0, end)
    if (value instanceof Parcel)
      return this.#set(value instanceof EndsParcel ? PACKED_WITH_ENDS : PACKED, value.bytes, value.start, value.end)
    const { codec } = core.platform
    this.isInUse = true
    try {
      const packed =
        typeof value === 'object' && value !== null ? codec.packInto(value, this.#own, 0) : codec.borrow(value, true)
      if (typeof packed === 'number') this.#set(FLAT, this.#own, 0, packed)
      else this.#set(entries.gave ? PACKED_WITH_ENDS : PACKED, packed.bytes, packed.start, packed.end)
    } catch (error) {
      entries.undo()
      throw error instanceof NotSendable ? relocated(error, error.path, { root: VALUE_ROOT }) : error
    } finally {
      this.isInUse = false
    }
  }
  #set(tag: number, bytes: Uint8Array, start: number, end: number): void {
    this.tag = tag
    this.bytes = bytes
    this.start = start
    this.end = end
    this.hasEnds = tag === PACKED_WITH_ENDS
    this.refersToShared = tag >= PACKED && bytes[start] === SHARES
  }
  /** Lets go of the bytes of a large value. */
  clear(): void {
    this.bytes = this.#own
  }

  /** Returns the value in a form that is valid until the scratch is used again. Runs no user code. */
  borrow({ platform: { codec } }: ValueThread): HeldValue {
    const { tag, bytes, start, end } = this
    if (tag === PRIMITIVE) return readPrimitive(bytes, start)
    if (tag === FLAT) return codec.readFlat(bytes, start)
    if (isString(bytes, start)) return codec.decode(bytes, start, end, undefined)
    return new (tag === PACKED ? Parcel : EndsParcel)(bytes, start, end)
  }
  /** Turns a value that was encoded but not sent into one that can wait. Its original may have lost its `moved` bytes. */
  keep(core: ValueThread): HeldValue {
    core.channels.entries.begin()
    // The `slice` of the codec's Buffer would make no copy.
    this.bytes = new Uint8Array(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length)
    const borrowed = this.borrow(core)
    if (this.refersToShared) (borrowed as Parcel).pins = core.platform.sharing!.pinsOf(this.bytes, this.end)
    const value = retain(borrowed)
    this.clear()
    // A send that is withdrawn would never release the ends in encoded bytes.
    return value instanceof EndsParcel ? new Carrier(release(core, value, undefined)) : value
  }
}
