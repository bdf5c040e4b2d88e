// Writes the arguments of a goroutine, a timer or a subscription as text, so that two calls can be compared across threads and nodes.
//
// Invariant: arguments are equal if their texts and their channels are. A channel has no lasting name until it is
// shared, so the text has only its position. Internal values that are tied to a thread have no text.
import { DeferredReply } from '../actors/deferred-reply.ts'
import { KeyedRefs, RoutedRef } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import { ValueHasher } from '../actors/value-hash.ts'
import type { Chan } from '../channels/channel.ts'
import { Channel, End, Receiver } from '../channels/ends.ts'
import { nativeOf } from '../values/natives.ts'
import { serializerOf } from '../values/sendable.ts'

/** A longer text is replaced by its hash, as it moves with the actor. */
const MAX_LENGTH = 2_000

/** `args` must be sendable, and have no text beyond `maxValues`. `inputs` are the channels with a receiving end. */
export function describeArguments(
  core: unknown,
  args: readonly unknown[],
  maxValues = Infinity,
): { text?: string; channels: Chan[]; inputs: Chan[] } {
  const channels: Chan[] = []
  const inputs: Chan[] = []
  const seen = new Map<object, number>()
  let hasText = true
  const write = (value: unknown): string => {
    maxValues -= ArrayBuffer.isView(value) ? value.byteLength : Array.isArray(value) ? value.length : 1
    if (maxValues < 0) return String((hasText = false))
    if (typeof value === 'string') return JSON.stringify(value)
    if (typeof value === 'bigint') return `${value}n`
    if (typeof value !== 'object' || value === null) return String(value)
    if (value instanceof ActorRef || value instanceof RoutedRef) return `ref ${write(value.id)}`
    if (value instanceof KeyedRefs) return `group ${write(value.group.name)}`
    if (value instanceof DeferredReply) return `reply ${DeferredReply.idOf(value)}`
    if (value instanceof Receiver || value instanceof Channel) inputs.push(End.chanOf(value))
    if (value instanceof End) return `channel ${channels.push(End.chanOf(value))}`
    if (seen.has(value)) return `same ${seen.get(value)}`
    seen.set(value, seen.size)
    if (Array.isArray(value)) return `[${value.map(write).join()}]`
    if (value instanceof Uint8Array) return `bytes ${value.join()}`
    const serializer = serializerOf(value)
    if (serializer?.wire !== undefined) return String((hasText = false))
    if (serializer !== undefined) return `${serializer.tag}(${write(serializer.pack(value, core))})`
    const native = nativeOf(value, Object.getPrototypeOf(value) as object | null)
    return native === undefined ? `{${write(Object.entries(value))}}` : `${native.tag}(${write(native.parts(value))})`
  }
  const text = write(args)
  if (!hasText) return { channels, inputs }
  const hashOf = (part: string): number => new ValueHasher(core).hash(part)
  return { text: text.length > MAX_LENGTH ? `${hashOf(text)} ${hashOf(text.slice(1))}` : text, channels, inputs }
}
