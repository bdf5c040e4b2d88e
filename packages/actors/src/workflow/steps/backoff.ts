// How long a step waits after a failed attempt: by its `backoff`, or as long as its error says.
//
// Invariant: the time is stored with the failure, so a replay needs neither the error nor the random number.
import { checkOptions } from '../../client/check-options.ts'
import type { StepOptions } from '../context.ts'
import { backoffMs } from '../../client/backoff.ts'

const DEFAULT_BACKOFF_MS = { first: 1_000, longest: 60_000 }
/** Rejections use up no attempts, so a `backoff` of 0 would repeat them in a tight loop. */
const MIN_OVERLOAD_PAUSE_MS = 100

/** The second argument of `RetryAfter`. */
export interface RetryAfterOptions {
  /** The error that has made the attempt fail. @default none */
  readonly cause?: unknown
  /** Also lets nothing else start under the step's limit, or else its run's, during the pause. @default `false` */
  readonly pausesQueue?: boolean | undefined
}

/**
 * The error with which a step names the pause before its next attempt:
 * `throw new RetryAfter(response.headers.get('retry-after'))`. The attempt counts as failed.
 */
export class RetryAfter extends Error {
  override readonly name: string = 'RetryAfter'
  /** The pause in ms, or its end. Undefined if none could be read, so that the step's `backoff` applies. */
  readonly after: number | Date | undefined
  /** True if the pause is also that of the step's queue. */
  readonly pausesQueue: boolean

  /** `after` is a number of ms, a date, or the text of a Retry-After header, which has seconds or a date. */
  constructor(after: number | Date | string | null | undefined, options: RetryAfterOptions = {}) {
    checkOptions('RetryAfter', options, { cause: 'any', pausesQueue: 'boolean' })
    const time = typeof after === 'string' ? parseHeader(after) : after
    const valid = Number.isFinite(time?.valueOf()) ? time! : undefined
    const when = valid instanceof Date ? `at ${valid.toISOString()}` : valid === undefined ? 'later' : `in ${valid} ms`
    super(`try again ${when}`, options)
    this.after = valid
    this.pausesQueue = options.pausesQueue === true
  }
}

function parseHeader(text: string): number | Date | undefined {
  if (/^\s*\d+(\.\d+)?\s*$/.test(text)) return Number(text) * 1_000
  // `Date` reads a date into almost any text with a number
  return /\d:\d\d/.test(text) ? new Date(text) : undefined
}

/** Returns the pause after a step's `failed`th failed attempt, in ms. `random` gives a number from 0 to 1. */
export function pauseAfter(
  { failed, error, now }: { failed: number; error: unknown; now: number },
  { backoff = {} }: StepOptions<never>,
  random: () => number,
): number {
  const { first = DEFAULT_BACKOFF_MS.first, longest = Math.max(first, DEFAULT_BACKOFF_MS.longest), jitter } = backoff
  const spread = jitter ? jitter * random() : 0
  const named = error instanceof RetryAfter ? error.after : undefined
  if (named !== undefined) return Math.max(0, named instanceof Date ? named.getTime() - now : named) * (1 + spread)
  return backoffMs(first, failed - 1, longest) * (1 - spread)
}

/** Returns the pause after the `count`th rejection for overload. It always has jitter, so that a burst spreads out. */
export function overloadPause(count: number, { backoff }: StepOptions<never>, random: () => number): number {
  const first = Math.max(MIN_OVERLOAD_PAUSE_MS, backoff?.first ?? DEFAULT_BACKOFF_MS.first)
  const longest = Math.max(first, backoff?.longest ?? DEFAULT_BACKOFF_MS.longest)
  return backoffMs(first, count - 1, longest) * (1 - random() / 2)
}
