// Validates and orders the names of groups, keys, rows and messages in a store.
//
// Invariant: every store orders names by their UTF-8 bytes, which is the order of their code points. JavaScript's `<`
// compares UTF-16 units instead, and differs from U+E000 on.
import { InvalidCall } from '../core/errors.ts'
import type { ActorKey } from './contract.ts'

/**
 * The longest actor key, and the longest name of an actor's row, stored call outcome or reminder, in bytes of UTF-8.
 */
export const MAX_NAME_BYTES = 1_000
/**
 * The longest group name or status, in bytes. With a key and a name, it fits a PostgreSQL index entry (2,704 bytes).
 */
export const MAX_GROUP_BYTES = 250
const MAX_ERROR_CHARS = 2_000

/** Whether a database can hold the string as text: it has no NUL, and no half of a surrogate pair. */
export function isText(text: string): boolean {
  return text.isWellFormed() && !text.includes('\0')
}

/** The length of well-formed text in UTF-8. */
function utf8Length(text: string): number {
  let bytes = text.length
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unit >= 0x80) bytes += unit < 0x800 || isSurrogate(unit) ? 1 : 2
  }
  return bytes
}

const isSurrogate = (unit: number): boolean => unit >= 0xd800 && unit <= 0xdfff

export function isName(name: string, maxBytes: number = MAX_NAME_BYTES): boolean {
  return name.length <= maxBytes && isText(name) && (name.length * 3 <= maxBytes || utf8Length(name) <= maxBytes)
}

/** Returns why a store cannot hold the name, or undefined if it can. `what` describes it there, such as `a key`. */
export function nameProblem(what: string, name: string, maxBytes: number = MAX_NAME_BYTES): string | undefined {
  if (isName(name, maxBytes)) return undefined
  return `${what} must be well-formed text of at most ${maxBytes} bytes, without NUL`
}

/** Returns the name if a store can hold it, or throws InvalidCall. */
export function checkName(what: string, name: string, maxBytes?: number): string {
  const problem = nameProblem(what, name, maxBytes)
  if (problem !== undefined) throw new InvalidCall(problem)
  return name
}

/** Throws InvalidCall if a string in a query has a NUL or half a surrogate pair: a driver would read another key. */
export function checkQuery(values: readonly unknown[]): void {
  if (values.every(value => typeof value !== 'string' || isText(value))) return
  throw new InvalidCall('a name in a query must be well-formed text, without NUL')
}

export function compareNames(a: string, b: string): number {
  const shared = Math.min(a.length, b.length)
  for (let at = 0; at < shared; at++) {
    const x = a.charCodeAt(at)
    const y = b.charCodeAt(at)
    if (x !== y) return (isSurrogate(x) ? x + 0x10000 : x) - (isSurrogate(y) ? y + 0x10000 : y)
  }
  return a.length - b.length
}

/** Returns the least name that is greater than this one. Names contain no NUL. */
export const nextName = (name: string): string => `${name}\u0001`

export function compareKeys(a: ActorKey, b: ActorKey): number {
  return a.group === b.group ? compareNames(a.key, b.key) : compareNames(a.group, b.group)
}

/** Joins an actor's group and key into one string, for use as the key of a Map. */
export function idOf({ group, key }: ActorKey): string {
  return `${group}\0${key}`
}

/** The name of the tell or event with this number. Its digits are padded, so that names sort as numbers do. */
export function messageName(number: number): string {
  return `~${String(number).padStart(19, '0')}`
}

/** Truncates an error's text, and replaces the characters that a database cannot hold. */
export function storedError(text: string): string {
  return text.slice(0, MAX_ERROR_CHARS).toWellFormed().replaceAll('\0', '\uFFFD')
}

/** Returns the exclusive upper bound of the names that start with `prefix`, or undefined if there is none. */
export function endOfPrefix(prefix: string): string | undefined {
  const points = Array.from(prefix, char => char.codePointAt(0)!)
  while (points.at(-1) === 0x10ffff) points.pop()
  const last = points.pop()
  return last === undefined ? undefined : String.fromCodePoint(...points, last === 0xd7ff ? 0xe000 : last + 1)
}
