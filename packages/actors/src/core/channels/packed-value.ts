// The encoded form of a channel's value outside a frame: in a home that moves, or while it waits for a frame or a ring.
import type { ChannelKey } from '../frames/channel-frame.ts'
import { EndsParcel, Parcel } from '../frames/frame.ts'
import { type Pins, SHARES } from '../platform.ts'
import { type HeldValue, sealed, type ValueThread } from './value.ts'

interface EncodingThread extends ValueThread {
  readonly channels: ValueThread['channels'] & { readonly entries: { take(): ChannelKey[] } }
}

/** A serialized channel value: a primitive, or msgpack bytes with a flag for whether they contain channel ends. */
export type PackedValue =
  | string
  | number
  | boolean
  | bigint
  | null
  | undefined
  | readonly [bytes: Uint8Array, ends: boolean, pins?: Pins]

/** Serializes a value, and adds the keys of the channel ends in it to `exportedKeys`. */
export function packed(core: EncodingThread, value: HeldValue, exportedKeys: ChannelKey[]): PackedValue {
  if (typeof value !== 'object' || value === null) return value as PackedValue
  const { entries } = core.channels
  entries.begin()
  const bytes = sealed(core, value)
  const ends = entries.take()
  exportedKeys.push(...ends)
  const hasEnds = value instanceof EndsParcel || ends.length > 0
  return bytes[0] === SHARES ? [bytes, hasEnds, core.platform.sharing!.pinsOf(bytes, bytes.length)] : [bytes, hasEnds]
}
/** Encodes a value as a frame would, for a frame that must wait. Throws NotSendable. */
export function encoded(core: EncodingThread, value: HeldValue): HeldValue {
  return unpackValue(packed(core, value, []))
}
export function unpackValue(packed: PackedValue): HeldValue {
  if (typeof packed !== 'object' || packed === null) return packed
  const [bytes, ends, pins] = packed
  return Object.assign(new (ends ? EndsParcel : Parcel)(bytes, 0, bytes.length), { pins })
}
