// Serializes errors with their message, stack, cause and own properties, as the nearest built-in error class.
//
// The classes in NUMBERED are sent as an index. That list never grows, because other releases reject unknown indexes.
// Newer classes send their name first, so a reader that lacks one gets an Error with that name and the same properties.
//
// Invariant: an error always arrives. A property that is not sendable, such as a socket, arrives as undefined.
import type { DeepNative } from './natives.ts'
import { createPrototypeMapper } from './realms.ts'
import { formatKey } from './sendable.ts'

interface ErrorClass {
  readonly name: string
  readonly prototype: object
  /** Creates an instance to be filled later. `read` returns a serialized string property that the constructor needs. */
  make(read: (key: string) => string): Error
  /** The class's non-enumerable properties, besides those that all errors have. */
  readonly hidden: readonly string[]
  /** The properties that only the constructor can set. */
  readonly fixed: readonly string[]
}

const HIDDEN = ['message', 'stack', 'cause']
/** The properties to read even if they are inherited or non-enumerable. */
const ALWAYS_READ = [...HIDDEN, 'errors']

function errorClass(Class: { name: string; prototype: Error }, make: ErrorClass['make'], overrides = {}): ErrorClass {
  return { name: Class.name, prototype: Class.prototype, make, hidden: [], fixed: [], ...overrides }
}
const ordinary = (Class: ErrorConstructor): ErrorClass => errorClass(Class, () => new Class())
const aggregate = errorClass(AggregateError, () => new AggregateError([], ''), { hidden: ['errors'] })
const suppressed = (Class: SuppressedErrorConstructor): ErrorClass =>
  errorClass(Class, () => new Class(undefined, undefined, ''), { hidden: ['error', 'suppressed'] })
const platform = (Class: typeof DOMException): ErrorClass =>
  errorClass(Class, read => new Class(read('message'), read('name')), { fixed: ['message', 'name'] })

const BASIC = ordinary(Error)
const OTHERS = [TypeError, RangeError, SyntaxError, ReferenceError, EvalError, URIError]
const NUMBERED: readonly ErrorClass[] = [BASIC, ...OTHERS.map(ordinary), aggregate]
// Node.js 22 has no SuppressedError. A vm context may lack DOMException, which is not part of the language.
const NAMED: readonly ErrorClass[] = [
  ...(typeof SuppressedError === 'function' ? [suppressed(SuppressedError)] : []),
  ...(typeof DOMException === 'function' ? [platform(DOMException)] : []),
]
const byPrototype = new Map<unknown, ErrorClass>(
  [...NUMBERED, ...NAMED].map(errorClass => [errorClass.prototype, errorClass]),
)
const localPrototypeOf = createPrototypeMapper([...byPrototype.values()].map(({ prototype }) => prototype))

function classOf(error: object): ErrorClass {
  for (let at: object | null = error; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    const known = byPrototype.get(localPrototypeOf(at))
    if (known !== undefined) return known
  }
  return BASIC
}

/** True if an error is deserialized as its own class, rather than as a base class. */
export function keepsClass(error: object): boolean {
  return byPrototype.has(localPrototypeOf(Object.getPrototypeOf(error) as object))
}

/** Returns the error class that the serialized parts name. */
function classIn([number, key, name]: unknown[]): ErrorClass {
  return key === 'name' ? (NAMED.find(errorClass => errorClass.name === name) ?? BASIC) : NUMBERED[number as number]!
}

// The parts are [class index, key, value, key, value, …]. The first key is 'name' exactly for the classes in NAMED.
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
    for (const key of new Set([...ALWAYS_READ, ...Class.hidden, ...Object.keys(from)])) {
      if (key !== 'name' && key in from) parts.push(key, from[key])
    }
    if (from.name !== Class.name) parts.push('name', from.name)
    return parts
  },
  empty(parts, textOf) {
    return classIn(parts).make(key => {
      let found: unknown
      for (let i = 1; i < parts.length; i += 2) if (parts[i] === key) found = parts[i + 1]
      return textOf(found)
    })
  },
  fill(target, parts) {
    const Class = classIn(parts)
    const { hidden, fixed } = Class
    // Skip the leading name, which only identifies the class. If the class is unknown here, it becomes the error's
    // name.
    for (let i = NAMED.includes(Class) ? 3 : 1; i < parts.length; i += 2) {
      const key = parts[i] as string
      if (fixed.includes(key)) continue
      const enumerable = key !== 'name' && !HIDDEN.includes(key) && !hidden.includes(key)
      Object.defineProperty(target, key, { value: parts[i + 1], enumerable, writable: true, configurable: true })
    }
    return target!
  },
  step: (parts, at) => formatKey(String(parts[at - 1])),
  optional: () => true,
}
