// The definition of a goroutine: a behavior with a body instead of handlers. Calling a goroutine returns a
// GoroutineCall, which `go` starts.
//
// Invariants:
// - A goroutine is identified by (module URL, name), and shares its namespace with behaviors.
// - Calling a goroutine starts nothing and copies nothing. `go` copies the arguments.
import { type BehaviorValue, body, type Body, source } from '../behaviors/definition.ts'
import { InvalidCall, describeValue } from '../errors.ts'
import { describe } from '../values/sendable.ts'
import type { ThreadLocation } from '../peers/thread-ids.ts'

/** The options of `go` for an unnamed goroutine. A subset of the spawn options, and the spawn validates them. */
export interface GoOptions {
  readonly on?: ThreadLocation | undefined
}

export interface GoroutineValue extends BehaviorValue {
  readonly [body]: Body
}

/** A goroutine and its arguments, ready to be passed to `go`. */
export class GoroutineCall {
  readonly goroutine: GoroutineValue
  readonly args: readonly unknown[]
  constructor(goroutine: GoroutineValue, args: readonly unknown[]) {
    this.goroutine = goroutine
    this.args = args
  }
}

/** The key under which the user's callable stores its goroutine definition. */
const goroutineKey: unique symbol = Symbol('goroutine')
type Callable = ((...args: unknown[]) => GoroutineCall) & { readonly [goroutineKey]: GoroutineValue }

/** Builds the behavior that the core runs for a goroutine. */
export function goroutineValue(url: string, name: string, run: Body): GoroutineValue {
  return Object.freeze({
    name,
    version: 1,
    state: () => undefined,
    handlers: {},
    // A body cannot be restarted, so a fault that a child escalates stops the goroutine.
    supervision: { onFault: 'stop' as const },
    [body]: run,
    [source]: { url, name },
  })
}

/** Returns the function that users call with a goroutine's arguments. */
export function callable(goroutine: GoroutineValue): Callable {
  const call = (...args: unknown[]): GoroutineCall => new GoroutineCall(goroutine, args)
  Object.defineProperty(call, 'name', { value: goroutine.name })
  return Object.freeze(Object.assign(call, { [goroutineKey]: goroutine }))
}

export function goroutineOf(value: unknown): GoroutineValue | undefined {
  if (value instanceof GoroutineCall) return value.goroutine
  return typeof value === 'function' ? (value as Partial<Callable>)[goroutineKey] : undefined
}

/**
 * Parses the arguments of `go`: a GoroutineCall and options, or a goroutine and its arguments. Throws InvalidCall for
 * anything else.
 */
export function parseGoArguments(
  what: unknown,
  rest: readonly unknown[],
): { goroutine: GoroutineValue; args: readonly unknown[]; options: GoOptions } {
  if (what instanceof GoroutineCall) {
    const options = (rest[0] ?? {}) as GoOptions
    return { goroutine: what.goroutine, args: what.args, options }
  }
  const goroutine = goroutineOf(what)
  if (goroutine === undefined) throw new InvalidCall(`go: ${notAGoroutine(what)}`)
  return { goroutine, args: rest, options: {} }
}

/** Says why `value` cannot be started, and what to write instead. */
export function notAGoroutine(value: unknown): string {
  if (typeof value === 'function') {
    const name = value.name || 'work'
    return `${describeValue(value)} is not a goroutine; declare it at module level, export const ${name} = goroutine(import.meta, '${name}', async ctx => …), then go(${name}(…))`
  }
  if (typeof value !== 'object' || value === null) {
    return `${describeValue(value)} is not a goroutine; call the goroutine, and pass the result: go(worker(jobs, done))`
  }
  if (source in value) {
    const { name } = value as BehaviorValue
    return `'${name}' is a behavior; its actors are spawned: spawn(${name}, …)`
  }
  return `${describe(value)} is not a goroutine; call the goroutine, and pass the result: go(worker(jobs, done))`
}

/** Throws InvalidCall if a goroutine was passed instead of a behavior. */
export function refuseGoroutine(call: 'spawn' | 'lookup', value: unknown): void {
  const goroutine = goroutineOf(value)
  if (goroutine === undefined) return
  const { name } = goroutine
  const advice =
    call === 'spawn'
      ? `start it: go(${name}(…))`
      : 'it has no name to look up; send to its channels, or pass its task.mailbox on'
  throw new InvalidCall(`${call}: '${name}' is a goroutine; ${advice}`)
}
