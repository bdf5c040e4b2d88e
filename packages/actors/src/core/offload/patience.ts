// Finds out whether somebody waits for a slow run with a deadline. Only such a run may be refused under overload.
//
// Invariant: an ask's deadline counts only while its handler is open. A run that outlasts its turn is background work.
import type { Turn } from '../turns/turn.ts'
import type { Run } from './run.ts'
import type { OffloadThread } from './thread.ts'

/** A run is checked whenever this share of its time has passed. That is just before the queue would judge it. */
const CHECK_SHARE = 0.2
const MIN_CHECK_MS = 10

export interface Patience {
  readonly waitedMs: number
  readonly timeoutMs: number
  /** True if an actor or a step waits, so that the run continues work that has begun. */
  readonly hasBegun: boolean
}
interface RunCaller {
  /** The run's own deadline. */
  readonly deadlineMs: number
  readonly turn: Turn | undefined
  readonly isProgram: boolean
}

/** Calls `onChange` once the run has taken long, and again if its turn ends first. Returns at once without a deadline. */
export function watchPatience(
  core: OffloadThread,
  run: Run,
  { deadlineMs, turn, isProgram }: RunCaller,
  onChange: (patience: Patience) => void,
): void {
  const asker = turn?.asker
  if (asker === undefined && deadlineMs === Infinity) return
  const startedAt = core.platform.now()
  // A handler that goes on after its caller has left is background work too.
  const askMs = asker === undefined || asker.until <= startedAt ? Infinity : asker.until - startedAt
  const firstTimeoutMs = Math.min(askMs, deadlineMs)
  if (firstTimeoutMs === Infinity) return
  const intervalMs = Math.max(MIN_CHECK_MS, CHECK_SHARE * firstTimeoutMs)
  let reportedMs = Infinity
  const check = (): void => {
    const isAwaited = asker !== undefined && turn?.ended === false && turn.asker === asker
    const timeoutMs = isAwaited ? firstTimeoutMs : deadlineMs
    const hasBegun = isAwaited ? asker.sender !== undefined : !isProgram
    if (timeoutMs !== reportedMs) onChange({ waitedMs: core.platform.now() - startedAt, timeoutMs, hasBegun })
    reportedMs = timeoutMs
    if (isAwaited) cancel = core.later(intervalMs, check)
  }
  let cancel = core.later(intervalMs, check)
  run.onSettled(() => cancel())
}
