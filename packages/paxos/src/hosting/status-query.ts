// Asks a replica or a node's registry for its status, and waits as long as its thread has lately needed. With a fixed
// deadline, a thread that is always slower would count as silent for ever, and its groups would never be repaired.
//
// Invariant: only answers lengthen the deadline. So a thread that hangs delays no check for long.
import { type AnyRef, type Context, Expired } from '@troupe/actors'
import { clock, perThread, threadIdOf, unowned } from '@troupe/actors/internal'

/** The limits of a status query's deadline. Between them, it is twice the time of the thread's slowest recent answer. */
const MIN_STATUS_DEADLINE_MS = 750
const MAX_STATUS_DEADLINE_MS = 6_000
/** For this long after a thread's slow answer, status queries to that thread get a longer deadline. */
const SLOW_THREAD_GRACE_PERIOD_MS = 60_000

const threadLatenciesOf = perThread(() => ({
  slow: new Map<number, { readonly deadline: number; readonly until: number }>(),
  probed: new Set<number>(),
}))

/** Runs a status `query` on `ref`, with a deadline that suits its thread's recent latency, but at least `minMs`. */
export async function queryStatus<R extends object, T>(
  by: Pick<Context, 'lookup'>,
  ref: R,
  query: (ref: R) => Promise<T>,
  minMs = 0,
): Promise<T> {
  const [{ slow, probed }, thread] = [threadLatenciesOf(by), threadIdOf(by, ref as AnyRef)]
  const deadlineAt = (now: number): number => {
    if (now > (slow.get(thread)?.until ?? Infinity)) slow.delete(thread)
    return slow.get(thread)?.deadline ?? MIN_STATUS_DEADLINE_MS
  }
  const timed = async (to: R, atLeastMs: number): Promise<T> => {
    const startedAt = clock(by)
    const answer = await query((to as AnyRef).with({ deadline: Math.max(atLeastMs, deadlineAt(startedAt)) }) as R)
    const now = clock(by)
    const deadline = Math.min(2 * (now - startedAt), MAX_STATUS_DEADLINE_MS)
    if (deadline >= deadlineAt(now)) slow.set(thread, { deadline, until: now + SLOW_THREAD_GRACE_PERIOD_MS })
    return answer
  }
  try {
    return await timed(ref, minMs)
  } catch (error) {
    // after a timeout, query again in the background, only to measure how slow the thread is
    if (error instanceof Expired && !probed.has(thread)) {
      probed.add(thread)
      void Promise.allSettled([timed(unowned(ref), MAX_STATUS_DEADLINE_MS)]).then(() => probed.delete(thread))
    }
    throw error
  }
}
