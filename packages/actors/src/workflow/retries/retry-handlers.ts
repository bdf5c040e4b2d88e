// The handlers that retry or delete a run that has ended.
//
// Invariant: a run that starts over has a new id. So its idempotency keys, its tickets and the keys of its children are
// new, unless its plan (retry-plan.ts) names the old ones.
import type { Later } from '../../api/behavior.ts'
import { checkOptions } from '../../client/check-options.ts'
import { Refusal } from '../../core/errors.ts'
import type { ChildStart } from '../waiting/children.ts'
import { INPUT_ROW, readJournal, RETRY_GUARD, RETRY_GUARD_ROW } from '../journal/journal.ts'
import { report } from '../reports.ts'
import type { Resident } from '../resident.ts'
import { cancel, proceedIfChildRunInputMatches, resume, startChildRun, terminate } from '../run-handlers.ts'
import { type Failure, runInfoOf, type RunState } from '../run-state.ts'
import { forgetRun } from '../waiting/results.ts'
import { usesQueue } from './queue-order.ts'
import { planRetry } from './retry-plan.ts'

const CHANGES = { retry, delete: deleteRun, cancel, terminate }

export type RunChange = keyof typeof CHANGES

export interface RetryOptions {
  readonly force?: boolean | undefined
}

/** Checks and changes in one turn, since a run that a query has found may have gone on. */
export async function changeRunIfStatusMatches(
  run: Resident,
  { status, change, options }: { status: string; change: RunChange; options: RetryOptions | undefined },
  later: () => Later<boolean>,
): Promise<boolean | Later<boolean>> {
  if (runInfoOf(run.state).status !== status || !(await CHANGES[change](run, options))) return false
  // a run that has to replay first queues with its first commit, and the next run must not pass it
  const queued = change === 'retry' && usesQueue(run.state) ? run.firstCommit() : undefined
  if (queued === undefined) return true
  const reply = later()
  void queued.then(() => reply.resolve(true))
  return reply
}

export async function retry(run: Resident, options: RetryOptions = {}): Promise<boolean> {
  checkOptions('retry', options, { force: 'boolean' })
  const isFailed = run.state.status === 'failed'
  if (isFailed && !options.force) await refuseRetryIfStepsWereUndone(run)
  if (isFailed) startOver(run)
  else if (!resume(run)) return false
  if (options.force) run.state.isForced = true
  return true
}

/** Refuses a retry that would skip steps that may have been undone. A child run gets stuck instead (rewind.ts). */
async function refuseRetryIfStepsWereUndone({ keyData, state }: Resident): Promise<void> {
  const rows = await keyData.readRows({ limit: Infinity })
  const journal = readJournal(rows, text => keyData.decodeDetached(text), state.retries)
  const { objection: message } = planRetry(journal, failureOf(state)!)
  if (message !== undefined) throw new Refusal('retry-needs-force', undefined, { message })
}

function failureOf({ id, failedIndex, outcome }: RunState): Failure | undefined {
  return 'error' in outcome! ? { id, index: failedIndex, message: outcome.error.message } : undefined
}

export function deleteRun(run: Resident): boolean {
  if (run.state.endedAt === undefined) return false
  forgetRun(run)
  return true
}

/** A retried parent needs this child again: from where it has failed, or from its start if the parent has undone it. */
export function onChildRetry(run: Resident, start: ChildStart, isUndone: boolean): Promise<void> | void {
  const proceed = (): void => retryChild(run, start, isUndone)
  return isChildOf(run, start) && !start.keepsInput ? proceed() : proceedIfChildRunInputMatches(run, start, proceed)
}

const isChildOf = ({ state }: Resident, { parent }: ChildStart): boolean =>
  state.parent?.group === parent.group && state.parent.key === parent.key

function retryChild(run: Resident, start: ChildStart, isUndone: boolean): void {
  const { state, keyData } = run
  const mustRun = state.endedAt !== undefined && (state.status !== 'done' || isUndone)
  if (isChildOf(run, start)) {
    state.parent = start.parent
    // the input may hold the results of steps that the parent has done again. A later part has an input of its own
    if (mustRun && !start.keepsInput && (state.continued === undefined || isUndone))
      keyData.setRow(INPUT_ROW, keyData.encode(start.input, 'input'))
  }
  if (mustRun) startOver(run)
  if (mustRun && start.isForced) state.isForced = true
  if (state.status === 'new' && !isUndone) {
    const why = 'it was deleted before its parent was retried, so it repeats all its steps; give it a longer keep'
    report(keyData, { kind: 'warning', why })
  }
  startChildRun(run, start)
}

/** Lets a run that has ended go on with an empty journal. Unless it was done, it takes over what it can. */
function startOver(run: Resident): void {
  const { state, keyData } = run
  // a retry that was cancelled in its queue has left the journal as it was
  if (!state.isRewinding) {
    state.retries = (state.retries ?? 0) + 1
    const failure = failureOf(state)
    // a run that restarts from the beginning gets a new random seed and start time
    if (failure === undefined) for (const field of ['seed', 'firstBeganAt'] as const) delete state[field]
    else Object.assign(state, { failure }, state.beganAt && { firstBeganAt: state.firstBeganAt ?? state.beganAt })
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
  ...(['isCancelled', 'isTerminated', 'isUndoing', 'isEnding', 'isForced', 'owner', 'nextParents'] as const),
]
