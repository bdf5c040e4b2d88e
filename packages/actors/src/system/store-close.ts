// The last step of a close before the threads end: waits until the store has the commits of the stopped actors.
//
// Invariants:
// - The close's deadline holds while the database is down, and while a thread is blocked.
// - A commit that the store has not confirmed is reported.
import { CloseIncomplete } from '../core/errors.ts'
import type { Deadline } from '../core/supervision/close.ts'
import { withTimeout } from '../core/timeout.ts'
import type { Core } from '../core/thread/core.ts'

/** How long a close without a deadline waits for the store. */
const DRAIN_TIMEOUT_MS = 10_000
/** How long it waits in any case, so that a batch in flight can end. A thread gets as long again for its answer. */
const MIN_DRAIN_MS = 250
/** A thread that does not answer within this time is blocked, and cannot drain. */
const ANSWER_TIMEOUT_MS = 1_000

/**
 * Drains and closes the store clients of this thread and of `others`. `incomplete` is the close's
 * error so far. Resolves with the error that the close must report.
 */
export async function drainStore(
  core: Core,
  others: readonly number[],
  { at, isFirm }: Deadline,
  incomplete: CloseIncomplete | undefined,
): Promise<CloseIncomplete | undefined> {
  const remainingMs = Math.max(at - core.platform.now(), isFirm ? 0 : DRAIN_TIMEOUT_MS)
  // A close that has cut hooks off has waited long enough.
  const ms = Math.max(MIN_DRAIN_MS, incomplete === undefined ? remainingMs : 0)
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
async function closeOn(core: Core, thread: number, ms: number): Promise<number | undefined> {
  const closed = core.calls.ask(thread, 'closeStore', [ms]).catch(() => {}) as Promise<number | undefined>
  const answered = core.calls.close(thread, { stage: 'progress' }).then(
    () => true,
    () => false,
  )
  if ((await withTimeout(core, Math.min(ms, ANSWER_TIMEOUT_MS), answered)) !== true) return undefined
  return await withTimeout(core, ms + MIN_DRAIN_MS, closed)
}
