// The last step of a close before the threads end: waits until the store has the commits of the stopped actors.
//
// Invariants:
// - The close's deadline holds while the database is down, and while a thread is blocked.
// - A commit that the store has not confirmed is reported.
import { CloseIncomplete } from '../../core/errors.ts'
import { type Deadline, MIN_STORE_MS, stageTimes } from '../../core/closing/stage-times.ts'
import { withTimeout } from '../../core/timeout.ts'
import type { HostingThread } from '../../hosting/thread.ts'

/** A thread that does not answer within this time is blocked, and cannot drain. */
const ANSWER_TIMEOUT_MS = 1_000

/**
 * Drains and closes the store clients of this thread and of `others`. `incomplete` is the close's
 * error so far. Resolves with the error that the close must report.
 */
export async function drainStore(
  core: HostingThread,
  others: readonly number[],
  deadline: Deadline,
  incomplete: CloseIncomplete | undefined,
): Promise<CloseIncomplete | undefined> {
  // A close that has cut hooks off has waited long enough.
  const ms = incomplete === undefined ? stageTimes(deadline, core.platform.now()).storeMs : MIN_STORE_MS
  const counts = await Promise.all([core.storeClient?.close(ms), ...others.map(thread => closeOn(core, thread, ms))])
  const unconfirmed = counts.reduce((sum: number, count = 0) => sum + count, 0)
  if (unconfirmed === 0) return incomplete
  const text = `the store has not confirmed ${unconfirmed === 1 ? '1 commit' : `${unconfirmed} commits`}, whose callers got no reply; see system.health().store`
  return new CloseIncomplete(
    `${incomplete?.message.concat(';') ?? 'close:'} ${text}`,
    incomplete?.actors,
    incomplete?.unnamed,
  )
}

/** Resolves with the number of another thread's unconfirmed commits, or with undefined if it is blocked or lost. */
async function closeOn(core: HostingThread, thread: number, ms: number): Promise<number | undefined> {
  const closed = core.calls.ask(thread, 'closeStore', [ms]).catch(() => {}) as Promise<number | undefined>
  const answered = core.calls.close(thread, { stage: 'progress' }).then(
    () => true,
    () => false,
  )
  if ((await withTimeout(core, Math.min(ms, ANSWER_TIMEOUT_MS), answered)) !== true) return undefined
  return await withTimeout(core, ms + MIN_STORE_MS, closed)
}
