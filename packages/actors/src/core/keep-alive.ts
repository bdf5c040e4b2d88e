// How the core reports what the program waits for, to a system that lets its process exit (system/closing/idle-exit.ts).
//
// Invariant: each promise that the program can get from Troupe is an ask, a run or a channel wait, or has passed
// through `awaited`.

/** What `KeepAlive` needs to know of an ask. */
export interface CountedAsk {
  readonly sender: unknown
  readonly chain: unknown
  readonly target: { readonly serial: number }
  readonly isRelay: boolean
}

export interface KeepAlive {
  /** Reports that work may have begun. */
  noteActivity(): void
  /** Reports the start (1) or the end (-1) of an ask. */
  countAsk(ask: CountedAsk, change: 1 | -1): void
  /** Keeps the process alive until the promise settles. Returns a promise of the same outcome. */
  during<T>(promise: Promise<T>, mayBeEndless: boolean): Promise<T>
}

/**
 * Marks a promise that the program may await, so that the process does not exit before it settles. One that
 * `mayBeEndless` does not hold up a server that a signal has closed.
 */
export function awaited<T>(
  thread: { readonly platform: { readonly keepAlive?: KeepAlive | undefined } },
  promise: Promise<T>,
  mayBeEndless = false,
): Promise<T> {
  return thread.platform.keepAlive?.during(promise, mayBeEndless) ?? promise
}
