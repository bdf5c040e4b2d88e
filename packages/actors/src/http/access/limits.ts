// Enforces the limits of a gateway: rates for each caller, and totals for all callers.
//
// Invariants:
// - A caller's calls are forgotten after a minute without one. Its feeds and streams count until they end.
// - A caller is counted by its identity, or else by its address.
// - Callers with neither share one allowance of new keys. Otherwise only the totals apply to them.
import { hash } from 'node:crypto'
import type { Ran } from '../../core/errors.ts'
import { Denied } from '../problem.ts'

/**
 * The limits of a gateway. A request over a limit gets the status 429 or 503. A caller is an identity, or else an
 * address. Each gateway counts separately, and `client(api)` is not counted.
 */
export interface Limits {
  /**
   * The largest request with JSON or msgpack, in bytes. Files have the limit of their schema, `bytes(max)`.
   * @default 1 MiB
   */
  body?: number
  /** Calls per second of one caller. A burst may be twice as large. @default 100 */
  rate?: number
  /** Distinct actor keys that one caller may address in a minute, as each can start an actor. @default 300 */
  keys?: number
  /**
   * Actors in one group, beyond which callers cannot start more: a key without an actor gets the status 503. No actor
   * is stopped to make room.
   * @default 100,000
   */
  actors?: number
  /** The maximum open feeds (live subscriptions) of one caller, and of all callers. @default `[32, 10_000]` */
  feeds?: readonly [each: number, all: number]
  /** The maximum open streamed replies of one caller, and of all callers. @default `[1_000, 10_000]` */
  streams?: readonly [each: number, all: number]
  /** The maximum number of calls, of all callers, that wait for their reply at once. @default 10,000 */
  waiting?: number
  /** Calls with an Idempotency-Key in 5 minutes. Each takes up to 32 bytes for that time. @default 5,000,000 */
  idempotencyKeys?: number
}
const DEFAULT_LIMITS: Required<Limits> = {
  body: 2 ** 20,
  rate: 100,
  keys: 300,
  actors: 100_000,
  feeds: [32, 10_000],
  streams: [1_000, 10_000],
  waiting: 10_000,
  idempotencyKeys: 5_000_000,
}

interface CallerUsage {
  /** The caller's token bucket: how many calls it may make right now. */
  tokens: number
  /** When the bucket was last refilled, by `performance.now()`. */
  refilledAt: number
  keys: Set<string> | undefined
  /**
   * The start of the one-minute window in which this caller's distinct actor keys are counted, by `performance.now()`.
   */
  keysSince: number
}
/** Counts a feed or a stream as open until the returned function is called. Throws Denied over a limit. */
type CountOpen = (callerKey: string | undefined) => () => void
const MINUTE_MS = 60_000
/** The maximum number of callers whose usage is tracked. It bounds the memory that invented callers can fill. */
const MAX_CALLERS = 100_000

export class Limiter {
  readonly limits: Required<Limits>
  /** The burst size of one caller's rate limit. At least one, or a rate below 0.5 would never allow a call. */
  readonly #burst: number
  /** The size limit of a WebSocket message or a list of feeds. Envelopes must fit even if `limits.body` is low. */
  readonly maxMessageBytes: number
  /** How many feeds and calls may share a connection: all that `limits.feeds` allows, with room for calls. */
  readonly maxRequestsPerConnection: number
  readonly #callers = new Map<string, CallerUsage>()
  readonly #unknown: CallerUsage = { tokens: 0, refilledAt: 0, keys: undefined, keysSince: 0 }
  /** The number of calls that wait for their reply. */
  waiting = 0
  readonly countFeed: CountOpen
  /** The handler of a streamed reply has run already when the reply is counted. */
  readonly countStream: CountOpen
  #sweptAt = 0

  constructor(limits: Limits) {
    // No comparison with undefined is true, so such a limit would let everything pass.
    const given = Object.entries(limits).filter(([, limit]) => limit !== undefined)
    this.limits = { ...DEFAULT_LIMITS, ...Object.fromEntries(given) }
    this.#burst = Math.max(1, 2 * this.limits.rate)
    // the package `ws` needs its size limit to fit a signed 32-bit integer
    this.maxMessageBytes = Math.min(Math.max(this.limits.body, 2 ** 16), 2 ** 31 - 1)
    this.maxRequestsPerConnection = Math.max(1_000, 2 * Math.min(...this.limits.feeds))
    this.countFeed = openCounter('feeds', this.limits.feeds, 'no')
    this.countStream = openCounter('streams', this.limits.streams, 'yes')
  }

