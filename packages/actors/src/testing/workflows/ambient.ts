// Intercepts what any code can read without being given it: clocks, timers and random numbers. The function of a
// workflow is reported for a read that is not replayed, and a step of the crash test gets values that can be repeated.
//
// Invariants:
// - A read belongs to the `Reader` of its async context. Without one, it gets the real value, so other tests of the
//   process are unaffected.
// - The globals are restored when the last `intercepting` call has ended.
import { AsyncLocalStorage } from 'node:async_hooks'
import nodeCrypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { callerOf } from '../../runtime/threads/caller.ts'
import type { WorkflowFunction } from '../../workflow/definition.ts'

/** Values in place of the real ones. */
export interface Substitutes {
  /** The time in ms since 1970. */
  now(): number
  /** A number from 0 up to, but not including, 1. */
  random(): number
}

/** Is called at each read, with a name such as `Date.now()`. Returns undefined to let the real value through. */
export type Reader = (name: string, caller: () => string | undefined) => Substitutes | undefined

type AnyFunction = (...args: never[]) => unknown
/** Computes a call's result from substitutes. `real` makes the original call, which also validates the arguments. */
type Substitute = (from: Substitutes, real: () => unknown, args: unknown[]) => unknown
type InterceptedGlobal = readonly [owner: object, member: string, name: string, substitute?: Substitute]

const TIMERS = ['setTimeout', 'setInterval']
/** The clock and random functions that are safe in a workflow, as each replay gets the same values from them. */
const REPLAY_SAFE_TIME_AND_RANDOM_CALLS = new Set([
  'Date()',
  'new Date()',
  'Date.now()',
  'Math.random()',
  'crypto.randomUUID()',
])

const readers = new AsyncLocalStorage<Reader | undefined>()
let users = 0
let restore: (() => void)[] = []

/** True if the name of a read, or a line that starts with it, is that of a real timer. */
export const isTimer = (name: string): boolean => TIMERS.some(timer => name.startsWith(timer))

/** Calls `work` with a reader, which stays with it across awaits. */
export function withReader<T>(reader: Reader | undefined, work: () => T): T {
  return readers.run(reader, work)
}

/** Intercepts the globals until `work` has ended. */
export async function intercepting<T>(work: () => Promise<T>): Promise<T> {
  if (users++ === 0) {
    restore = [interceptDate(), ...sources().map(intercept)]
    syncBuiltinESMExports()
  }
  try {
    return await work()
  } finally {
    if (--users === 0) {
      for (const undo of restore) undo()
      syncBuiltinESMExports()
    }
  }
}

/** Wraps a workflow's function, and adds its unsafe reads to `found`, as `performance.now() at file:line:column`. */
export function reportingReads(run: WorkflowFunction, found: Set<string>): WorkflowFunction {
  const reader: Reader = (name, caller) => {
    const location = REPLAY_SAFE_TIME_AND_RANDOM_CALLS.has(name) ? undefined : caller()
    if (location !== undefined) found.add(`${name} at ${location}`)
    return undefined
  }
  return (ctx, input) => {
    // what `ctx` sets off is the work of Troupe, or of a listener
    const neutral = { ...withoutReader(ctx), log: withoutReader(ctx.log) }
    return withReader(reader, () => run(neutral, input))
  }
}

function withoutReader<T extends object>(methods: T): T {
  const entries = Object.entries(methods).map(([name, member]: [string, unknown]) => [
    name,
    typeof member === 'function' ? (...args: unknown[]) => withReader(undefined, () => member(...args)) : member,
  ])
  return Object.fromEntries(entries) as T
}

function sources(): InterceptedGlobal[] {
  const uuid: Substitute = from =>
    'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', () => Math.floor(from.random() * 16).toString(16))
  return [
    [Math, 'random', 'Math.random()', from => from.random()],
    [performance, 'now', 'performance.now()', from => from.now()],
    [crypto, 'randomUUID', 'crypto.randomUUID()', uuid],
    [crypto, 'getRandomValues', 'crypto.getRandomValues()', randomBytes],
    [nodeCrypto, 'randomUUID', 'crypto.randomUUID()', uuid],
    [nodeCrypto, 'randomBytes', 'crypto.randomBytes()', randomBytes],
    [nodeCrypto, 'randomInt', 'crypto.randomInt()', randomInt],
    [nodeCrypto, 'randomFillSync', 'crypto.randomFillSync()'],
    [process.hrtime, 'bigint', 'process.hrtime.bigint()'],
    [process, 'hrtime', 'process.hrtime()'],
    [process, 'uptime', 'process.uptime()'],
    ...[globalThis, timers, timerPromises].flatMap(owner =>
      TIMERS.map((timer): InterceptedGlobal => [owner, timer, `${timer}()`]),
    ),
  ]
}

function randomBytes(from: Substitutes, real: () => unknown): unknown {
  const array = real()
  if (!ArrayBuffer.isView(array)) return array // the form with a callback
  const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength)
  for (let i = 0; i < bytes.length; i++) bytes[i] = from.random() * 256
  return array
}

function randomInt(from: Substitutes, real: () => unknown, args: unknown[]): unknown {
  if (real() === undefined) return undefined // the form with a callback
  const [min, max] = (args[1] === undefined ? [0, args[0]] : args) as [number, number]
  return min + Math.floor(from.random() * (max - min))
}

/** Replaces a member, and returns a function that restores it. */
function replace(owner: object, member: string, value: unknown): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, member)
  Object.defineProperty(owner, member, {
    enumerable: original?.enumerable ?? false,
    value,
    writable: true,
    configurable: true,
  })
  return () => void (original ? Object.defineProperty(owner, member, original) : Reflect.deleteProperty(owner, member))
}

function intercept([owner, member, name, substitute]: InterceptedGlobal): () => void {
  const original: unknown = Reflect.get(owner, member)
  if (typeof original !== 'function') return () => {}
  const apply = (target: AnyFunction, _self: unknown, args: unknown[]): unknown => {
    const from = read(name, apply)
    const real = (): unknown => Reflect.apply(target, owner, args)
    return from && substitute ? substitute(from, real, args) : real()
  }
  return replace(owner, member, new Proxy(original as AnyFunction, { apply }))
}

function interceptDate(): () => void {
  const Real = Date
  const now = (): number => read('Date.now()', now)?.now() ?? Real.now()
  const apply = (): string => new Real(read('Date()', apply)?.now() ?? Real.now()).toString()
  const construct = (_: unknown, args: unknown[], subclass: Function): object => {
    const time = args.length === 0 ? read('new Date()', construct)?.now() : undefined
    return Reflect.construct(Real, time === undefined ? args : [time], subclass) as object
  }
  const get = (_: unknown, member: string | symbol): unknown => (member === 'now' ? now : Reflect.get(Real, member))
  return replace(globalThis, 'Date', new Proxy(Real, { apply, construct, get }))
}

function read(name: string, interceptor: AnyFunction): Substitutes | undefined {
  const reader = readers.getStore()
  return reader && withReader(undefined, () => reader(name, () => callerOf(interceptor)))
}
