// An application's own error classes as refusals. Such an error becomes a Refusal where user code throws it, and an instance
// again where user code catches it. In between, hosts, stores, doors and older nodes see an ordinary Refusal.
//
// Invariants:
// - The Refusal's `code` is the declared name, and its `data` has the error's own fields.
// - No constructor runs, as its parameters are not known.
// - Like codecs, the declarations belong to the thread's modules and not to one system.
import { describeValue, InvalidCall, Refusal, TroupeError } from './errors.ts'
import { uniteCopies } from './class-copies.ts'

type ErrorClass = abstract new (...args: never[]) => Error

/** The declared name of each class, by its prototype. */
const codes = new Map<object, string>()
const prototypes = new Map<string, object>()
/** The names that the main thread has declared. They identify a class on a thread that has not loaded the declaration. */
const expected = new Set<string>()
/** The Refusal that each rebuilt instance stands for, so that throwing it again changes nothing. */
const originals = new WeakMap<object, Refusal>()

/**
 * Declares error classes, and their subclasses, as refusals: `declareRefusals({ HttpException })`. A handler that throws one
 * keeps its state, and the caller gets an instance of the nearest declared class, with the error's own fields. Call it at the
 * top level of a module, before `createSystem`. Throws InvalidCall for anything but your own subclass of Error.
 */
export function declareRefusals(classes: Readonly<Record<string, ErrorClass>>): void {
  if (typeof classes !== 'object' || classes === null || Array.isArray(classes))
    throw new InvalidCall('declareRefusals: pass the classes in an object, such as { NotFound }')
  for (const [code, Class] of Object.entries(classes)) {
    const prototype: unknown = Class?.prototype
    if (!(prototype instanceof Error) || prototype instanceof TroupeError || Class === TroupeError)
      throw new InvalidCall(
        `declareRefusals: ${code} is ${describeValue(Class)}; it must be your own subclass of Error`,
      )
    uniteCopies(prototypes.get(code)?.constructor ?? Class, Class)
    codes.set(prototype, code)
    prototypes.set(code, prototype)
  }
}

export const declaredRefusals = (): string[] => [...prototypes.keys()]

export function expectRefusals(names: readonly string[] = []): void {
  for (const name of names) expected.add(name)
}

/** Returns the Refusal for an instance of a declared class, and any other value as it is. */
export function toRefusal<T>(error: T): T | Refusal {
  if (codes.size + expected.size === 0 || !(error instanceof Error) || error instanceof TroupeError) return error
  const original = originals.get(error)
  if (original !== undefined) return original
  const code = codeOf(error)
  if (code === undefined) return error
  const { stack: _, message: __, ...fields } = error
  const data = { ...(publicPart(fields, [error]) as object), name: error.name }
  return Object.assign(new Refusal(code, data, { message: error.message }), { stack: error.stack ?? '' })
}

/**
 * Leaves out functions and cycles, which would keep the error from its caller. It also leaves out each cause, such as
 * Nest's `options.cause`: a refusal's data is stored, and shown to the callers of doors.
 */
function publicPart(value: unknown, ancestors: readonly unknown[]): unknown {
  if (typeof value === 'function' || ancestors.includes(value)) return undefined
  const inner = (item: unknown): unknown => publicPart(item, [...ancestors, value])
  if (Array.isArray(value)) return value.map(inner)
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
  const isCause = (name: string, item: unknown): boolean =>
    name === 'cause' && (ancestors.length === 1 || item instanceof Error)
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, item]) => (isCause(name, item) ? [] : [[name, inner(item)]])),
  )
}

/** Returns an instance of the declared class that a Refusal stands for, and any other value as it is. */
export function fromRefusal<T>(error: T): T | Error {
  const prototype = error instanceof Refusal ? prototypes.get(error.code) : undefined
  if (prototype === undefined) return error
  const { message, data, ran, stack = '' } = error as Refusal
  const { name, ...fields } = Object(data) as { name?: unknown }
  if (typeof name !== 'string') return error
  const instance = Object.setPrototypeOf(new Error(message), prototype) as Error
  for (const [key, value] of Object.entries({ name, ran, stack: stack.replace(/^Refusal/, () => name) }))
    Object.defineProperty(instance, key, { value, writable: true, configurable: true })
  originals.set(instance, error as Refusal)
  return Object.defineProperties(instance, Object.getOwnPropertyDescriptors(fields))
}

/** Finds the name of the nearest declared class. */
function codeOf(error: Error): string | undefined {
  for (let at: object = Object.getPrototypeOf(error); at instanceof Error; at = Object.getPrototypeOf(at)) {
    const { name } = at.constructor
    if (expected.has(name) && !prototypes.has(name)) declareRefusals({ [name]: at.constructor as ErrorClass })
    if (codes.has(at)) return codes.get(at)
  }
  return undefined
}
