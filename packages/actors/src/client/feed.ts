// The state of one feed (a subscription), and its reconnect policy. Pure: the caller passes time and randomness.
//
// Invariants:
// - A feed ends permanently only if the gateway refuses it. After any other failure, it is requested again.
// - Retries use exponential backoff with jitter, because all pages lose a server at the same moment.
// - The backoff is reset once a feed has been stable for STABLE_AFTER_MS.
import { backoffMs } from './backoff.ts'
import type { CallOptions } from './door-types.ts'
import type { CallError } from './failure.ts'

export interface Feed {
  /** The id of this subscription in the messages of the connection that it shares with others. */
  readonly of: number
  readonly path: string
  readonly onData: (data: unknown) => void
  /** `isAtLogin`: it is the first message for a new caller, to whom the same path may mean another actor. */
  readonly missed: (isAtLogin: boolean) => void
  readonly problem: (error: Error) => void
  readonly state?: CallOptions['state']
  /** When the first message after the last interruption arrived, by `performance.now()`. */
  liveSince?: number | undefined
  /** The id of the last received event. The feed resumes after that event. */
  last?: string | undefined
  /** The text of the last message, to drop a duplicate: the gateway may send the same answer twice. */
  lastText?: string
  /** When the client should next try to subscribe, by `performance.now()`. Infinity while the subscription is open. */
  from: number
  /** The number of retries since the feed was last stable. */
  retries: number
  /** The client's count of logins at the latest message. */
  logins?: number
  /** How many requests in a row have got a 401. */
  denials?: number
}

/** The shortest delay before the client retries an interrupted subscription. */
const MIN_RETRY_DELAY_MS = 250
/** The longest delay of the backoff. */
const MAX_RETRY_DELAY_MS = 15_000
/** The backoff grows slowly, because most outages are restarts of a few seconds. */
const BACKOFF_FACTOR = 1.25
/** A feed that is live for this long counts as stable, so the pauses of successive restarts do not add up. */
const STABLE_AFTER_MS = 1_000

/**
 * Sets the time at which an interrupted feed is requested again. Returns false if the error is a permanent refusal, so
 * the feed must not be retried. `jitter` is from 0 to 1.
 */
export function scheduleRetry(feed: Feed, now: number, jitter: number, error?: CallError): boolean {
  const { status = 0, retryAfter = 0 } = error ?? {}
  if (now - (feed.liveSince ?? now) > STABLE_AFTER_MS) feed.retries = 0
  feed.denials = status === 401 ? (feed.liveSince ? 0 : (feed.denials ?? 0)) + 1 : 0
  feed.liveSince = undefined
  // a 401 with `retryAfter` comes from an `identify` that has thrown, which an outage can cause too
  const mayLogIn = status === 401 && (feed.denials < 2 || retryAfter > 0)
  const isTransient = status < 400 || status > 499 || status === 429 || mayLogIn
  const spread = backoffMs(MIN_RETRY_DELAY_MS, feed.retries++, MAX_RETRY_DELAY_MS - MIN_RETRY_DELAY_MS, BACKOFF_FACTOR)
  feed.from = now + Math.max(MIN_RETRY_DELAY_MS, retryAfter * 1_000) + jitter * spread
  return isTransient
}
