// Detects whether code runs on one of Troupe's worker threads, by a marker in workerData. `isMainThread` is not enough,
// because users and test runners have workers of their own.
//
// A module loaded on such a thread may be a whole program. Its `await createSystem(…)` must never resolve, and the
// loader must be notified that the module has halted there. All copies of this package on a thread share the listeners,
// because a module may use another copy than the thread does (two versions, or a bundle).
import { workerData } from 'node:worker_threads'

const MARK = 'troupe:host'

/** The workerData entry that marks a worker as one of Troupe's threads. */
export const hostMark: Readonly<Record<string, boolean>> = { [MARK]: true }

/** A global function of those threads. The bundler's plugin puts a call of it into the chunks that they should not run. */
export const MERGE_HOOK = '__troupe_merged__'

export function isHostThread(): boolean {
  return typeof workerData === 'object' && workerData !== null && (workerData as Record<string, unknown>)[MARK] === true
}

/** Tells a thread's calls from the top level of its modules. The thread's entry file sets what it can provide. */
interface CallTracking {
  /** True if the running code is certainly that of an actor or of an offloaded function. */
  isInCall?: () => boolean
  /** Runs the import of a module so that its top level counts as no call. */
  outsideCalls?: <T>(load: () => T) => T
  /** Called if code halts while no module is loading. */
  onLateHalt?: () => void
}

interface Copies {
  /** A copy of an older release does not create this. */
  calls?: CallTracking
  /** The URL of each copy of this package that the thread has loaded. */
  readonly from: string[]
  readonly waiting: Set<(stack: string) => void>
}
const KEY = Symbol.for('troupe:copies')
const holder = (isHostThread() ? globalThis : {}) as { [KEY]?: Copies }
const copies: Copies = (holder[KEY] ??= { from: [], waiting: new Set() })
if (isHostThread()) copies.from.push(import.meta.url)

/** The URLs of the copies of this package that this worker thread has loaded. There should be only one. */
export const loadedCopies: readonly string[] = copies.from

export const callTracking: CallTracking = (copies.calls ??= {})

export const NO_SYSTEM_IN_CALL: string =
  'a handler, a goroutine or an offloaded function cannot create a system, as it runs on a thread of another one. In an actor, use ctx.spawn or ctx.run. If a library creates the system, call it from the main thread'

/** The call stacks at which modules have halted on this thread. */
export const haltStacks: string[] = []

/** True while the loader waits for a module on this thread. */
export const isLoadingModule = (): boolean => copies.waiting.size > 0

/**
 * Stops a program file that is loaded on a worker thread at its `await createSystem(…)`: notifies the `onHalt`
 * listeners, and returns a promise that never settles.
 */
export function halt(): Promise<never> {
  const stack = new Error().stack ?? ''
  if (isLoadingModule()) haltStacks.push(stack)
  else callTracking.onLateHalt?.()
  for (const listener of copies.waiting) listener(stack)
  return new Promise(() => {})
}

/**
 * Calls the listener, with the call stack, whenever a module on this thread halts at createSystem. Returns a function
 * that unsubscribes.
 */
export function onHalt(listener: (stack: string) => void): () => void {
  copies.waiting.add(listener)
  return () => copies.waiting.delete(listener)
}
