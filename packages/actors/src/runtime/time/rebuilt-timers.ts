// Real timer functions for a program that has enabled the `mock.timers` of `node:test` before it imports Troupe.
//
// Those mocks hide the original functions, but leave the prototype of `scheduler` alone. Its methods create a real
// Timeout and a real Immediate, whose classes can then make others.
import { createHook } from 'node:async_hooks'
import promises from 'node:timers/promises'

type Callback = (...args: unknown[]) => void
interface TimerClasses {
  Timeout?: new (run: Callback, ms: number, args: unknown[], repeats: boolean, hasRef: boolean) => NodeJS.Timeout
  Immediate?: new (run: Callback, args: unknown[]) => NodeJS.Immediate
}

function findClasses(): TimerClasses {
  const { scheduler } = promises
  const classes: Record<string, unknown> = {}
  const hook = createHook({ init: (_id, type, _trigger, resource) => (classes[type] = resource.constructor) }).enable()
  void (Object.getPrototypeOf(scheduler) as typeof scheduler).wait.call(scheduler, 1)
  void scheduler.yield()
  hook.disable()
  return classes
}

/** Returns the functions of `node:timers` by name, or undefined on a runtime that does not show its timer classes. */
export function rebuildTimers(): Record<string, unknown> | undefined {
  const { Timeout, Immediate } = findClasses()
  if (Timeout === undefined || Immediate === undefined) return undefined
  const clear = (timer?: Disposable): void => timer?.[Symbol.dispose]()
  return {
    setTimeout: (run: Callback, ms = 1, ...args: unknown[]) => new Timeout(run, ms, args, false, true).refresh(),
    setInterval: (run: Callback, ms = 1, ...args: unknown[]) => new Timeout(run, ms, args, true, true).refresh(),
    setImmediate: (run: Callback, ...args: unknown[]) => new Immediate(run, args),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear,
  }
}
