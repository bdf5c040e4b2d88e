// The seam at which the crash test gets between a run and the user's code: the function, and each attempt of a step.
//
// Invariant: only simulated threads have an observer.
import type { Step } from './context.ts'
import type { WorkflowFunction } from './definition.ts'
import type { CallId, Moment } from './journal/journal.ts'
import type { RunState } from './run-state.ts'
import type { RunKey } from './status.ts'
import type { StoringThread } from '../persistent/thread.ts'

export interface WorkflowObserver {
  /** Returns the function to call in place of `run`. */
  wrap(run: WorkflowFunction, of: RunKey, state: RunState): WorkflowFunction
  /** Returns a seed for the workflow's random numbers that is the same whatever crashes or delays a test injects. */
  seedAt(state: RunState, moment: Moment): string
  /** Calls the work of one attempt, and returns its result. */
  attempt(of: RunKey, call: CallId, step: Step, work: (step: Step) => unknown): unknown
}

export const observers: WeakMap<StoringThread, WorkflowObserver> = new WeakMap()
