// `asPlain(value)` lets the class instances in a value be sent as plain objects.
//
// Invariants:
// - The permission belongs to the object, and does not travel with it. A copy needs none, as it is plain data.
// - An instance of a built-in class, or of a subclass, is never sent this way: its content is not in its properties.
import { nativeKey } from './natives.ts'

/** The objects that `asPlain` was given. Undefined until its first call, so that other programs pay for no lookups. */
export const plainMarks: { roots: WeakSet<object> | undefined } = { roots: undefined }

/** The runtime supplies the tests that only Node.js can make here, as the core may not import Node's modules. */
export const nodeTypeChecks: {
  isNodeClass?: (name: string, prototype: object) => boolean
  isProxy?: (value: object) => boolean
} = {}

/**
 * Lets a value be sent although it holds class instances, such as a parser's tree: `return asPlain(parse(text))`. As with
 * `structuredClone`, each instance arrives as a plain object with its own enumerable properties, without its methods
 * and private fields. Classes with a `codec` keep it, and those of Node.js are refused. Returns the same value, unchanged.
 */
export function asPlain<T>(value: T): T {
  if (typeof value === 'object' && value !== null) (plainMarks.roots ??= new WeakSet()).add(value)
  return value
}

export const isMarkedPlain = (value: object): boolean => plainMarks.roots?.has(value) === true

/** What a walk needs to know about a class. With 'inherits', a for-in loop also finds properties of its prototypes. */
type ClassKind = 'built-in' | 'inherits' | 'simple'

const classKinds = new WeakMap<object, ClassKind>()

/** Returns an object whose enumerable properties are the instance's own, or undefined if its class is built in. */
export function ownProperties(instance: object, prototype: object): Record<string, unknown> | undefined {
  const kind = classKindOf(prototype)
  if (kind === 'built-in') return undefined
  return (kind === 'simple' ? instance : { ...instance }) as Record<string, unknown>
}

export function classKindOf(prototype: object): ClassKind {
  let kind = classKinds.get(prototype)
  if (kind === undefined) classKinds.set(prototype, (kind = classify(prototype)))
  return kind
}

function classify(prototype: object): ClassKind {
  if (nativeKey in prototype) return 'built-in' // such as `moved(bytes)`, which stands for its bytes
  let kind: ClassKind = 'simple'
  for (let level: object | null = prototype; level !== null; level = Object.getPrototypeOf(level) as object | null) {
    if (isBuiltIn(level)) return 'built-in'
    if (Object.keys(level).length > 0) kind = 'inherits'
  }
  return kind
}

/**
 * The standards give each of their classes a read-only tag, except for the oldest ones, which have native constructors.
 * Libraries that tag their classes use a getter or an assignment.
 */
function isBuiltIn(prototype: object): boolean {
  if (Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag)?.writable === false) return true
  const Class: unknown = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  if (typeof Class !== 'function' || Class.name === 'Object' || Class.name === 'Array') return false
  if (nodeTypeChecks.isNodeClass?.(Class.name, prototype) === true) return true
  return /\[native code\]\s*\}$/.test(Function.prototype.toString.call(Class))
}
