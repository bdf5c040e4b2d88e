// Asks the store whether this process is the one to start a singleton, among those that share the store without a cluster.
//
// Invariant: it creates no store in a `dataDir`, and keeps its caller waiting only briefly.
import type { AnyBehavior } from '../api/behavior.ts'
import { type BehaviorValue, persistence } from '../core/behaviors/definition.ts'
import { withTimeout } from '../core/timeout.ts'
import { exists } from '../disk/copied-files.ts'
import type { SingletonLockStatus } from '../store/singleton-locks.ts'
import { receiver, type Sends } from './host.ts'

const STORE_ANSWER_TIMEOUT_MS = 500

/** Asks the shared store if this process may start a singleton actor; call each second. Undefined if it is unshared. */
export function querySingletonLock(by: Sends, name: string): Promise<SingletonLockStatus | undefined> | undefined {
  const { core } = receiver(by)
  const { store, node } = core.platform
  if (store === undefined || store.isExclusive === true) return undefined
  if (store.isInDataDir && (node !== undefined || !exists(store.file!))) return undefined
  // Ignore a failed call here, as the store's health status reports it.
  const answer = store.call('singleton', [name]).catch(() => undefined) as Promise<SingletonLockStatus | undefined>
  return withTimeout(core, STORE_ANSWER_TIMEOUT_MS, answer)
}

/** True if even a call must not start the singleton without its lock. A persistent one's key has its own lock. */
export function needsSingletonLock(by: Sends, behavior: AnyBehavior, name: string): boolean {
  const host = (behavior as unknown as BehaviorValue)[persistence]
  if (host !== undefined && host.usersBehavior()?.started === undefined) return false
  return querySingletonLock(by, name) !== undefined
}
