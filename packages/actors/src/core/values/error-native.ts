// How errors travel: with message, stack, cause and their own properties, as the nearest class that every thread has.
//
// Errors go between releases too, where both ends must know a class. Those of NUMBERED travel as a number, and that
// list never grows: an earlier release takes no other number. Later classes say their name in front of all else, so
// that who does not know one reads an Error of that name, with the same properties.
// Invariant: an error arrives, whatever is hung on it (a socket, a request): what cannot travel of it arrives as
// undefined.
import type { DeepNative } from './natives.ts'
import { homes } from './realms.ts'
import { writtenKey } from './sendable.ts'

interface ErrorClass {
  readonly name: string
  readonly prototype: object
  /** `said` gives what the error says under a key. */
  make(said: (key: string) => string): Error
  /** Properties that no loop over an error finds, beside those of all errors. */
  readonly hidden: readonly string[]
  /** Properties that are given when it is made, and never again. */
  readonly fixed: readonly string[]
}

const HIDDEN = ['message', 'stack', 'cause']
/** What to look for that may be inherited, or hidden; the rest are keys of the error. */
const SOUGHT = [...HIDDEN, 'errors']

function errorClass(Class: { name: string; prototype: Error }, make: ErrorClass['make'], more = {}): ErrorClass {
  return { name: Class.name, prototype: Class.prototype, make, hidden: [], fixed: [], ...more }
}
const ordinary = (Class: ErrorConstructor): ErrorClass => errorClass(Class, () => new Class())
const aggregate = errorClass(AggregateError, () => new AggregateError([], ''), { hidden: ['errors'] })
const suppressed = (Class: SuppressedErrorConstructor): ErrorClass =>
  errorClass(Class, () => new Class(undefined, undefined, ''), { hidden: ['error', 'suppressed'] })
const platform = (Class: typeof DOMException): ErrorClass =>
  errorClass(Class, said => new Class(said('message'), said('name')), { fixed: ['message', 'name'] })

const BASIC = ordinary(Error)
const OTHERS = [TypeError, RangeError, SyntaxError, ReferenceError, EvalError, URIError]
const NUMBERED: readonly ErrorClass[] = [BASIC, ...OTHERS.map(ordinary), aggregate]
// Node.js 22 has no SuppressedError, and a vm context may have no DOMException, as that is not of the language
const NAMED: readonly ErrorClass[] = [
  ...(typeof SuppressedError === 'function' ? [suppressed(SuppressedError)] : []),
  ...(typeof DOMException === 'function' ? [platform(DOMException)] : []),
]
const byPrototype = new Map<unknown, ErrorClass>([...NUMBERED, ...NAMED].map(one => [one.prototype, one]))
const homeOf = homes([...byPrototype.values()].map(({ prototype }) => prototype))

function classOf(error: object): ErrorClass {
  for (let at: object | null = error; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    const known = byPrototype.get(homeOf(at))
    if (known !== undefined) return known
  }
  return BASIC
}

/** Whether an error arrives as its own class, and not as one that this extends. */
export function keepsClass(error: object): boolean {
  return byPrototype.has(homeOf(Object.getPrototypeOf(error) as object))
}

/** What `parts` says it is. */
function classIn([number, key, name]: unknown[]): ErrorClass {
  return key === 'name' ? (NAMED.find(one => one.name === name) ?? BASIC) : NUMBERED[number as number]!
}

// parts: [number, key, value, key, value, …]; the first key is 'name' for a class in NAMED, and for no other.
export const error: DeepNative = {
  deep: true,
  tag: 'e',
  name: 'Error',
  whole: true,
  parts(value) {
    const from = value as Error & Record<string, unknown>
    const Class = classOf(from)
    const number = NUMBERED.indexOf(Class)
    const parts: unknown[] = number >= 0 ? [number] : [0, 'name', Class.name]
    for (const key of new Set([...SOUGHT, ...Class.hidden, ...Object.keys(from)])) {
      if (key !== 'name' && key in from) parts.push(key, from[key])
    }
    if (from.name !== Class.name) parts.push('name', from.name)
    return parts
  },
  empty(parts, textOf) {
    return classIn(parts).make(key => {
      let said: unknown
      for (let i = 1; i < parts.length; i += 2) if (parts[i] === key) said = parts[i + 1]
      return textOf(said)
    })
  },
  fill(target, parts) {
    const Class = classIn(parts)
    const { hidden, fixed } = Class
    // the name in front of all else says the class, unless that is not known here
    for (let i = NAMED.includes(Class) ? 3 : 1; i < parts.length; i += 2) {
      const key = parts[i] as string
      if (fixed.includes(key)) continue
      const enumerable = key !== 'name' && !HIDDEN.includes(key) && !hidden.includes(key)
      Object.defineProperty(target, key, { value: parts[i + 1], enumerable, writable: true, configurable: true })
    }
    return target!
  },
  step: (parts, at) => writtenKey(String(parts[at - 1])),
  optional: () => true,
}
