// An application's own error classes as refusals. Such an error becomes a Refusal where user code throws it, and an instance
// again where user code catches it. In between, hosts, stores and doors see an ordinary Refusal.
//
// Invariants:
// - The Refusal's `code` is the declared name, and its `data` has the error's enumerable fields, inherited ones too.
// - No constructor runs, as its parameters are not known.
// - Like codecs, the declarations belong to the thread's modules and not to one system.
import { warnOnce } from '../../client/warn-once.ts'
import { describeValue, InvalidCall, Refusal, TroupeError } from '../errors.ts'
import { seemsMinified, uniteCopies } from '../class-copies.ts'
import type { DeclaredClass } from '../platform.ts'
import { publicPart } from './public-part.ts'

type ErrorClass = abstract new (...args: never[]) => Error

/** The declared name of each class, by its prototype. */
const codes = new Map<object, string>()
const prototypes = new Map<string, object>()
/** The classes that only the main thread has declared, by their declared names. */
const expected = new Map<string, DeclaredClass>()
/** The Refusal that each rebuilt instance stands for, so that throwing it again unchanged keeps its details. */
const originals = new WeakMap<object, Refusal>()

/**
 * Declares error classes, and their subclasses, as refusals: `declareRefusals({ HttpException })`. A handler that throws one
 * keeps its state, and the caller gets an instance of the nearest declared class, with the error's fields. Call it at the
 * top level of a module, before `createSystem`. Throws InvalidCall for anything but your own subclass of Error.
 *
 * The constructor does not run for the caller, so `#private` fields and `cause` are missing. A thread that has not loaded
 * this module knows the classes only by name. So import it in an actor's file if that actor catches such errors, if
 * another class has the same name, or if you declare a class under another name.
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
    expected.delete(code)
  }
}

export function declaredRefusals(): DeclaredClass[] {
  return [...prototypes].map(([code, { constructor }]) => ({
    code,
    name: constructor.name,
    source: String(constructor),
  }))
}

export function expectRefusals(classes: readonly DeclaredClass[] = []): void {
  for (const declared of classes) if (!prototypes.has(declared.code)) expected.set(declared.code, declared)
}

/** The codes of Troupe's own refusals whose text quotes an error, or names nodes or other actors. */
const INTERNAL_REFUSAL_CODES = new Set([
  ...['no-quorum', 'not-begun', 'group-refused', 'updating'],
  ...['step-failed', 'unhandled', 'lock-cycle', 'lock-reentered'],
])
/**
 * True for a refusal that the application did not write, whose text and data must stay on the server. Applications also
 * use the code `rejected`, so Troupe's own is recognized by its `cause`, or once stored by `wrapsError`.
 */
export const isInternalRefusal = ({ code, data, cause }: { code: string; data?: unknown; cause?: unknown }): boolean =>
  INTERNAL_REFUSAL_CODES.has(code) || (code === 'rejected' && (cause !== undefined || 'wrapsError' in Object(data)))

/** Returns the Refusal for an instance of a declared class, and any other value as it is. */
export function toRefusal<T>(error: T): T | Refusal {
  if (codes.size + expected.size === 0 || !(error instanceof Error) || error instanceof TroupeError) return error
  const original = originals.get(error)
  if (original !== undefined && isUnchanged(error, original)) return original
  const code = codeOf(error)
  if (code === undefined) return error
  const data = { ...publicPart(error, fieldsOf(error)), name: error.name }
  // If a handler rethrows another actor's refusal, that actor stays its source, even if the handler has added to it.
  const about = { message: error.message, ...(original && { actor: original.actor }) }
  return Object.assign(new Refusal(code, data, about), { stack: error.stack ?? '' })
}

/** Includes inherited fields, as the caller may get a superclass: `http-errors` keeps `status` on each subclass. */
function fieldsOf(error: Error): Record<string, unknown> {
  const fields: [string, unknown][] = []
  for (const name in error) {
    const value: unknown = Reflect.get(error, name)
    if (name !== 'stack' && name !== 'message' && typeof value !== 'function') fields.push([name, value])
  }
  return Object.fromEntries(fields)
}

/** Nested values need no comparison, as a rebuilt instance shares them with its Refusal. */
function isUnchanged(error: Error, { message, data }: Refusal): boolean {
  const before = { ...(data as object), message }
  return [...Object.keys(error), ...Object.keys(before)].every(name =>
    Object.is(Reflect.get(error, name), Reflect.get(before, name)),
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
    const code = codes.get(at) ?? recognize(at)
    if (code !== undefined) return code
  }
  return undefined
}

/** Returns the name under which the main thread has declared this class. Warns if that is not certain. */
function recognize(prototype: object): string | undefined {
  const { name } = prototype.constructor
  const source = String(prototype.constructor)
  const alike = [...expected.values()].filter(
    one => one.name === name && (!seemsMinified(one) || one.source === source),
  )
  // The classes of a factory share their name and source, so those identify only a class that a bundler has renamed.
  const renamed = alike.length === 1 ? alike.find(isRenamed) : undefined
  const code = (expected.get(name) ?? renamed)?.code
  if (code !== undefined) {
    codes.set(prototype, code)
    if (!prototypes.has(code)) prototypes.set(code, prototype)
  } else if (alike[0] !== undefined) {
    warnOnce(
      `this thread cannot tell whether the class '${name}' is the refusal '${alike[0].code}'. Import the module that calls declareRefusals in the file that throws it`,
    )
  }
  return code
}

/** Bundlers turn `NotFound` into `_NotFound`, `NotFound2`, `NotFound$1` or `e`. */
function isRenamed({ code, name, source }: DeclaredClass): boolean {
  if (seemsMinified({ name })) return name !== '' && source.startsWith('class')
  return name.includes(code) && /^_?\$?\d*$/.test(name.replace(code, ''))
}
