// The lock client's dependencies on its platform: a monotonic clock, timers and unique ids.
//
// Invariants:
// - The clock is independent of the wall clock, so setting the time cannot make a lease look longer than it is.
// - The clock keeps running while the machine sleeps.
// - Only a pause between two attempts keeps the process alive, as a caller waits for it.
import type { AnyRef } from '@troupe/actors'
import { clockOf, simulatedTime } from '@troupe/actors/internal'

/** The clock, timers and ids of a lock client: `LockOptions.platform`. */
export interface LockPlatform {
  /** Returns ms since any fixed moment. The clock must run while the machine sleeps, or an expired lease is trusted. */
  now(): number
  /** Calls `run` after `ms`. Returns a function that cancels the call. */
  after(ms: number, run: () => void): () => void
  /**
   * Resolves after `ms`. Optional, for platforms such as a simulation that must track pending waits; without it, the
   * client uses `after`.
   */
  sleep?(ms: number): Promise<void>
  /** Returns a globally unique id. */
  id(): string
}

/** The longest delay that `setTimeout` accepts. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

const timers: Required<Omit<LockPlatform, 'now'>> = {
  after(ms, run) {
    const timeout = setTimeout(run, Math.min(ms, MAX_TIMEOUT_MS))
    timeout.unref()
    return () => clearTimeout(timeout)
  },
  sleep: ms => new Promise(done => setTimeout(done, ms)),
  id: () => crypto.randomUUID(),
}
/** Returns the platform for a lock server's ref: the simulation's if there is one, otherwise the machine's. */
export function platformOf(locks: AnyRef): LockPlatform {
  const { after, sleep, id } = timers
  return simulatedTime(locks) ?? { after, sleep, id, now: clockOf(locks) ?? (() => performance.now()) }
}
