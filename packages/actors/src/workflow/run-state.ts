// The stored state of a run, beside its rows: its status, and what handlers must know without reading the journal.
//
// Invariants:
// - Its size does not depend on the number of steps, because each commit writes it as a whole.
// - This is a stored format: only add to it.
import type { IndexFields } from '../api/behavior.ts'
import type { TraceHeaders } from '../core/trace.ts'
import type { ChildStart } from './waiting/children.ts'
import type { RunOutcome } from './journal/journal.ts'
import type { LimiterState, LimitSettings, Permit } from './limits/limiter-protocol.ts'
import type { OpenStep, RunInfo, RunKey, RunStatus } from './status.ts'

/** A run that waits for another one to end. */
export interface Watcher extends RunKey {
  /** The id of the waiting run, and the index of its journal entry. */
  readonly id: string
  readonly index: number
}

/** A limit with its defaults filled in. */
export interface ResolvedLimit {
  readonly name: string
  readonly limiter: RunKey
  readonly settings: LimitSettings
  readonly priority?: number
  readonly isStale?: true
}

/** How a run had ended before its retry: under which id, at which entry if that is known, and with which message. */
export interface Failure {
  readonly id: string
  readonly index: number | undefined
  readonly message: string
}

export interface RunState {
  status: RunStatus
  /** The version of the workflow at the start. */
  version: number
  /** A random id, from the start on. A later run under the same key has another. */
  id: string
  startedAt?: number
  /** When the workflow's function was first called. With a limit, that is after the start. */
  beganAt?: number
  /** Set after a retry: when the run began for the first time. */
  firstBeganAt?: number
  /** The secret seed of the workflow's random numbers and UUIDs. Set once the workflow has drawn one. */
  seed?: string
  endedAt?: number
  outcome?: RunOutcome
  why?: string
  /** What needs attention, although the run keeps its status. `topic` lets its reporter take it back. */
  warning?: { readonly topic: string; readonly why: string }
  /** The index and the name of the entry whose refusal has ended the run. */
  failedIndex?: number
  failedStep?: string
  /** What the workflow's `index` has returned, and which code that was. */
  indexed?: { readonly source: string; readonly fields: IndexFields }
  retries?: number
  /** True from a retry or `continueAsNew` until the old journal is deleted. `failure` is set until the retry's plan is stored. */
  isRewinding?: true
  failure?: Failure
  /** True if this retry, and that of the run's children, may skip steps that the workflow has compensated. */
  isForced?: true
  steps: OpenStep[]
  finished: number
  progress?: unknown
  isCancelled?: true
  isTerminated?: true
  isUndoing?: true
  /** The crashes in a row while the run was being loaded (replay-trial.ts). */
  crashes?: number
  /** True if the run is stuck until a child ends, because that child waits for it. */
  isDeadlocked?: true
  /** True once some parents have the outcome, so that a cancel comes too late. */
  isEnding?: true
  /** How often the run has gone on with an empty journal. */
  continued?: number
  /** True if the run has work, so that it goes on as soon as its key is loaded. */
  isBusy: boolean
  /** The time of the key's reminder. */
  dueAt?: number
  /** The number of the last notice, and how many signals the run has not received yet. */
  notices: number
  signals: number
  /** Grows when the run gives up all its permits. Tickets contain it, so those of earlier requests are recognized. */
  permitEpoch: number
  /** The workflow's limit for this run, and the permit that the run holds or waits for. */
  limit?: ResolvedLimit
  permit?: Permit
  /** When a step of the run has first got a permit. */
  stepGrantedAt?: number
  /** While the run is queued: a copy of its input's row, if that is short. It saves a read. */
  shortInput?: string
  /** When the run has last changed its queue, because the code names another limit. */
  movedAt?: number
  /** True from the grant of a permit with a rate until its limiter has been told that the run has gone on. */
  isStartUnreported?: true
  /** The run that has started this one, and the runs that wait for its end. */
  parent?: Watcher
  watchers?: Watcher[]
  /** The watcher that has taken the place of a `parent` that stopped waiting. */
  owner?: Watcher | undefined
  /** True if somebody has started this child who does not wait for it as a parent. No parent cancels it then. */
  isIndependent?: true
  /** Set if the run was cancelled because its parents left it. It starts again for those that have come since. */
  nextParents?: ChildStart[]
  /** The trace of the call that has started the run. */
  trace?: TraceHeaders
  /** Set if this key is a limiter, and no run. */
  limiter?: LimiterState
}

export function newRunState(version: number): RunState {
  return {
    status: 'new',
    version,
    id: '',
    steps: [],
    finished: 0,
    isBusy: false,
    notices: 0,
    signals: 0,
    permitEpoch: 0,
  }
}

/** Returns all that is wrong with a run. */
export function whyOf({ why, warning }: RunState): string | undefined {
  return [why, warning?.why].filter(Boolean).join('; ') || why
}

/** Returns what `status` shows of a run's state. */
export function runInfoOf(state: RunState): RunInfo {
  const { status, version, startedAt, endedAt, steps, finished, progress, isCancelled = false, parent, outcome } = state
  const why = whyOf(state)
  return {
    status,
    version,
    steps,
    finished,
    isCancelled,
    ...(why !== undefined && { why }),
    ...(outcome && 'error' in outcome && { error: { code: outcome.error.code, message: state.why ?? '' } }),
    ...(startedAt !== undefined && { startedAt }),
    ...(endedAt !== undefined && { endedAt }),
    ...(state.retries !== undefined && { retries: state.retries }),
    ...(state.signals > 0 && { signals: state.signals }),
    ...(state.continued !== undefined && { continued: state.continued }),
    ...(progress !== undefined && { progress }),
    ...(parent !== undefined && { parent: { group: parent.group, key: parent.key } }),
  }
}
