// Derives the health of a node's store from the outcomes and durations of the calls to it.
//
// Invariants:
// - A failure that the next attempts mend changes only `lastError`, so a replaced connection raises no alarm.
// - Working reads do not hide failing writes, as on a full disk: each writer must succeed itself, or stop trying.
// - Nor do they hide a query that keeps failing: the store then counts as slow.
// - No timer runs while the store is up and idle.
import type { StoreInfo } from './contract.ts'

/** The health of the store of persistent actors, as one node sees it. */
export interface StoreHealth {
  /** The kind of database. `'memory'` is the store of a simulation. */
  readonly kind: 'memory' | 'sqlite' | 'postgres'
  /** The path of the file, or the server's URL without user and password. */
  readonly location: string
  /** The store's random id, which is the same on all nodes of a cluster. Undefined until the store is open. */
  readonly id: string | undefined
  /**
   * `'slow'`: in the last five seconds, a call has taken over one, a key has waited for a lock, or a query has kept
   * failing. `'down'`: calls have failed for over a second, as the database is unreachable, full or read-only.
   */
  readonly state: 'opening' | 'up' | 'slow' | 'down'
  /** When `state` last changed, in ms since 1970. */
  readonly since: number
  /** The text of the latest failure. It stays after the store has recovered. */
  readonly lastError: string | undefined
  /** How often this node has found that the store had lost confirmed commits. */
  readonly rewinds: number
  /** How many processes outside this one's cluster use the store, which slows calls down. Absent if none ever has. */
  readonly otherProcesses?: number
}

export interface StoreClock {
  /** Returns the time on a monotonic clock, in ms. */
  now(): number
  /** Returns the wall-clock time, in ms since 1970. */
  wall(): number
  /** Returns the time up to which rows may expire, if a writer's clock can be behind `wall`, as under a fake `Date`. */
  earliestWall?(): number
  /** Calls `run` after `ms`. Returns a function that cancels it. */
  setTimer(ms: number, run: () => void): () => void
}

/** A call in flight. `writer` names the sender of a write, and is undefined for a read. */
export interface WatchedCall {
  readonly writer: string | undefined
  readonly startedAt: number
  /** True for a query that takes long on a healthy store too, such as a count of all keys. */
  readonly mayTakeLong: boolean
  /** Plain data that is equal for all attempts of one query. */
  readonly query: readonly unknown[] | undefined
}

interface Failing {
  readonly since: number
  readonly lastAt: number
}

/** The key that is read to find out whether the store answers. */
export const PROBE_KEY = { group: 'troupe', key: 'probe' } as const
/** A query that fails so often, and for so long, while the store is not down, is itself at fault. */
export const RECURRING_FAILURES = 3
export const RECURRING_AFTER_MS = 2_000
const MAX_FAILING_QUERIES = 100
const FAILING_QUERY_RETENTION_MS = 600_000

const DOWN_AFTER_MS = 1_000
const SLOW_AFTER_MS = 1_000
/** How long the store counts as slow after a slow call, so that the state does not change with each call. */
const SLOW_FOR_MS = 5_000
/** A writer that has not tried again for this long has ended, as with its thread. */
const WRITER_ENDED_AFTER_MS = 5_000
const CHECK_INTERVAL_MS = 500
/** Each writer notices a rewind by itself. Those that do so within this time count as one. */
const SAME_REWIND_WITHIN_MS = 10_000

export class HealthMonitor {
  health: StoreHealth
  /** When a call has last failed, in ms since 1970. */
  failedAt: number | undefined
  readonly #clock: StoreClock
  readonly #onChange: (health: StoreHealth) => void
  readonly #probe: () => void
  readonly #inFlight = new Set<WatchedCall>()
  /** The callers whose last call has failed, by `writer`. */
  readonly #failing = new Map<string | undefined, Failing>()
  /** The queries whose last attempt has failed, by their JSON. */
  readonly #failingQueries = new Map<string, { readonly since: number; readonly count: number }>()
  #slowUntil = -Infinity
  #rewoundAt = -Infinity
  #hasSucceeded = false
  #cancelCheck: (() => void) | undefined
  #isClosed = false

  /** `probe` makes a watched call. It runs while calls fail and nobody else makes one, so that a recovery is noticed. */
  constructor(health: StoreHealth, clock: StoreClock, onChange: (health: StoreHealth) => void, probe: () => void) {
    this.health = health
    this.#clock = clock
    this.#onChange = onChange
    this.#probe = probe
  }

  opened({ id, location }: StoreInfo): void {
    this.#update({ id, location })
  }

