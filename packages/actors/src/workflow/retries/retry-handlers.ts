// The handlers that retry or delete a run that has ended.
//
// Invariant: a run that starts over has a new id. So its idempotency keys, its tickets and the keys of its children are
// new, unless its plan (retry-plan.ts) names the old ones.
import type { Later } from '../../api/behavior.ts'
import type { ChildStart } from '../waiting/children.ts'
import { INPUT_ROW, RETRY_GUARD, RETRY_GUARD_ROW } from '../journal/journal.ts'
import { report } from '../reports.ts'
import type { Resident } from '../resident.ts'
import { cancel, onChildStart, resume, terminate } from '../run-handlers.ts'
import { runInfoOf } from '../run-state.ts'
import { forgetRun } from '../waiting/results.ts'
import { usesQueue } from './queue-order.ts'

const CHANGES = { retry, delete: deleteRun, cancel, terminate }

export type RunChange = keyof typeof CHANGES

/** Checks and changes in one turn, since a run that a query has found may have gone on. */
export function changeIf(
  run: Resident,
  status: string,
  change: RunChange,
  later: () => Later<boolean>,
): boolean | Later<boolean> {
  if (runInfoOf(run.state).status !== status || !CHANGES[change](run)) return false
  // a run that has to replay first queues with its first commit, and the next run must not pass it
  const queued = change === 'retry' && usesQueue(run.state) ? run.firstCommit() : undefined
  if (queued === undefined) return true
  const reply = later()
  void queued.then(() => reply.resolve(true))
  return reply
}

export function retry(run: Resident): boolean {
  if (run.state.status !== 'failed') return resume(run)
  startOver(run)
  return true
}

export function deleteRun(run: Resident): boolean {
  if (run.state.endedAt === undefined) return false
  forgetRun(run)
  return true
}

/** A retried parent needs this child again: from where it has failed, or from its start if the parent has undone it. */
export function onChildRetry(run: Resident, start: ChildStart, isUndone: boolean): void {
  const { state, keyData } = run
  const mustRun = state.endedAt !== undefined && (state.status !== 'done' || isUndone)
  if (state.parent?.group === start.parent.group && state.parent.key === start.parent.key) {
    state.parent = start.parent
    // the input may hold the results of steps that the parent has done again. A later part has an input of its own
    if (mustRun && !start.keepsInput && (state.continued === undefined || isUndone))
      keyData.setRow(INPUT_ROW, keyData.encode(start.input, 'input'))
  }
  if (mustRun) startOver(run)
  else if (state.status === 'new' && !isUndone) {
    const why = 'it was deleted before its parent was retried, so it repeats all its steps; give it a longer keep'
    report(keyData, { kind: 'warning', why })
  }
  onChildStart(run, start)
}

/** Lets a run that has ended go on with an empty journal. Unless it was done, it takes over what it can. */
function startOver(run: Resident): void {
  const { state, keyData } = run
  const outcome = state.outcome!
  // a retry that was cancelled in its queue has left the journal as it was
  if (!state.isRewinding) {
    state.retries = (state.retries ?? 0) + 1
    if ('error' in outcome) state.failure = { id: state.id, index: state.failedIndex, message: outcome.error.message }
  }
  Object.assign(state, { id: run.newRunId(), status: 'running', isRewinding: true })
  for (const field of FIELDS_OF_END) delete state[field]
  keyData.setRow(RETRY_GUARD_ROW, RETRY_GUARD)
  if (state.limit !== undefined) return run.enqueueAgain()
  run.setAlarm(Infinity, true)
  run.goOn()
}

const FIELDS_OF_END = [
  ...(['beganAt', 'endedAt', 'outcome', 'why', 'warning', 'failedIndex', 'failedStep'] as const),
  ...(['isCancelled', 'isTerminated', 'isUndoing', 'isEnding', 'owner', 'nextParents'] as const),
]
