// The order in which runs that share a limit are retried: that in which their queue has let them begin.
//
// Invariant: a limiter takes requests in the order of their commits, so a run is retried when the one before it has queued.
import type { JsonText } from '../../store/contract.ts'
import type { RunState } from '../run-state.ts'

/** A run that waits for a limit when it is retried. Nodes exchange it. */
export interface QueuedRun {
  readonly key: string
  /** The name of the run's limit, or '' if only its steps have limits. */
  readonly queue: string
  /** When it has got its permit, was started, and has ended. Each decides between runs that are equal in those before it. */
  readonly times: readonly [number, number, number]
}

export const usesQueue = ({ limit, stepGrantedAt }: RunState): boolean => (limit ?? stepGrantedAt) !== undefined

/** Returns undefined for a run without a limit. */
export function queuedRunOf(key: string, storedState: JsonText): QueuedRun | undefined {
  const state = JSON.parse(storedState) as RunState
  const { limit, stepGrantedAt, startedAt = 0, beganAt = startedAt, endedAt = 0 } = state
  if (!usesQueue(state)) return undefined
  return { key, queue: limit?.name ?? '', times: [limit === undefined ? stepGrantedAt! : beganAt, startedAt, endedAt] }
}

export const compareQueued = ({ times: a }: QueuedRun, { times: b }: QueuedRun): number =>
  a[0] - b[0] || a[1] - b[1] || a[2] - b[2]
