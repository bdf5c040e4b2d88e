// How much callers may ask for: a rate for each of them, and how much may wait for all.
//
// Invariants: nobody is counted who has not called for a minute. A caller is known by who it is, else by its address.
// Callers of whom neither is known share one allowance of new keys, and else only the limits for all count.
import { hash } from 'node:crypto'
import { Denied } from './problem.ts'

/** The limits of a gateway. A request over a limit gets the status 429 or 503. */
export interface Limits {
  /**
   * The largest request with JSON or msgpack, in bytes. Files have the limit of their schema, `bytes(max)`.
   * @default 1 MiB
   */
  body?: number
  /** Calls a second of one caller; twice as many may come at once. @default 100 */
  rate?: number
  /** Keys that one caller may name in a minute, as each can bring an actor to life. @default 300 */
  keys?: number
  /**
   * Actors in one group, beyond which callers cannot start more: a key without an actor gets the status 503. No actor
   * is ended for it.
   * @default 100,000
   */
  actors?: number
  /** Feeds of one caller, and of all. @default `[32, 10_000]` */
  feeds?: readonly [each: number, all: number]
  /** Streamed replies of one caller, and of all. @default `[1_000, 10_000]` */
  streams?: readonly [each: number, all: number]
  /** Calls that may wait for their reply. @default 10,000 */
  waiting?: number
  /** Calls with an Idempotency-Key in 5 minutes. Each takes up to 32 bytes for that time. @default 5,000,000 */
  idempotencyKeys?: number
}
const DEFAULTS: Required<Limits> = {
  body: 2 ** 20,
  rate: 100,
  keys: 300,
  actors: 100_000,
  feeds: [32, 10_000],
  streams: [1_000, 10_000],
  waiting: 10_000,
  idempotencyKeys: 5_000_000,
}

interface Caller {
  /** Calls that it may make at once. */
  left: number
  /** ms, when that was last counted. */
  at: number
  keys: Set<string> | undefined
  /** ms, since when the keys count. */
  since: number
  feeds: number
}
const MINUTE = 60_000
/** Nobody needs as many; whoever makes up callers fills no more than this. */
const MOST = 100_000

export class Counts {
  readonly limits: Required<Limits>
  readonly #callers = new Map<string, Caller>()
  readonly #unknown: Caller = { left: 0, at: 0, keys: undefined, since: 0, feeds: 0 }
  /** Calls that wait for their reply. */
  waiting = 0
  #feeds = 0
  #streams = 0
  readonly #streamsByCaller = new Map<string | undefined, number>()
  #sweptAt = 0

  constructor(limits: Limits) {
    this.limits = { ...DEFAULTS, ...limits }
  }

  /** Throws Denied where a caller asks for too much. */
  call(who: string | undefined, key: string | undefined): void {
    const { rate, waiting } = this.limits
    if (this.waiting >= waiting)
      throw new Denied(503, 'too-many-calls', `${waiting} calls wait for their reply already`, { retryAfter: 1 })
    if (who === undefined || (rate === Infinity && key === undefined)) return
    const now = performance.now()
    const caller = this.#of(who, now)
    caller.left = Math.min(2 * rate, caller.left + ((now - caller.at) / 1_000) * rate)
    caller.at = now
    if (caller.left < 1) throw tooMany(`${rate} calls a second are the limit`, Math.ceil(1 / rate))
    caller.left--
    if (key !== undefined) this.#countKey(caller, key, now)
  }
  /** A caller without identity or address names a key that may start an actor. Throws Denied. */
  newKeyOfUnknownCaller(key: string): void {
    this.#countKey(this.#unknown, key, performance.now())
  }
  #countKey(caller: Caller, named: string, now: number): void {
    const { keys } = this.limits
    const key = shortKey(named)
    if (caller.keys === undefined || now - caller.since > MINUTE) {
      caller.keys = new Set()
      caller.since = now
    }
    if (caller.keys.has(key)) return
    if (caller.keys.size >= keys)
      throw tooMany(`${keys} keys a minute are the limit`, Math.ceil((caller.since + MINUTE - now) / 1_000))
    caller.keys.add(key)
  }
  /** A call waits, until what this gives is called. */
  waits(): () => void {
    this.waiting++
    return () => void this.waiting--
  }

  /** Somebody follows, until what this gives is called. Throws Denied. */
  follows(who: string | undefined): () => void {
    const [each, all] = this.limits.feeds
    if (this.#feeds >= all) throw new Denied(503, 'too-many-feeds', `${all} feeds are open already`, { retryAfter: 5 })
    const caller = who === undefined ? undefined : this.#of(who, performance.now())
    if (caller !== undefined && caller.feeds >= each) throw tooMany(`${each} feeds are the limit`, 5)
    this.#feeds++
    if (caller !== undefined) caller.feeds++
    return () => {
      this.#feeds--
      if (caller !== undefined) caller.feeds--
    }
  }

  /** Counts a streamed reply until the returned function is called. Its handler has run already. Throws Denied. */
  streams(who: string | undefined): () => void {
    const [each, all] = this.limits.streams
    const byCaller = this.#streamsByCaller
    const more = { retryAfter: 5, ran: 'yes' } as const
    if (this.#streams >= all) throw new Denied(503, 'too-many-streams', `${all} streams are open already`, more)
    if (who !== undefined && (byCaller.get(who) ?? 0) >= each)
      throw new Denied(429, 'too-many-requests', `${each} streams are the limit`, more)
    const change = (by: number): void => {
      const count = (byCaller.get(who) ?? 0) + by
      this.#streams += by
      if (count === 0) byCaller.delete(who)
      else byCaller.set(who, count)
    }
    change(1)
    return () => change(-1)
  }

  #of(who: string, now: number): Caller {
    if (now - this.#sweptAt > MINUTE || this.#callers.size >= MOST) this.#sweep(now)
    let caller = this.#callers.get(who)
    if (caller === undefined) {
      caller = { left: 2 * this.limits.rate, at: now, keys: undefined, since: 0, feeds: 0 }
      this.#callers.set(who, caller)
    }
    return caller
  }
  #sweep(now: number): void {
    this.#sweptAt = now
    // a full table makes room for many, or each new caller would cost a sweep
    const keep = this.#callers.size >= MOST ? 0.9 * MOST : MOST
    for (const [who, { at, feeds }] of this.#callers) {
      if (feeds === 0 && (now - at > MINUTE || this.#callers.size > keep)) this.#callers.delete(who)
    }
  }
}
const tooMany = (detail: string, retryAfter: number): Denied =>
  new Denied(429, 'too-many-requests', detail, { retryAfter })

const MAX_PLAIN_KEY_LENGTH = 64
/** What is remembered of a key. */
export const shortKey = (key: string): string =>
  key.length > MAX_PLAIN_KEY_LENGTH ? hash('sha256', key, 'base64url') : key
