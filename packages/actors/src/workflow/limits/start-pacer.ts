// Stores new runs in small batches while a thread's jobs are getting permits. Passing a permit on takes three commits in
// a row, and each would otherwise wait for a batch of hundreds of new runs. Those who add runs in bulk also give
// way while a permit is under way, as their work on the event loop delays each of its steps.
//
// Invariant: starts go on in their order. None waits for more than a small part of its deadline.
import { perThread } from '../../hosting/per-thread.ts'
import type { KeyData } from '../../persistent/key-data.ts'

/** The longest wait of a start, in ms and as a share of its deadline. */
const MAX_WAIT_MS = 1_000
const MAX_WAIT_SHARE = 1 / 5
/** How many starts of a backlog are stored at once while it gives way. Their commits let the next ones go on. */
const YIELDING_ROOM = 2
/** Fewer waiting starts are no backlog, and do not give way. */
const YIELDING_BACKLOG = 32

/** The number of paced starts that are not stored yet, and the functions that let the next ones go on. */
const pacers = perThread(() => ({ open: 0, waiting: new Set<() => void>() }))

/** Call it in the turn of a start, whose caller waits `withinMs`. Resolves when the run may be stored. */
export function paceStart(keyData: KeyData, withinMs: number): Promise<void> {
  const { core, thread } = keyData
  const pacer = pacers(thread.scope)
  const { promise, resolve } = Promise.withResolvers<void>()
  const proceed = (): void => {
    cancelTimer()
    if (pacer.waiting.delete(proceed)) pacer.open++
    resolve()
  }
  const fillRoom = (): void => {
    const { bulkRoom, yieldMs } = thread.gate
    const room = yieldMs > 0 && pacer.waiting.size > YIELDING_BACKLOG ? YIELDING_ROOM : bulkRoom
    while (pacer.waiting.size > 0 && pacer.open < room) pacer.waiting.values().next().value!()
  }
  const cancelTimer = core.later(Math.min(MAX_WAIT_MS, MAX_WAIT_SHARE * withinMs), proceed)
  keyData.afterCommit(() => {
    // a turn that is cut off may still be waiting
    proceed()
    pacer.open--
    fillRoom()
  })
  pacer.waiting.add(proceed)
  fillRoom()
  return core.noted(promise, 'the store')
}

/** Lets a run that starts children in bulk wait while permits are under way. */
export async function giveWay({ core, thread: { gate } }: KeyData): Promise<void> {
  while (gate.yieldMs > 0) await core.sleep(Math.ceil(gate.yieldMs))
}
