// Node's own timers and clocks, which keep running while a test has installed fake ones.
//
// Fake timers replace the globals, and also the exports of `node:timers` and `node:perf_hooks`. So the build binds
// Troupe's uses of all of them to this module (`realTime` in build.ts), and the package's entry loads it.
//
// Invariant: a fake that is already installed when this module loads is never kept, as it dies with its test.
import { performance as nodePerformance } from 'node:perf_hooks'
import timers from 'node:timers'
import { rebuildTimers } from './rebuilt-timers.ts'

// Sinon and test spies put their `now` on the object itself.
const { now = nodePerformance.now } = Object.getPrototypeOf(nodePerformance) as { now?: () => number }
export const performance: Pick<typeof nodePerformance, 'now' | 'eventLoopUtilization'> = {
  now: now.bind(nodePerformance),
  eventLoopUtilization: nodePerformance.eventLoopUtilization?.bind(nodePerformance),
}

type Replaceable = ((...args: unknown[]) => unknown) & { clock?: Record<string, unknown> }

/** The fakes of `node:test` are bound private methods, and give no access to the functions that they replace. */
const isNodeMock = ({ name }: Replaceable): boolean => name.startsWith('bound #')

function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const found = owner[name] as Replaceable
  // Vitest, Jest and Sinon keep the function that they replace on their clock.
  if (!isNodeMock(found)) return (found.clock?.[`_${name}`] ?? found) as Owner[Name]
  const callCurrent: Replaceable = (...args) => (owner[name] as Replaceable)(...args)
  return (rebuildTimers()?.[name] ?? callCurrent) as Owner[Name]
}

export const setTimeout: typeof timers.setTimeout = original(timers, 'setTimeout')
export const clearTimeout: typeof timers.clearTimeout = original(timers, 'clearTimeout')
export const setInterval: typeof timers.setInterval = original(timers, 'setInterval')
export const clearInterval: typeof timers.clearInterval = original(timers, 'clearInterval')
export const setImmediate: typeof timers.setImmediate = original(timers, 'setImmediate')
export const clearImmediate: typeof timers.clearImmediate = original(timers, 'clearImmediate')
export const queueMicrotask: typeof globalThis.queueMicrotask = original(globalThis, 'queueMicrotask')
export const nextTick: typeof process.nextTick = original(process, 'nextTick')
export const hrtime: typeof process.hrtime = original(process, 'hrtime')

/** The machine's time of day, in ms since 1970. The instances of a fake `Date` name the real one as their constructor. */
export const machineTime: () => number = (new Date(0).constructor as DateConstructor).now
