// What a field of an available actor may hold: a value that the disk and all other nodes can take.
//
// Invariant: a value is refused where it is written. Later it would fail a save or an answer that all keys of its shard
// share.
import { type AnyRef, NotSendable } from '@troupe/actors'
import { copyValue, isEqualValue, type LastingScope, seal } from '@troupe/actors/hosting'
import { isSmallData, type ValueRules } from '../mergeable/values.ts'

/** A message between nodes has 64 MiB at most, and a value is never split. */
const MAX_VALUE_BYTES = 63 * 2 ** 20
/** A string of this length is below that limit, however it is encoded. */
const SHORT_STRING_CHARS = 2 ** 20
/** Levels of a message or a record on disk that lie around a value, at most. */
const ENVELOPE_DEPTH = 24

/** `actorOf`: the actor of a key, in whose name the refs in its values send. */
export function valueRules(
  scope: LastingScope,
  group: string,
  actorOf: (key: string) => AnyRef | undefined,
): ValueRules {
  return {
    accept(value, key) {
      if (isSmallPrimitive(value)) return value
      const own = copyValue(scope, value, actorOf(key))
      if (isSmallData(own)) return own
      let message: unknown = own
      for (let depth = 0; depth < ENVELOPE_DEPTH; depth++) message = [message]
      const { length } = seal(scope, message).bytes
      if (length > MAX_VALUE_BYTES)
        throw new NotSendable('', `${length} bytes long, and a field of an available actor takes 63 MiB at most`)
      return own
    },
    copy: (value, key) => copyValue(scope, value, actorOf(key)),
    isEqual: (a, b) => isEqualValue(scope, a, b),
    warn: (text, key, error) => scope.log.warn(`${nameOfKey(group, key)}: ${text}`, error),
  }
}
/** As in the id of its ref. */
export function nameOfKey(group: string, key: string): string {
  return key === '' ? group : `${group}/${key}`
}

function isSmallPrimitive(value: unknown): boolean {
  if (typeof value === 'string') return value.length <= SHORT_STRING_CHARS
  return typeof value === 'number' || typeof value === 'boolean' || value === undefined || value === null
}
