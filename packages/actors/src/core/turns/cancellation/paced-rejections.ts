// An operation of cancelled code, or one whose signal is aborted, rejects without waiting. A loop that catches the error
// and tries again would run in microtasks for ever, and freeze its thread. So some of these rejections are delayed.
import type { Cell } from '../cell.ts'

/** One in this many is delayed, so code that gives up at its first errors is not. */
const REJECTIONS_PER_PAUSE = 16
/** For a goroutine that should have ended, the delay grows, so that its loop does not keep a core busy either. */
const PAUSE_MS_PER_REJECTION = 0.25
/** After this many, the operations of an actor or goroutine that has stopped never settle, which ends such a loop. */
const MAX_REJECTIONS = 1_024

const counts = new WeakMap<object, number>()

/** Counts a rejection for the code that `key` stands for. Returns true if it must wait for the event loop. */
export function needsPause(key: object): boolean {
  const count = (counts.get(key) ?? 0) + 1
  counts.set(key, count)
  return count % REJECTIONS_PER_PAUSE === 0
}

/** Returns `rejection`, or a promise that rejects like it after a pause. `owner` is undefined outside actors. */
export function paced<T>(core: Cell['core'], owner: Cell | undefined, rejection: Promise<T>): Promise<T> {
  if (!needsPause(owner ?? core)) return rejection
  void markHandled(rejection)
  return markHandled(core.noted(pause(core, owner), 'the event loop').then(() => rejection))
}
function pause(core: Cell['core'], owner: Cell | undefined): Promise<void> {
  if (owner?.status === 'stopped' && counts.get(owner)! >= MAX_REJECTIONS) return new Promise(() => {})
  const run = owner?.extra?.run
  if (run === undefined || !(run.isAskedToEnd || owner!.extra!.stop?.isImmediate))
    return core.platform.yieldToEventLoop()
  run.limitEndRequest()
  return new Promise(resolve => core.later(counts.get(owner!)! * PAUSE_MS_PER_REJECTION, resolve))
}

/** An operation may not be awaited, and its refusal must not be an unhandled rejection. */
export function markHandled<T>(rejection: Promise<T>): Promise<T> {
  rejection.catch(() => {})
  return rejection
}
