// Gives code that runs more than once, a workflow's function or a replicated handler, the same `Date`, `Math.random`
// and `randomUUID` each time.
//
// Invariants:
// - Nothing is replaced until the thread first runs such code.
// - All other code gets what it got before. The global `Date` becomes a getter, so for that code it stays the same class.
// - A test's fake may replace any of them. `install` then wraps the fake, and the test's restore removes that again.
import * as timers from 'node:timers'
import * as timerPromises from 'node:timers/promises'
import { runningCode } from '../../core/actors/running-code.ts'
import type { ReplayedGlobals, ReplayedValues } from '../../core/platform.ts'
import { asyncContext } from '../threads/async-context.ts'
import { afterMicrotasks } from '../threads/microtasks.ts'

type AnyFunction = (...args: never[]) => unknown

/** Marks a replacement. It is inherited, so a second copy of this module and this one wrap each other only once. */
const REPLACED = Symbol('replayed')
const carrier = { asyncContext }
const dateOfProxy = new WeakMap<DateConstructor, DateConstructor>()

/** The values of the synchronous call that is running. */
let ofCall: ReplayedValues | undefined
/** How many reactions of workflows are under way. Without any, no read pays for a look at the async context. */
let reactions = 0
const endReaction = (): void => void reactions--

function current(): ReplayedValues | undefined {
  return ofCall ?? (reactions === 0 ? undefined : runningCode(carrier).replayed?.())
}

/** The global `Date` as other code sees it, for Troupe's own clock. It may be a test's fake. */
export function outerDate(): DateConstructor {
  const { Date: date } = globalThis
  return ofCall === undefined && reactions === 0 ? date : (dateOfProxy.get(date) ?? date)
}

export const replayedGlobals: ReplayedGlobals = {
  install,
  during(values, run) {
    const outer = ofCall
    ofCall = values
    try {
      return run()
    } finally {
      ofCall = outer
    }
  },
  beginReaction() {
    install()
    reactions++
    void afterMicrotasks().then(endReaction)
  },
  newSecret: () => nodeCrypto().randomBytes(16).toString('base64url'),
  hash: text => nodeCrypto().hash('sha256', text),
}

let cryptoModule: typeof import('node:crypto') | undefined
const nodeCrypto = (): typeof import('node:crypto') => (cryptoModule ??= process.getBuiltinModule('node:crypto'))

function install(): void {
  replaceDate()
  const { random } = Math
  if (!(REPLACED in random)) replace(Math, 'random', () => current()?.random() ?? random())
  if (!(REPLACED in crypto.randomUUID)) replaceUuid(crypto)
  if (REPLACED in nodeCrypto().randomUUID) return
  if (replaceUuid(nodeCrypto())) updateNamedImports()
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

function replaceDate(): void {
  const found: { get?: () => DateConstructor } = Object.getOwnPropertyDescriptor(globalThis, 'Date')!
  if (found.get !== undefined && REPLACED in found.get) return
  const outer = Date
  const [read, proxy] = [found.get ?? (() => outer), replayingDate(outer)]
  dateOfProxy.set(proxy, outer)
  Reflect.defineProperty(globalThis, 'Date', {
    get: marked(() => (current() === undefined ? read() : proxy), read),
    // Some test runners restore the descriptor that they have found, so an assignment must not change this getter.
    set: (value: unknown) => void Object.defineProperty(globalThis, 'Date', { value, writable: true }),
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

/** Node.js can only update the imports of all its modules. Those of timers must not keep a test's fakes for good. */
function updateNamedImports(): void {
  const modules = [timers, timerPromises] as unknown as { readonly default: object }[]
  const fakes = modules.flatMap(({ default: exports, ...imports }) =>
    Object.entries(imports)
      .map(([name, imported]) => ({ exports, name, imported, fake: Reflect.get(exports, name) as unknown }))
      .filter(({ imported, fake }) => imported !== fake),
  )
  for (const { exports, name, imported } of fakes) Reflect.set(exports, name, imported)
  process.getBuiltinModule('node:module').syncBuiltinESMExports()
  for (const { exports, name, fake } of fakes) Reflect.set(exports, name, fake)
}
