// Stragglers: functions of steps that still run although their attempts have expired or were given up. JavaScript cannot
// stop them, so the step's next attempt and its undo wait for them.
//
// Invariants:
// - They are listed by thread, so a run that is loaded again finds them.
// - A function may never end. So it holds up an attempt or a move only until it is overdue.
import { perThread } from '../../hosting/per-thread.ts'
import type { KeyData } from '../../persistent/key-data.ts'
import { idOf } from '../../store/names.ts'
import { type CallId, describeCall } from '../journal/journal.ts'
import type { RunState } from '../run-state.ts'

/** A straggler is overdue after this many times its step's deadline, within the two bounds. */
const DEADLINES_UNTIL_OVERDUE = 10
const MIN_WAIT_MS = 60_000
const MAX_WAIT_MS = 600_000

export interface Straggler {
  readonly call: CallId
  /** Resolves when the function has ended, or is overdue. */
  readonly awaited: Promise<void>
  isOverdue: boolean
}

const byRun = perThread(() => new Map<string, readonly Straggler[]>())

export function stragglersOf(run: KeyData): readonly Straggler[] {
  return byRun(run.thread.scope).get(idOf(run)) ?? []
}

/** Lists a function until `ended` resolves, and returns its `awaited`. */
export function addStraggler(run: KeyData, call: CallId, ended: Promise<void>, deadlineMs: number): Promise<void> {
  const { promise: awaited, resolve } = Promise.withResolvers<void>()
  const straggler: Straggler = { call, awaited, isOverdue: false }
  const ms = Math.min(MAX_WAIT_MS, Math.max(MIN_WAIT_MS, DEADLINES_UNTIL_OVERDUE * deadlineMs))
  const cancel = run.core.later(ms, () => {
    straggler.isOverdue = true
    const text = `${describeCall(call)} still runs ${ms / 1_000} s after it was aborted; pass step.signal to what it awaits`
    run.log('warn', text)
    if ((run.state as RunState).endedAt !== undefined) forgetOverdue(run)
    resolve()
  })
  void ended.then(() => {
    cancel()
    retain(run, other => other !== straggler)
    resolve()
  })
  byRun(run.thread.scope).set(idOf(run), [...stragglersOf(run), straggler])
  // a passivated run could wake on another thread
  void awaited.then(run.keepAwake())
  return awaited
}

/** Gives up on a run's overdue functions, because it has ended or an operator resumes it. */
export function forgetOverdue(run: KeyData): void {
  retain(run, ({ isOverdue }) => !isOverdue)
}

function retain(run: KeyData, fits: (straggler: Straggler) => boolean): void {
  const rest = stragglersOf(run).filter(fits)
  if (rest.length > 0) byRun(run.thread.scope).set(idOf(run), rest)
  else byRun(run.thread.scope).delete(idOf(run))
}
