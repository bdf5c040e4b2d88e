// Gives code that runs more than once, a workflow's function or a replicated handler, the same `Date`, `Math.random`
// and `randomUUID` each time. It also shows a workflow the races of its function.
//
// Invariants:
// - Nothing is replaced until the thread first runs such code.
// - All other code gets what it got before. The global `Date` becomes a getter, so for that code it stays the same class.
// - A test's fake may replace any of them. `install` then wraps the fake, and the test's restore removes that again.
import type NodeCrypto from 'node:crypto'
import { runningCode } from '../../core/actors/running-code.ts'
import type { ReplayedGlobals, ReplayedValues } from '../../core/platform.ts'
import { updateNamedImports } from '../time/named-imports.ts'
import { outerDates } from '../time/outer-date.ts'
import { asyncContext } from './async-context.ts'
import { afterMicrotasks } from './microtasks.ts'

type AnyFunction = (...args: never[]) => unknown

/** Marks a replacement. It is inherited, so a second copy of this module and this one wrap each other only once. */
const REPLACED = Symbol('replayed')
const RACES = ['race', 'any'] as const
const carrier = { asyncContext }

/** The values of the synchronous call that is running. */
let ofCall: ReplayedValues | undefined
/** How many reactions of workflows are under way. Without any, no read pays for a look at the async context. */
let reactions = 0
/** Undoes the last `replaceDate`. */
let restoreDate: (() => void) | undefined

const { moduleLoadList: loadedModules = [] } = process as { moduleLoadList?: readonly string[] }
let checkedModules = 0
let hasNodeTest = false

function current(): ReplayedValues | undefined {
  return ofCall ?? (reactions === 0 ? undefined : runningCode(carrier).replayed?.())
}

export const replayedGlobals: ReplayedGlobals = {
  install() {
    install()
    yieldToNodeTest()
  },
  during(values, run) {
    if (restoreDate === undefined) replaceDate()
    const outer = ofCall
    ofCall = values
    try {
      return run()
    } finally {
      ofCall = outer
      yieldToNodeTest()
    }
  },
  beginReaction() {
    install()
    for (const name of RACES) if (!(REPLACED in Promise[name])) reportRaces(name)
    reactions++
    void afterMicrotasks().then(endReaction)
  },
  newSecret: () => nodeCrypto().randomBytes(16).toString('base64url'),
  hash: text => nodeCrypto().hash('sha256', text),
}

let cryptoModule: typeof NodeCrypto | undefined
const nodeCrypto = (): typeof NodeCrypto => (cryptoModule ??= process.getBuiltinModule('node:crypto'))

function install(): void {
  replaceDate()
  const { random } = Math
  if (!(REPLACED in random)) replace(Math, 'random', () => current()?.random() ?? random())
  if (!(REPLACED in crypto.randomUUID)) replaceUuid(crypto)
  if (REPLACED in nodeCrypto().randomUUID) return
  if (replaceUuid(nodeCrypto())) updateNamedImports()
}

function endReaction(): void {
  reactions--
  yieldToNodeTest()
}

/**
 * The mocks of `node:test` fail on a getter, so under it `Date` is one only while it is needed. That would be too slow
 * for all programs, as each change discards the optimized code that uses `Date`.
 */
function yieldToNodeTest(): void {
  if (ofCall !== undefined || reactions > 0) return
  for (; checkedModules < loadedModules.length; checkedModules++)
    hasNodeTest ||= loadedModules[checkedModules] === 'NativeModule test'
  if (hasNodeTest) restoreDate?.()
}

function reportRaces(name: (typeof RACES)[number]): void {
  const race = Reflect.get(Promise, name) as (entrants: Iterable<unknown>) => Promise<unknown>
  replace(Promise, name, function (this: PromiseConstructor, entrants: Iterable<unknown>) {
    const result = race.call(this, entrants)
    if (reactions > 0) runningCode(carrier).onRace?.(entrants, result)
    return result
  })
}

function replaceUuid(owner: { randomUUID: AnyFunction }): boolean {
  const { randomUUID } = owner
  return replace(owner, 'randomUUID', (...args) => current()?.uuid() ?? randomUUID.apply(owner, args))
}

/** The replacement inherits from the function that it wraps, so a test's spy keeps its properties. */
function replace<Name extends string>(owner: Record<Name, AnyFunction>, name: Name, wrapper: AnyFunction): boolean {
  const value = Object.defineProperty(marked(wrapper, owner[name]), 'name', { value: name })
  return Reflect.defineProperty(owner, name, { value, writable: true, configurable: true })
}

function marked<F extends AnyFunction>(wrapper: F, wrapped: object): F {
  return Object.setPrototypeOf(Object.defineProperty(wrapper, REPLACED, { value: true }), wrapped)
}

const describeDate = (): { get?: () => DateConstructor } => Object.getOwnPropertyDescriptor(globalThis, 'Date')!

function replaceDate(): void {
  const found = describeDate()
  if (found.get !== undefined && REPLACED in found.get) return
  const outer = Date
  const [read, proxy] = [found.get ?? (() => outer), replayingDate(outer)]
  outerDates.set(proxy, outer)
  const get = marked(() => (current() === undefined ? read() : proxy), read)
  restoreDate = () => {
    if (describeDate().get === get) Object.defineProperty(globalThis, 'Date', found)
    restoreDate = undefined
  }
  Reflect.defineProperty(globalThis, 'Date', {
    get,
    // Some test runners restore the descriptor that they have found, so an assignment must not change this getter.
    set(value: unknown) {
      Object.defineProperty(globalThis, 'Date', { value, writable: true })
    },
  })
}

/** It asks for the values at each call, because a module that is loaded meanwhile may keep it. */
function replayingDate(outer: DateConstructor): DateConstructor {
  const now = (): number => current()?.now() ?? outer.now()
  const proxy: DateConstructor = new Proxy(outer, {
    apply: () => new outer(now()).toString(),
    construct: (_, args, subclass) =>
      Reflect.construct(outer, args.length === 0 ? [now()] : args, subclass === proxy ? outer : subclass),
    get: (_, member) => (member === 'now' ? now : Reflect.get(outer, member)),
  })
  return proxy
}
