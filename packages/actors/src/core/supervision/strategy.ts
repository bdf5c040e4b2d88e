// The supervision strategy: a pure function from the rules, the earlier restarts and the time to a decision.
//
// Invariants:
// - By default an actor resumes, so an error fails only its own call.
// - An actor restarts at most `max` times in any `within` ms. The next fault stops it and escalates to its parent.
// - The delay doubles with each restart in that window, so a crash loop uses less and less time. Once the delays
//   outgrow the window, it goes on doubling while the actor runs for less time than it has waited.
// - If `onFault` throws or returns an invalid value, the fault escalates.
// - Work that Troupe has cut is not the actor's fault. It resumes, unless an `onFault` function decides otherwise.
// - An actor that has met a refusal for overload always resumes. A restart would cost its state, and add to the load.
// - An actor that has met a cancellation always resumes too, so that one caller cannot reset the state of all.
import { isCut } from '../errors.ts'
import { assertNever } from '../platform.ts'
import { isCausedByOverload } from '../turns/overload/shedder.ts'
import { isDefaultPolicy, type OnFault, type Supervision } from '../behaviors/definition.ts'
import { isCausedByCancellation } from '../turns/cancellation/cancellable-ask.ts'
import { backoffMs } from '../../client/backoff.ts'

export type SupervisionDecision =
  | { readonly kind: 'resume' }
  | { readonly kind: 'restart'; readonly delay: number; readonly times: number }
  | { readonly kind: 'stop' }
  | { readonly kind: 'escalate' }

/** The times of an actor's restarts in the last `within` ms or in its crash loop, oldest first. */
export type Restarts = readonly number[]

const DEFAULT_MAX_RESTARTS = 5
const DEFAULT_WINDOW_MS = 10_000
const DEFAULT_BACKOFF = { first: 10, longest: 1_000 }
/** Enough to get from a millisecond to a month. */
const MAX_DOUBLINGS = 32

export const windowMs = ({ within = DEFAULT_WINDOW_MS }: Supervision): number => within
/** Returns the delay of a restart that follows so many `earlier` ones. */
export const restartDelayMs = ({ backoff = DEFAULT_BACKOFF }: Supervision, earlier: number): number =>
  backoffMs(backoff.first, earlier, backoff.longest)

/**
 * Decides how to handle a fault, and returns the updated restart times. `resumable` is false if there is no state to
 * go on with; 'resume' then becomes 'restart'.
 */
export function supervise(
  rules: Supervision,
  restarts: Restarts,
  error: unknown,
  now: number,
  resumable = true,
): { decision: SupervisionDecision; restarts: Restarts } {
  const isExcused =
    resumable &&
    (isCausedByOverload(error) ||
      isCausedByCancellation(error) ||
      (typeof rules.onFault !== 'function' && isCut(error)))
  const requested = isExcused ? 'resume' : requestedAction(rules, error)
  const action = requested === 'resume' && !resumable ? 'restart' : requested
  switch (action) {
    case 'resume':
    case 'stop':
    case 'escalate':
      return { decision: { kind: action }, restarts }
    case 'restart': {
      const recent = restarts.filter(at => now - at < windowMs(rules))
      if (recent.length >= (rules.max ?? DEFAULT_MAX_RESTARTS))
        return { decision: { kind: 'escalate' }, restarts: recent }
      const isLoop = now - (restarts.at(-1) ?? -Infinity) < 2 * restartDelayMs(rules, restarts.length - 1)
      const counted = isLoop ? restarts.slice(-Math.max(recent.length, MAX_DOUBLINGS)) : recent
      const delay = restartDelayMs(rules, counted.length)
      return { decision: { kind: 'restart', delay, times: recent.length + 1 }, restarts: [...counted, now] }
    }
    default:
      return assertNever(action)
  }
}

const FAULT_ACTIONS: ReadonlySet<unknown> = new Set<OnFault>(['restart', 'resume', 'stop', 'escalate'])

export function requestedAction(rules: Supervision, error: unknown): OnFault {
  const { onFault = isDefaultPolicy(rules) ? 'resume' : 'restart' } = rules
  try {
    const action = typeof onFault === 'function' ? onFault(error) : onFault
    return FAULT_ACTIONS.has(action) ? action : 'escalate'
  } catch {
    return 'escalate'
  }
}
