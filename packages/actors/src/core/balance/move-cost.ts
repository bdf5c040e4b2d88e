// Estimates whether a move costs less than it gains. The cost grows with the data to serialize: the actor's state, its
// init, and its mailbox.
//
// Invariant: the estimate stops as soon as the cost exceeds the gain, so a large state is never traversed completely.
import type { Cell } from '../turns/cell.ts'
import { serializerKey } from '../values/copy.ts'

/** The fixed CPU time that a move costs the source and target threads, regardless of the actor's size. */
export const BASE_MOVE_MS = 0.2
/**
 * For estimating a move's cost: the time to serialize and deserialize one value, such as a property or an array item.
 */
const MS_PER_VALUE = 0.0002
/** For estimating a move's cost: this many bytes of a string or buffer take as long to serialize as one value. */
const BYTES_PER_VALUE = 256
/** For estimating a move's cost: this many bytes of a mailbox's size count as one value to serialize. */
const MAILBOX_BYTES_PER_VALUE = 16

export function isWorthMoving({ state, init, mailbox }: Cell, gainMs: number): boolean {
  const maxValues = (gainMs - BASE_MOVE_MS) / MS_PER_VALUE - (mailbox?.bytes ?? 0) / MAILBOX_BYTES_PER_VALUE
  try {
    return hasAtMost([state, init], maxValues)
  } catch {
    return false // a getter threw, and would throw again when the state is packed
  }
}

/**
 * True if the object graph reachable from `roots` has at most `maxValues` properties and items. Stops counting there.
 */
export function hasAtMost(roots: readonly unknown[], maxValues: number): boolean {
  const visited = new Set<object>()
  const pending = [...roots]
  let left = maxValues
  while (left >= 0 && pending.length > 0) {
    const value = pending.pop()
    if (typeof value === 'string') left -= value.length / BYTES_PER_VALUE
    if (typeof value !== 'object' || value === null || serializerKey in value || visited.has(value)) continue
    visited.add(value)
    if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) left -= value.byteLength / BYTES_PER_VALUE
    else {
      const items = Array.isArray(value) || value instanceof Map || value instanceof Set ? value : Object.values(value)
      left -= Array.isArray(items) ? items.length : items.size
      if (left >= 0) for (const item of items.values()) pending.push(item)
    }
  }
  return left >= 0
}
