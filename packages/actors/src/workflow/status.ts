// What a run of a workflow shows to the outside: its status, its timeline, and the refusals with which it can end.
//
// Invariant: all of it is plain data without refs, so it passes through doors. Times are in ms since 1970.
import { refusal, type RefusalKind } from '../client/refusal.ts'

/** The refusal of a cancelled run. Its open steps and waits throw it, and so does `result`. */
export const Cancelled: RefusalKind<void> = refusal('cancelled', 'the run was cancelled')

/** The refusal that `ctx.child` throws if somebody else has cancelled or terminated the child. */
export const ChildCancelled: RefusalKind<RunKey> = refusal(
  'child-cancelled',
  ({ group, key }) => `its child ${group}/${key} was cancelled`,
)

/** The refusal that `ctx.step` throws when the step has used up its attempts. `error` is the last attempt's error as text, and `code` that error's code, if it has one. */
export const StepFailed: RefusalKind<{ step: string; attempts: number; error: string; code?: string }> = refusal(
  'step-failed',
  ({ step, attempts, error }) => `step '${step}' has failed ${attempts === 1 ? 'once' : `${attempts} times`}: ${error}`,
)

/**
 * `'new'`: not started. `'queued'`: waits for the workflow's `limit`. `'running'`: works, sleeps or waits for a signal.
 * `'stuck'`: cannot go on with this code; `why` has the reason. With the other three it has ended.
 */
export type RunStatus = 'new' | 'queued' | 'running' | 'stuck' | 'done' | 'failed' | 'cancelled'

/** Names a run: the group of its workflow, and its key. */
export interface RunKey {
  readonly group: string
  readonly key: string
}

/** The reply of a run's `status`. */
export interface RunInfo {
  /** Where the run stands. */
  readonly status: RunStatus
  /** The version of the workflow with which the run has started. */
  readonly version: number
  /** Why the run is stuck, has failed, is being undone, or needs attention. A door shows only the text of your refusals. */
  readonly why?: string
  /** The refusal with which the run has ended. */
  readonly error?: { readonly code: string; readonly message: string }
  /** When `start` was called. */
  readonly startedAt?: number
  /** When the run has ended. */
  readonly endedAt?: number
  /** How often the run has been retried, if ever. */
  readonly retries?: number
  /** The first ten steps and waits that are open. */
  readonly steps: readonly OpenStep[]
  /** How many steps and waits have ended. */
  readonly finished: number
  /** How many signals it has not received, if there are any. */
  readonly signals?: number
  /** How often it has called `ctx.continueAsNew`, if it has. */
  readonly continued?: number
  /** The last value that the run has passed to `ctx.progress`. */
  readonly progress?: unknown
  /** True once `cancel` has been accepted. */
  readonly isCancelled: boolean
  /** The run that has started this one. */
  readonly parent?: RunKey
}

/** The fields by which `findKeys` finds runs, beside those of the workflow's `index`. */
export interface RunFields extends Pick<RunInfo, 'status' | 'version'> {
  /** When `start` was called. */
  readonly startedAt: Date
  /** When the run has ended. */
  readonly endedAt?: Date
  /** The first 300 characters of the status's `why`. */
  readonly why?: string
  /** The name of the step or child workflow whose failure has ended the run. */
  readonly step?: string
  /** The code of the refusal with which the run has ended. */
  readonly code?: string
  /** Set while the run needs attention without being stuck. */
  readonly hasWarning?: true
}

/** What made an entry of the timeline: `ctx.step`, a step's `undo`, `ctx.sleep`, `ctx.receive`, `ctx.child` or `ctx.start`. */
export type StepKind = 'step' | 'undo' | 'sleep' | 'receive' | 'child' | 'start'

/**
 * Open are: `'running'`, `'queued'` for a limit, `'retrying'` between two attempts, and `'waiting'` for a time, signal
 * or child. Ended are: `'done'`, `'refused'`, `'failed'` after its last attempt, `'cancelled'`, and `'abandoned'`
 * because the run has ended without it.
 */
export type StepStatus =
  | 'running'
  | 'queued'
  | 'retrying'
  | 'waiting'
  | 'done'
  | 'refused'
  | 'failed'
  | 'cancelled'
  | 'abandoned'

/** A step or wait that has not ended. */
export interface OpenStep {
  /** The call that has made it. */
  readonly kind: StepKind
  /** The name of the step, signal or child workflow. Empty for a sleep. */
  readonly name: string
  /** Where it stands. */
  readonly status: StepStatus
  /** When the sleep ends, the wait runs out, or the next attempt starts. */
  readonly until?: number
}

/** An attempt of a step that has failed. */
export interface FailedAttempt {
  /** Its number, from 1. */
  readonly attempt: number
  /** When it has started. */
  readonly startedAt: number
  /** When it has failed. */
  readonly endedAt: number
  /** The error that the attempt has thrown, as text. A door hides it. */
  readonly error: string
}

/** A step or wait in the reply of a run's `timeline`. */
export interface TimelineEntry extends OpenStep {
  /** Its position in the timeline, from 1. */
  readonly index: number
  /** When the run has come to it. */
  readonly startedAt: number
  /** When it has ended. */
  readonly endedAt?: number
  /** How many attempts have started, including those that a crash has cut off. */
  readonly attempts: number
  /** The last five attempts that have failed. */
  readonly failures: readonly FailedAttempt[]
  /** The refusal with which it has ended. */
  readonly error?: { readonly code: string; readonly message: string }
  /** The run that it has started. */
  readonly child?: RunKey
  /** The name of the limit that it waits for or counts against. */
  readonly limit?: string
  /** With `values: true`: its result as JSON text, cut after 1,000 characters. */
  readonly value?: string
  /** With `values: true`: the stack and the causes of what it has thrown last. */
  readonly stack?: string
}

/** The argument of a run's `timeline`. */
export interface TimelineOptions {
  /** Lists the entries after this `index`. @default from the first */
  readonly after?: number | undefined
  /** The maximum number of entries. @default all */
  readonly limit?: number | undefined
  /** Includes the results and stacks of steps. A door does not accept this option. @default `false` */
  readonly values?: boolean | undefined
}