  started(writer: string | undefined, mayTakeLong: boolean, query?: readonly unknown[]): WatchedCall {
    const call = { writer, startedAt: this.#clock.now(), mayTakeLong, query }
    this.#inFlight.add(call)
    this.#scheduleCheck()
    return call
  }

  succeeded(call: WatchedCall): void {
    const now = this.#clock.now()
    this.#inFlight.delete(call)
    this.#hasSucceeded = true
    if (this.#failingQueries.size > 0) this.#failingQueries.delete(JSON.stringify(call.query))
    if (this.health.state !== 'opening' && isSlow(call, now)) this.#slowUntil = now + SLOW_FOR_MS
    for (const [writer, { lastAt }] of this.#failing) {
      const hasEnded = now - lastAt >= WRITER_ENDED_AFTER_MS && !this.#isWriting(writer)
      if (writer === undefined || writer === call.writer || hasEnded) this.#failing.delete(writer)
    }
    this.#evaluate(now)
  }

  /** Records a call's failure. With `isLasting` the store counts as down at once. */
  failed(call: WatchedCall, error: string, isLasting: boolean): void {
    const now = this.#clock.now()
    this.#inFlight.delete(call)
    const since = isLasting ? -Infinity : (this.#failing.get(call.writer)?.since ?? call.startedAt)
    this.#failing.set(call.writer, { since, lastAt: now })
    this.failedAt = this.#clock.wall()
    if (error !== this.health.lastError) this.#update({ lastError: error })
    this.#evaluate(now)
    this.#scheduleCheck()
    if (this.#keepsFailing(call, now)) this.delayed(`a query keeps failing: ${error}`)
  }

  /** Counts a failure of the call's query. */
  #keepsFailing({ query, startedAt }: WatchedCall, now: number): boolean {
    const queries = this.#failingQueries
    if (this.health.state === 'down') queries.clear()
    if (query === undefined) return false
    const id = JSON.stringify(query)
    const { since = startedAt, count = 0 } = queries.get(id) ?? {}
    for (const [other, failing] of queries) if (now - failing.since > FAILING_QUERY_RETENTION_MS) queries.delete(other)
    if (count > 0 || queries.size < MAX_FAILING_QUERIES) queries.set(id, { since, count: count + 1 })
    return count + 1 >= RECURRING_FAILURES && now - since >= RECURRING_AFTER_MS
  }

  /** Records why single operations wait, while the store works for the others. */
  delayed(reason: string): void {
    const now = this.#clock.now()
    this.#slowUntil = now + SLOW_FOR_MS
    // Both in one update, so that the event has the reason.
    if (this.health.state === 'up') this.#update({ state: 'slow', since: this.#clock.wall(), lastError: reason })
    else if (reason !== this.health.lastError) this.#update({ lastError: reason })
    this.#evaluate(now)
    this.#scheduleCheck()
  }

  /** Forgets a call whose outcome says nothing about the store. */
  ignore(call: WatchedCall): void {
    this.#inFlight.delete(call)
  }

  sharedWith(otherProcesses: number): void {
    if (otherProcesses !== (this.health.otherProcesses ?? 0)) this.#update({ otherProcesses })
  }

  rewound(): void {
    const now = this.#clock.now()
    if (now - this.#rewoundAt < SAME_REWIND_WITHIN_MS) return
    this.#rewoundAt = now
    this.#update({ rewinds: this.health.rewinds + 1 })
  }

  close(): void {
    this.#isClosed = true
    this.#cancelCheck?.()
  }

  #isWriting(writer: string | undefined): boolean {
    return this.#inFlight.values().some(call => call.writer === writer)
  }

  #scheduleCheck(): void {
    if (!this.#isClosed) this.#cancelCheck ??= this.#clock.setTimer(CHECK_INTERVAL_MS, () => this.#check())
  }

  #check(): void {
    const now = this.#clock.now()
    this.#cancelCheck = undefined
    this.#evaluate(now)
    if (this.#failing.size > 0 && this.#inFlight.size === 0) this.#probe()
    if (this.#inFlight.size > 0 || now < this.#slowUntil) this.#scheduleCheck()
  }

  #evaluate(now: number): void {
    const state = this.#stateAt(now)
    if (state !== this.health.state) this.#update({ state, since: this.#clock.wall() })
  }

  #stateAt(now: number): StoreHealth['state'] {
    const { state } = this.health
    for (const { since, lastAt } of this.#failing.values()) {
      if (state === 'down' || lastAt - since >= DOWN_AFTER_MS) return 'down'
    }
    if (!this.#hasSucceeded) return state
    for (const call of this.#inFlight) if (isSlow(call, now)) return 'slow'
    return now < this.#slowUntil ? 'slow' : 'up'
  }

  #update(change: Partial<StoreHealth>): void {
    if (this.#isClosed) return
    this.health = { ...this.health, ...change }
    this.#onChange(this.health)
  }
}

const isSlow = (call: WatchedCall, now: number): boolean => !call.mayTakeLong && now - call.startedAt >= SLOW_AFTER_MS

/** Returns the system events that report a change of health. */
export function healthEvents(before: StoreHealth | undefined, after: StoreHealth): [event: string, data: unknown][] {
  const { state: from = 'opening', rewinds = 0 } = before ?? {}
  const { state: to, location, lastError } = after
  const events: [string, unknown][] = []
  const hasReason = to === 'down' || (to === 'slow' && lastError !== before?.lastError)
  if (to !== from) events.push(['storeChanged', { from, to, location, error: hasReason ? lastError : undefined }])
  if (after.rewinds > rewinds) events.push(['storeRewound', { location }])
  if (before?.otherProcesses === undefined && after.otherProcesses !== undefined) {
    const text = `another process uses the store at ${location}. Meanwhile calls are slower, and events reach only the subscribers of their own process. To form a cluster, give each process node: 'auto'`
    events.push(['log', { actor: 'store', level: 'warn', text, data: undefined }])
  }
  return events
}
