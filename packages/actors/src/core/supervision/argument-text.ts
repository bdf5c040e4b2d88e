// Writes small arguments as text, so that two calls can be compared across threads and nodes.
//
// Invariant: equal texts mean equal arguments. Anything but primitives, refs, arrays and plain objects has no text.
import { RoutedRef } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'

/** The limit on the number of values plus the lengths of strings. It also ends cycles. */
const MAX_SIZE = 1_000

export function argumentText(args: readonly unknown[]): string | undefined {
  let room = MAX_SIZE
  const write = (value: unknown): string => {
    room -= typeof value === 'string' ? value.length + 1 : 1
    if (room < 0) return ''
    if (typeof value === 'string') return JSON.stringify(value)
    if (typeof value === 'bigint') return `${value}n`
    if (value instanceof ActorRef || value instanceof RoutedRef) return `ref ${write(value.id)}`
    if (typeof value !== 'object' || value === null) return String(value)
    if (Array.isArray(value)) return `[${value.slice(0, MAX_SIZE).map(write).join()}]`
    if (Object.getPrototypeOf(value) === Object.prototype) return `{${write(Object.entries(value))}}`
    room = -1
    return ''
  }
  const text = write(args)
  return room < 0 ? undefined : text
}
