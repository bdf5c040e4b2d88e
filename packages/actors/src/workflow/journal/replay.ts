// Brings an execution to the point that a journal has reached, and checks that the code fits the journal.
//
// Invariant: a replay performs nothing. It runs no step and writes nothing, so it is safe with any code and any stored
// run.
import type { WorkflowFunction } from '../definition.ts'
import { Execution, type RunFacts } from '../execution.ts'
import { describeCall, type Journal, type JournalEntry, keyOfCall, type RunOutcome } from './journal.ts'

/** How many calls the description of a mismatch names. */
const MAX_NAMED_CALLS = 5

/** Why the code does not fit a journal, or else how the run ends, if the journal goes that far. */
export interface Verdict {
  readonly mismatch: string | undefined
  readonly outcome: RunOutcome | undefined
}
export type TryOut = (journal: Journal) => Promise<Verdict>

const ignore = (): void => {}

/**
 * Starts the execution, and gives it the journal's outcomes in their order. `quiet` must resolve after all microtasks
 * have run. Returns why the code cannot go on with this journal, or undefined if it can. In that case each open entry
 * of the journal has its open call.
 */
export async function replay(
  execution: Execution,
  run: WorkflowFunction,
  journal: Journal,
  quiet: () => Promise<void>,
): Promise<string | undefined> {
  execution.start(run, journal)
  await quiet()
  execution.advance()
  for (const entry of journal.ended) {
    if (execution.fault !== undefined) return execution.fault
    execution.followCancelledEnd(entry, journal)
    const call = execution.open.get(keyOfCall(entry))
    // the function of an abandoned call had ended, so a function that still runs is other code
    if (call === undefined || (entry.status === 'abandoned' && !execution.isClosing)) return mismatch(execution, entry)
    if (execution.settle(call, entry)) await quiet()
    execution.advance()
  }
  if (execution.fault !== undefined) return execution.fault
  for (const entry of journal.open) execution.followCancelledEnd(entry, journal)
  const missing = journal.open.find(entry => !execution.open.has(keyOfCall(entry)))
  return missing === undefined ? undefined : mismatch(execution, missing)
}

/** Like `replay`, in an execution of its own, whose log, progress and faults reach no run. */
export async function tryOut(
  facts: Omit<RunFacts, 'log' | 'progress' | 'onFault' | 'onLostSignal'>,
  run: WorkflowFunction,
  journal: Journal,
  quiet: () => Promise<void>,
): Promise<Verdict> {
  const log = { info: ignore, warn: ignore, error: ignore }
  // `ctx.progress` throws for a value that cannot be stored
  const progress = (value: unknown): unknown => facts.copy?.(value)
  const execution = new Execution({ ...facts, log, progress, onFault: ignore, onLostSignal: ignore })
  return { mismatch: await replay(execution, run, journal, quiet), outcome: execution.outcome }
}

function mismatch(execution: Execution, entry: JournalEntry): string {
  const calls = [...execution.open.values()]
  const named = calls.slice(0, MAX_NAMED_CALLS).map(describeCall).join(', ')
  const more = calls.length > MAX_NAMED_CALLS ? ` and ${calls.length - MAX_NAMED_CALLS} more` : ''
  if (entry.status === 'abandoned')
    return `the run has ended without ${describeCall(entry)}, but this code goes on to ${named || 'its end'}${more}`
  const verb = entry.order === undefined ? 'has come to' : 'has finished'
  return `the run ${verb} ${describeCall(entry)}, but this code comes to ${named || 'its end'}${more} instead`
}
