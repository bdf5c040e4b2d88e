// Translates the packed values of the system's serializers (sendable.ts) between processes. Thread ids and protocol
// numbers are local to a process, so they are sent as strings. A WireSchema gives the type of each item, so a value can
// be translated and validated (runtime/codec/wire-scan.ts) without creating an instance.
//
// Invariant: the local and the wire form hold the same number of objects (none, or one array), because back-references
// identify objects by number.
import { birthOf, keyOf, serialOf } from '../frames/channel-frame.ts'
import { assertNever } from '../platform.ts'

/**
 * The type of one packed item. Four types are process-local numbers that need translation: `protocol`, `place` (a
 * thread id), `channel` (a channel key, two items on the wire), and `moment` (a clock time, sent as the time that
 * remains). `place or none` may be -1. `body` is bytes that hold a wire-encoded value. Other types are sent unchanged.
 * `true or absent` can only be the last field of an array.
 */
export type WireField =
  | 'protocol'
  | 'place'
  | 'place or none'
  | 'channel'
  | 'moment'
  | 'body'
  | 'text'
  | 'true or absent'
  | { readonly least: number; readonly most: number }
  | { readonly oneOf: readonly string[] }

/** The schema of a packed value: a single field, or the fields of an array. */
export type WireSchema = WireField | readonly WireField[]

/**
 * Returns the length of an array with this schema as it is sent to another node, where a channel's id takes two items.
 */
export function itemsOf(schema: readonly WireField[]): number {
  return schema.length + schema.filter(field => field === 'channel').length
}

/**
 * Translates between this process's numbers for threads and protocols, and the strings that identify them on all nodes.
 */
export interface WireNames {
  place(thread: number): string
  thread(place: string): number
  protocol(number: number): string
  protocolNumber(text: string): number
  /** Returns the time in ms of this process's clock. */
  now(): number
}

/**
 * Translates the process-local numbers in a serialized value, such as thread ids and clock times, for another process.
 */
export function toWire(schema: WireSchema, plain: unknown, names: WireNames): unknown {
  if (!isList(schema)) return encodeField(schema, plain, names)
  const wire: unknown[] = []
  const items = plain as unknown[]
  for (const [at, field] of schema.entries()) {
    const item = items[at]
    if (field === 'channel') wire.push(names.place(birthOf(item as number)), serialOf(item as number))
    else if (at < items.length) wire.push(encodeField(field, item, names))
  }
  return wire
}

/** Translates the thread names, protocols and times in a value from another process into this process's own numbers. */
export function fromWire(schema: WireSchema, wire: unknown, names: WireNames): unknown {
  if (!isList(schema)) return decodeField(schema, wire, names)
  const plain: unknown[] = []
  const items = wire as unknown[]
  let at = 0
  for (const field of schema) {
    if (field === 'channel') plain.push(keyOf(names.thread(items[at++] as string), items[at++] as number))
    else if (at < items.length) plain.push(decodeField(field, items[at++], names))
  }
  return plain
}

function encodeField(field: WireField, item: unknown, names: WireNames): unknown {
  if (typeof field === 'object' || typeof item === 'string') return item // a remote thread may have its name already
  const number = item as number
  switch (field) {
    case 'protocol':
      return names.protocol(number)
    case 'place':
      return names.place(number)
    case 'place or none':
      return number < 0 ? null : names.place(number)
    case 'moment':
      return number - names.now()
    case 'body':
    case 'text':
    case 'true or absent':
      return item
    case 'channel':
      throw new TypeError('a channel takes two items, and so an array')
  }
  return assertNever(field)
}

function decodeField(field: WireField, item: unknown, names: WireNames): unknown {
  if (typeof field === 'object') return item
  switch (field) {
    case 'protocol':
      return names.protocolNumber(item as string)
    case 'place':
      return names.thread(item as string)
    case 'place or none':
      return item === null ? -1 : names.thread(item as string)
    case 'moment':
      return (item as number) + names.now()
    case 'body':
    case 'text':
    case 'true or absent':
      return item
    case 'channel':
      throw new TypeError('a channel takes two items, and so an array')
  }
  return assertNever(field)
}

export function isList(schema: WireSchema): schema is readonly WireField[] {
  return Array.isArray(schema)
}