  /**
   * Counts a call against the caller's rate limit, and its actor key against the limit on distinct keys. Throws Denied
   * if a limit is exceeded.
   */
  countCall(callerKey: string | undefined, key: string | undefined): void {
    const { rate, waiting } = this.limits
    if (this.waiting >= waiting)
      throw new Denied(503, 'too-many-calls', `${waiting} calls wait for their reply already`, { retryAfter: 1 })
    if (callerKey === undefined || (rate === Infinity && key === undefined)) return
    const now = performance.now()
    const caller = this.#usageOf(callerKey, now)
    caller.tokens = Math.min(this.#burst, caller.tokens + ((now - caller.refilledAt) / 1_000) * rate)
    caller.refilledAt = now
    if (caller.tokens < 1) throw tooMany(`${rate} calls a second are the limit`, Math.ceil(1 / rate))
    caller.tokens--
    if (key !== undefined) this.#countKey(caller, key, now)
  }
  /** Counts a key that may start an actor, for a caller without identity or address. Throws Denied over the limit. */
  newKeyOfUnknownCaller(key: string): void {
    this.#countKey(this.#unknown, key, performance.now())
  }
  #countKey(caller: CallerUsage, named: string, now: number): void {
    const { keys } = this.limits
    const key = shortKey(named)
    if (caller.keys === undefined || now - caller.keysSince > MINUTE_MS) {
      caller.keys = new Set()
      caller.keysSince = now
    }
    if (caller.keys.has(key)) return
    if (caller.keys.size >= keys)
      throw tooMany(`${keys} keys a minute are the limit`, Math.ceil((caller.keysSince + MINUTE_MS - now) / 1_000))
    caller.keys.add(key)
  }
  /** Counts a call as waiting until the returned function is called. */
  countWaiting(): () => void {
    this.waiting++
    return () => void this.waiting--
  }

  #usageOf(callerKey: string, now: number): CallerUsage {
    if (now - this.#sweptAt > MINUTE_MS || this.#callers.size >= MAX_CALLERS) this.#sweep(now)
    let caller = this.#callers.get(callerKey)
    if (caller === undefined) {
      caller = { tokens: this.#burst, refilledAt: now, keys: undefined, keysSince: 0 }
      this.#callers.set(callerKey, caller)
    }
    return caller
  }
  #sweep(now: number): void {
    this.#sweptAt = now
    // a full table evicts a tenth of its entries, or each new caller would cost a sweep
    const keep = this.#callers.size >= MAX_CALLERS ? 0.9 * MAX_CALLERS : MAX_CALLERS
    for (const [callerKey, { refilledAt }] of this.#callers) {
      if (now - refilledAt > Math.max(MINUTE_MS, 1_000 / this.limits.rate) || this.#callers.size > keep)
        this.#callers.delete(callerKey)
    }
  }
}
const tooMany = (detail: string, retryAfter: number): Denied =>
  new Denied(429, 'too-many-requests', detail, { retryAfter })

/** The seconds after which a caller may try again to open a feed or a stream. */
const STREAM_LIMIT_RETRY_AFTER_SECONDS = 5
/** Returns the error for a caller who has reached the limit of open feeds or streams. */
export const tooManyFeedsOrStreamsError = (what: 'feeds' | 'streams', limit: number, ran: Ran): Denied =>
  new Denied(429, 'too-many-requests', `${limit} ${what} are the limit`, {
    retryAfter: STREAM_LIMIT_RETRY_AFTER_SECONDS,
    ran,
  })

/** Counts the open feeds, or the open streams, of each caller and of all. `ran` is that of a refusal. */
function openCounter(what: 'feeds' | 'streams', limit: readonly [number, number], ran: Ran): CountOpen {
  const byCaller = new Map<string | undefined, number>()
  const more = { retryAfter: STREAM_LIMIT_RETRY_AFTER_SECONDS, ran }
  let total = 0
  const change = (callerKey: string | undefined, by: number): void => {
    const count = (byCaller.get(callerKey) ?? 0) + by
    total += by
    if (count === 0) byCaller.delete(callerKey)
    else byCaller.set(callerKey, count)
  }
  return callerKey => {
    const [each, all] = limit
    if (total >= all) throw new Denied(503, `too-many-${what}`, `${all} ${what} are open already`, more)
    if (callerKey !== undefined && (byCaller.get(callerKey) ?? 0) >= each)
      throw tooManyFeedsOrStreamsError(what, each, ran)
    change(callerKey, 1)
    return () => change(callerKey, -1)
  }
}

const MAX_PLAIN_KEY_LENGTH = 64
/** Returns the key, or its hash if it is long, so that remembering it takes bounded memory. */
export const shortKey = (key: string): string =>
  key.length > MAX_PLAIN_KEY_LENGTH ? hash('sha256', key, 'base64url') : key
