// Bounds a wait by a thread's own timers, which a simulation controls.
//
// Invariant: the work itself goes on after the timeout; only the caller stops waiting.

interface Timing {
  later(ms: number, run: () => void): () => void
}

/** Resolves with the result of `work`, or with undefined if it is still pending after `ms`, which may be Infinity. */
export async function withTimeout<T>(thread: Timing, ms: number, work: Promise<T>): Promise<T | undefined> {
  const { promise: timeout, resolve } = Promise.withResolvers<undefined>()
  const cancel = ms === Infinity ? undefined : thread.later(ms, () => resolve(undefined))
  try {
    return await Promise.race([work, timeout])
  } finally {
    cancel?.()
  }
}
