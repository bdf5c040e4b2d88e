// Checks the values written to an available actor's fields: each must be storable on disk and sendable to all nodes.
//
// Invariant: a bad value is refused when it is written. Later it would fail a save or a catch-up answer that all keys
// of its shard share.
import { type AnyRef, NotSendable } from '@troupe/actors'
import { copyValue, isEqualValue, type LastingScope, seal } from '@troupe/actors/internal'
import { isSmallData, type ValueRules } from '../mergeable/values.ts'

/** The size limit of one field's value. A value is never split, and must fit into a 64 MiB message between nodes. */
const MAX_VALUE_BYTES = 63 * 2 ** 20
/** A string up to this length needs no size check: it is below MAX_VALUE_BYTES in any encoding. */
const SHORT_STRING_CHARS = 2 ** 20
/**
 * The most nesting levels that a message or disk record adds around a value. A value is test-serialized at this depth.
 */
const ENVELOPE_DEPTH = 24

/**
 * Returns the functions with which a group's fields validate, copy and compare values. `actorOf` returns a key's actor,
 * which is the sender for refs stored in its values.
 */
export function valueRules(
  scope: LastingScope,
  group: string,
  actorOf: (key: string) => AnyRef | undefined,
): ValueRules {
  return {
    accept(value, key) {
      if (isSmallPrimitive(value)) return value
      const copy = copyValue(scope, value, actorOf(key))
      if (isSmallData(copy)) return copy
      let message: unknown = copy
      for (let depth = 0; depth < ENVELOPE_DEPTH; depth++) message = [message]
      const { length } = seal(scope, message).bytes
      if (length > MAX_VALUE_BYTES)
        throw new NotSendable('', `${length} bytes long, and a field of an available actor takes 63 MiB at most`)
      return copy
    },
    copy: (value, key) => copyValue(scope, value, actorOf(key)),
    isEqual: (a, b) => isEqualValue(scope, a, b),
    warn: (text, key, error) => scope.log.warn(`${nameOfKey(group, key)}: ${text}`, error),
  }
}
/** Returns the name of a key's actor, as it appears in the id of its ref. */
export function nameOfKey(group: string, key: string): string {
  return key === '' ? group : `${group}/${key}`
}

function isSmallPrimitive(value: unknown): boolean {
  if (typeof value === 'string') return value.length <= SHORT_STRING_CHARS
  return typeof value === 'number' || typeof value === 'boolean' || value === undefined || value === null
}
