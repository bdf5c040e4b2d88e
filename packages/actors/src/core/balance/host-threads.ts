// Finds host threads of this process by their status, which each publishes in shared memory.
import type { ThreadStatus } from '../goroutines/thread.ts'
import type { BalanceThread } from './thread.ts'

export function statusOf({ platform }: BalanceThread, thread: number): ThreadStatus {
  return platform.threadStatus?.(thread) ?? 'unavailable'
}

/** Returns the other host threads with this status. Each thread has its own order, so that few pick the same one. */
export function otherThreads(core: BalanceThread, status: ThreadStatus): number[] {
  const { thread: here } = core.platform
  return threadsAfter(core, here).filter(thread => thread !== here && statusOf(core, thread) === status)
}

/** Returns all host threads in a fixed cyclic order, beginning after `thread`. */
export function threadsAfter({ platform }: BalanceThread, thread: number): number[] {
  const threads: number[] = []
  for (let logical = 1; logical < platform.threads; logical++) threads.push(platform.current(logical))
  return threads.splice(threads.indexOf(thread) + 1).concat(threads)
}
