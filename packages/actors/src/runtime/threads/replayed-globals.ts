// Gives code that runs more than once, a workflow's function or a replicated handler, the same `Date`, `Temporal.Now`,
// `Math.random` and `randomUUID` each time. It also shows a workflow the races of its function, and its random bytes.
//
// Invariants:
// - Nothing is replaced until the thread first runs such code.
// - All other code gets what it got before. It may run between the awaits of a workflow, so for workflows the global `Date`
//   becomes a getter. A synchronous call only swaps its value.
// - A test's fake may replace any of them. `install` then wraps the fake, and the test's restore removes that again.
import type NodeCrypto from 'node:crypto'
import { runningCode } from '../../core/actors/running-code.ts'
import type { DeterministicGlobals, DeterministicTimeAndRandom } from '../../core/platform.ts'
import { syncPatchedBuiltinExports } from '../time/named-imports.ts'
import { originalDateByWrapper } from '../time/outer-date.ts'
import { asyncContext } from './async-context.ts'
import { callerOf } from './caller.ts'
import { afterMicrotasks } from './microtasks.ts'

type AnyFunction = (...args: never[]) => unknown
interface TemporalApi {
  readonly Now: Record<string, AnyFunction> & { timeZoneId(): string }
  readonly Instant: {
    fromEpochMilliseconds(ms: number): { toZonedDateTimeISO(zone: unknown): Record<string, () => unknown> }
  }
}

/** Tags the wrappers of time and random globals. It is inherited, so two copies of this module wrap only once. */
const PATCHED_GLOBAL_TAG = Symbol('replayed')
const PROMISE_RACE_METHODS = ['race', 'any'] as const
/** The clocks of `Temporal.Now`, each with the method that converts a ZonedDateTime to its result. */
const TEMPORAL_CLOCKS = Object.entries({
  instant: 'toInstant',
  zonedDateTimeISO: undefined,
  plainDateTimeISO: 'toPlainDateTime',
  plainDateISO: 'toPlainDate',
  plainTimeISO: 'toPlainTime',
})
/**
 * Functions whose results a workflow's replay does not repeat, unlike `Math.random`: a library may pool their bytes,
 * and would then hand duplicate ids to other code.
 */
const RANDOM_BYTE_FUNCTIONS = ['randomBytes', 'randomInt', 'randomFillSync'] as const
const asyncContextHolder = { asyncContext }

/** The repeatable time and random numbers that the workflow code now running synchronously gets from the globals. */
let valuesOfSyncCall: DeterministicTimeAndRandom | undefined
/** How many workflow functions are running. At 0, reads of time and random numbers skip the async context lookup. */
let runningWorkflowCount = 0
/** Restores the global `Date`, after it has been replaced by a getter that gives workflows their recorded time. */
let restoreDate: (() => void) | undefined
/** Maps each real or fake `Date` constructor to its wrapper, which gives workflows their recorded time. */
const replayingDateByOriginalDate = new WeakMap<DateConstructor, DateConstructor>()

function currentReplayedTimeAndRandom(): DeterministicTimeAndRandom | undefined {
  return valuesOfSyncCall ?? (runningWorkflowCount === 0 ? undefined : runningCode(asyncContextHolder).replayed?.())
}

export const deterministicGlobals: DeterministicGlobals = {
  install,
  during(values, run) {
    const outer = valuesOfSyncCall
    valuesOfSyncCall = values
    const date = originalDateByWrapper.has(Date) ? undefined : Date
    if (date !== undefined) Reflect.set(globalThis, 'Date', createReplayingDate(date))
    try {
      return run()
    } finally {
      valuesOfSyncCall = outer
      if (date !== undefined) Reflect.set(globalThis, 'Date', date)
    }
  },
  replayUntilMicrotasksDrain() {
    install()
    makeGlobalDateReplayable()
    for (const name of PROMISE_RACE_METHODS)
      if (!(PATCHED_GLOBAL_TAG in Promise[name])) reportPromiseRacesToWorkflows(name)
    runningWorkflowCount++
    void afterMicrotasks().then(endWorkflowReplay)
  },
  reportRandomBytesInWorkflows() {
    wrapToReportRandomBytes(crypto, 'getRandomValues')
    if (RANDOM_BYTE_FUNCTIONS.filter(name => wrapToReportRandomBytes(nodeCrypto(), name)).length > 0)
      syncPatchedBuiltinExports()
  },
  // avoids `randomBytes`, which is reported as an error in a workflow, as a replay cannot repeat its result
  newSecret: () => nodeCrypto().generateKeySync('aes', { length: 128 }).export().toString('base64url'),
  hash: text => nodeCrypto().hash('sha256', text),
}

let cryptoModule: typeof NodeCrypto | undefined
const nodeCrypto = (): typeof NodeCrypto => (cryptoModule ??= process.getBuiltinModule('node:crypto'))

