// Copies and compares values with the semantics of messages, for hosts that store their users' values.
//
// Invariant: two values are equal if a receiver could not tell them apart. Parts that a message does not carry, such as
// symbol keys, are ignored.
import type { AnyRef } from '../api/ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { nativeOf } from '../core/values/natives.ts'
import { serializerOf } from '../core/values/sendable.ts'
import { receiver, type Sends } from './host.ts'

/** The serialization tag of channel ends. It is repeated here, so the package's entry need not load channel code. */
const CHANNEL_TAG = 'channel'

/**
 * Copies a value as a message would. Refs in the copy send on behalf of `owner`, an actor of this thread, or else
 * without a sender. Throws NotSendable.
 */
export function copyValue<T>(by: Sends, value: T, owner?: AnyRef): T {
  const { core } = receiver(by)
  return core.copyFor(value, owner && core.directory.at((owner as unknown as ActorRef).address)) as T
}

/** True if two values would be equal after being sent in a message. The order of keys and entries matters. */
export function isEqualValue(by: Sends, a: unknown, b: unknown): boolean {
  const { core } = receiver(by)
  const paired = new Map<object, unknown>()
  const isEqual = (left: unknown, right: unknown): boolean => {
    if (Object.is(left, right)) return true
    if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false
    if (paired.get(left) === right) return true // a cycle, or a part that was compared already
    paired.set(left, right)
    if (left.constructor === Uint8Array && right.constructor === Uint8Array)
      return Buffer.compare(left as Uint8Array, right as Uint8Array) === 0
    const [ours, theirs] = [partsOf(left, core), partsOf(right, core)]
    if (ours.kind !== theirs.kind || ours.parts.length !== theirs.parts.length) return false
    if (ours.kind === CHANNEL_TAG) return ours.parts.every((part, at) => part === theirs.parts[at])
    return ours.parts.every((part, at) => isEqual(part, theirs.parts[at]))
  }
  return isEqual(a, b)
}

function partsOf(value: object, core: unknown): { readonly kind: unknown; readonly parts: readonly unknown[] } {
  if (Array.isArray(value)) return { kind: 'array', parts: [...(value as unknown[])] }
  const prototype = Object.getPrototypeOf(value) as object | null
  const kind = serializerOf(value)
  // Compare the ends of Go-style channels by identity, because serializing one would count as sending it.
  if (kind?.tag === CHANNEL_TAG) return { kind: CHANNEL_TAG, parts: [prototype, (value as { chan: unknown }).chan] }
  if (kind !== undefined) return { kind, parts: [kind.pack(value, core)] }
  const native = nativeOf(value, prototype)
  if (native !== undefined) return { kind: native, parts: native.parts(value) }
  return { kind: 'object', parts: Object.entries(value) }
}
