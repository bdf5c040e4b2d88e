// What a gateway makes of a value: the text that callers get, and the text by which it tells two values apart.
//
// Invariants:
// - Callers get what `toJSON()` returns, and never an empty object for an instance with content.
// - A value that cannot be sent is refused with its path.
// - A key has all that a codec packs. Callers who differ only in a hidden field must not share answers.
import { typeOf } from '../client/tags.ts'
import { type Encoding, encodeTree, hasToJson, showsNothing, shownOf } from '../client/value.ts'
import { ActorRef } from '../core/actors/ref.ts'
import { messageOf } from '../core/errors.ts'
import { nativeOf } from '../core/values/natives.ts'
import { codecNamed, describe, formatKey, serializerOf } from '../core/values/sendable.ts'

const MAX_SHOWN_STEPS = 16

export const FOR_CALLERS: Encoding = {
  replace(value, key) {
    const serializer = serializerOf(value)
    if (serializer === undefined || (hasToJson(value) && !(value instanceof ActorRef))) return shownOf(value, key)
    // refs and deferred replies mean nothing outside the system, and their fields are Troupe's internals
    if (serializer.isOwn || codecNamed(serializer.tag) !== serializer)
      throw new TypeError(`${describe(value)} cannot be sent as JSON`)
    if (!showsNothing(value) || isEmptyData(serializer.pack(value, undefined))) return value
    throw new TypeError(`${describe(value)} cannot be sent as JSON: it needs public fields or toJSON()`)
  },
}
const isEmptyData = (packed: unknown): boolean => ['{}', '[]'].includes(keyOf(packed ?? {}))

const FOR_KEYS: Encoding = {
  replace(value, key) {
    const serializer = serializerOf(value)
    const hasCodec = serializer !== undefined && codecNamed(serializer.tag) === serializer
    return hasCodec ? serializer.pack(value, undefined) : shownOf(value, key)
  },
}

/** Encodes a value as JSON for callers. Throws TypeError, whose message calls the value `root`. */
export function jsonOf(value: unknown, root: string): string {
  return JSON.stringify(treeOf(value, root, FOR_CALLERS))
}
/** Returns the text by which identities and arguments are compared. It is not for callers. */
export function keyOf(value: unknown): string {
  return JSON.stringify(treeOf(value, 'value', FOR_KEYS))
}

/** Like `encodeTree`, with the path in its error. The path is searched afterwards, so other values do not pay for it. */
export function treeOf(value: unknown, root: string, how: Encoding): unknown {
  try {
    return encodeTree(value, how)
  } catch (cause) {
    throw new TypeError(`${root}${refusedPathIn(value, how, 0)}: ${messageOf(cause)}`, { cause })
  }
}

function refusedPathIn(value: unknown, how: Encoding, depth: number): string {
  if (depth === MAX_SHOWN_STEPS) return '…'
  for (const [step, part] of partsOf(value, how)) {
    try {
      encodeTree(part, how, depth + 1)
    } catch {
      return step + refusedPathIn(part, how, depth + 1)
    }
  }
  return ''
}
function partsOf(value: unknown, how: Encoding): [step: string, part: unknown][] {
  if (typeof value !== 'object' || value === null) return []
  try {
    const shown = how.replace(value, '')
    if (shown !== value) return [['', shown]]
  } catch {
    return [] // the value itself is the refused part
  }
  if (Array.isArray(value)) return Array.from(value, (item, at) => [`[${at}]`, item])
  if (typeOf(value) === 'Object') return Object.entries(value).map(([key, item]) => [formatKey(key), item])
  const native = nativeOf(value, Object.getPrototypeOf(value) as object)
  if (native?.deep !== true || value instanceof Error) return []
  return native.parts(value).map((part, at, parts) => [native.step(parts, at), part])
}
