// Repeats an attempt with pauses, for hosts that wait for a peer, a leader or a table.
//
// Invariant: the pauses are those of `select`, so they run in simulated time, too.
import { after, select } from '../api/select.ts'
import { checkOptions } from '../client/check-options.ts'
import { type RetryLog, retryLogOf } from '../core/turns/overload/retry-log.ts'
import { receiver, type Sends } from './host.ts'

/** How often `retry` repeats an attempt, and for how long. */
export interface RetryOptions {
  /** The pause between two attempts, in ms. @default required */
  readonly every: number
  /** The most time that the pauses take together, in ms. The attempts' own time does not count. @default no limit */
  readonly within?: number
  /**
   * Ends a pause with Aborted. Pass `ctx.signal`, so that the pause keeps no process alive once the actor has ended.
   * @default none
   */
  readonly signal?: AbortSignal
}

/**
 * Calls `attempt` until it returns something other than `undefined` or `false`, and returns that. Returns `undefined`
 * if the time is up. An attempt that throws ends the retries with its error, as it should when the system is `closing`.
 */
export async function retry<T>(
  options: RetryOptions,
  attempt: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T | undefined> {
  checkOptions('retry', options, { every: 'ms', within: 'ms', signal: 'signal' })
  const { every, within = Infinity, signal } = options
  for (let paused = 0; ; paused += every) {
    const result = await attempt()
    if (result !== undefined && result !== false) return result
    if (paused >= within) return undefined
    await select({ paused: after(every) }, signal && { signal })
  }
}

/** Returns the thread's log for work that is retried without a limit. It warns once if a task fails for a minute. */
export function retryLog(by: Sends): RetryLog {
  return retryLogOf(receiver(by).core)
}
