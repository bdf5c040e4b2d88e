// Detects whether code runs on one of Troupe's worker threads, by a marker in workerData. `isMainThread` is not enough,
// because users and test runners have workers of their own.
//
// A module loaded on such a thread may be a whole program. Its `await createSystem(…)` must never resolve, and the
// loader must be notified that the module has halted there. All copies of this package on a thread share the listeners,
// because a module may use another copy than the thread does (two versions, or a bundle).
import { workerData } from 'node:worker_threads'
import { InvalidCall } from '../../core/errors.ts'

const MARK = 'troupe:host'

const exitFlag = new Int32Array(new SharedArrayBuffer(4))

/** The workerData entries that mark a worker as one of Troupe's threads. */
export const hostMark: Readonly<Record<string, unknown>> = { [MARK]: true, exitFlag }

/** Tells those threads that the process is about to exit. */
export const announceExit = (): void => void Atomics.store(exitFlag, 0, 1)
/** True on such a thread after `announceExit`. */
export const isExitAnnounced = (): boolean => (workerData as { exitFlag?: Int32Array }).exitFlag?.[0] === 1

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
  /** Called if code waits for a system while no module is loading. */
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
  'a handler, a goroutine or an offloaded function cannot create a system or await one, as it runs on a thread of another one. In an actor, use ctx.spawn or ctx.run. If a library creates the system, call it from the main thread'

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
  for (const listener of copies.waiting) listener(stack)
  return new Halted(() => {})
}

/**
 * A module may keep the promise of its system, for its functions to await. In a call, that rejects instead of hanging.
 * `await` calls the `then` of a subclass, and the promises that derive from this one have the same class.
 */
class Halted extends Promise<never> {
  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = never, B = never>(
    onValue?: ((value: never) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (callTracking.isInCall?.()) return refuseSystem().then(onValue, onError)
    if (!isLoadingModule()) callTracking.onLateHalt?.()
    return super.then(onValue, onError)
  }
}

export const refuseSystem = (): Promise<never> => Promise.reject(new InvalidCall(`createSystem: ${NO_SYSTEM_IN_CALL}`))

/**
 * Calls the listener, with the call stack, whenever a module on this thread halts at createSystem. Returns a function
 * that unsubscribes.
 */
export function onHalt(listener: (stack: string) => void): () => void {
  copies.waiting.add(listener)
  return () => copies.waiting.delete(listener)
}
