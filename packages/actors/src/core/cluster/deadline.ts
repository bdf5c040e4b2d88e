// Bounds a wait for other nodes.
//
// Invariant: the work itself goes on after the deadline; only the caller stops waiting.
import type { ClusterThread } from './thread.ts'

/** Resolves with the result of `work`, or with undefined if it is still pending at `until` (by `platform.now()`). */
export async function withDeadline<T>(core: ClusterThread, until: number, work: Promise<T>): Promise<T | undefined> {
  const { promise: timeout, resolve } = Promise.withResolvers<undefined>()
  const cancel = core.later(until - core.platform.now(), () => resolve(undefined))
  try {
    return await Promise.race([work, timeout])
  } finally {
    cancel()
  }
}