function install(): void {
  const { Temporal } = globalThis as { Temporal?: unknown }
  if (Temporal !== undefined) makeTemporalNowReplayable(Temporal as TemporalApi)
  const { random } = Math
  if (!(PATCHED_GLOBAL_TAG in random))
    replace(Math, 'random', () => currentReplayedTimeAndRandom()?.random() ?? random())
  if (!(PATCHED_GLOBAL_TAG in crypto.randomUUID)) makeRandomUuidReplayable(crypto)
  if (PATCHED_GLOBAL_TAG in nodeCrypto().randomUUID) return
  if (makeRandomUuidReplayable(nodeCrypto())) syncPatchedBuiltinExports()
}

/** Removes the getter for the global `Date` after a workflow has run. It slows each use, and can break test mocks. */
function endWorkflowReplay(): void {
  if (--runningWorkflowCount === 0) restoreDate?.()
}

/** Wraps a source of random bytes, so that its use in a workflow is reported. False if it is wrapped already. */
function wrapToReportRandomBytes<Name extends string>(owner: Record<Name, AnyFunction>, name: Name): boolean {
  const draw = owner[name]
  if (PATCHED_GLOBAL_TAG in draw) return false
  return replace(owner, name, function report(...args) {
    if (runningWorkflowCount > 0)
      runningCode(asyncContextHolder).onRandomBytes?.(`crypto.${name}() at ${callerOf(report)}`)
    return draw.apply(owner, args)
  })
}

function makeTemporalNowReplayable({ Now, Instant }: TemporalApi): void {
  for (const [name, convert] of TEMPORAL_CLOCKS) {
    const read = Now[name]!
    if (PATCHED_GLOBAL_TAG in read) continue
    replace(Now, name, (...args) => {
      const values = currentReplayedTimeAndRandom()
      if (values === undefined) return read.apply(Now, args)
      const zoned = Instant.fromEpochMilliseconds(values.now()).toZonedDateTimeISO(args[0] ?? Now.timeZoneId())
      return convert === undefined ? zoned : zoned[convert]!()
    })
  }
}

function reportPromiseRacesToWorkflows(name: (typeof PROMISE_RACE_METHODS)[number]): void {
  const race = Reflect.get(Promise, name) as (entrants: Iterable<unknown>) => Promise<unknown>
  replace(Promise, name, function (this: PromiseConstructor, entrants: Iterable<unknown>) {
    const result = race.call(this, entrants)
    if (runningWorkflowCount > 0) runningCode(asyncContextHolder).onPromiseRaceOrAny?.(entrants, result)
    return result
  })
}

function makeRandomUuidReplayable(owner: { randomUUID: AnyFunction }): boolean {
  const { randomUUID } = owner
  return replace(
    owner,
    'randomUUID',
    (...args) => currentReplayedTimeAndRandom()?.uuid() ?? randomUUID.apply(owner, args),
  )
}

/** Replaces `owner[name]` by a wrapper that inherits from the original, so that a test's spy keeps its properties. */
function replace<Name extends string>(owner: Record<Name, AnyFunction>, name: Name, wrapper: AnyFunction): boolean {
  const value = Object.defineProperty(tagAsPatchedGlobal(wrapper, owner[name]), 'name', { value: name })
  return Reflect.defineProperty(owner, name, { value, writable: true, configurable: true })
}

function tagAsPatchedGlobal<F extends AnyFunction>(wrapper: F, wrapped: object): F {
  return Object.setPrototypeOf(Object.defineProperty(wrapper, PATCHED_GLOBAL_TAG, { value: true }), wrapped)
}

const globalDateDescriptor = (): { get?: () => DateConstructor } => Object.getOwnPropertyDescriptor(globalThis, 'Date')!

function makeGlobalDateReplayable(): void {
  const found = globalDateDescriptor()
  if (found.get !== undefined && PATCHED_GLOBAL_TAG in found.get) return
  const outer = Date
  const [read, proxy] = [found.get ?? (() => outer), createReplayingDate(outer)]
  const get = tagAsPatchedGlobal(() => (currentReplayedTimeAndRandom() === undefined ? read() : proxy), read)
  restoreDate = () => {
    if (globalDateDescriptor().get === get) Object.defineProperty(globalThis, 'Date', found)
    restoreDate = undefined
  }
  Reflect.defineProperty(globalThis, 'Date', {
    get,
    // Some test runners save and restore the descriptor of `Date`, so an assignment must leave this getter as it is.
    set(value: unknown) {
      Object.defineProperty(globalThis, 'Date', { value, writable: true })
    },
  })
}

/** Wraps `Date` to give workflows their recorded time. It checks at each call, as a module may keep the wrapper. */
function createReplayingDate(outer: DateConstructor): DateConstructor {
  const known = originalDateByWrapper.has(outer) ? outer : replayingDateByOriginalDate.get(outer)
  if (known !== undefined) return known
  const now = (): number => currentReplayedTimeAndRandom()?.now() ?? outer.now()
  const proxy: DateConstructor = new Proxy(outer, {
    apply: () => new outer(now()).toString(),
    construct: (_, args, subclass) =>
      Reflect.construct(outer, args.length === 0 ? [now()] : args, subclass === proxy ? outer : subclass),
    get: (_, member) => (member === 'now' ? now : Reflect.get(outer, member)),
  })
  originalDateByWrapper.set(proxy, outer)
  replayingDateByOriginalDate.set(outer, proxy)
  return proxy
}
