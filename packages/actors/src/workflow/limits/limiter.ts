// The decisions of a limit: who gets a permit, and when. limiter-host.ts runs it on a key of a workflow's group.
//
// Invariants:
// - Nothing is granted while `concurrency` tickets hold a permit.
// - A grant counts against the rate until `per` ms after its work has really started. So no window of `per` ms has more
//   than `count` starts, however late a grant arrives.
// - Starts are counted by the limiter's clock. One that another clock has timed counts from when it is reported.
// - A repeated release or report of a start changes nothing.
import {
  type Acquire,
  effectiveSettings,
  isSameSettings,
  type LimiterRequest,
  type Waiter,
} from './limiter-protocol.ts'
import { LimiterQueue, type Position, type QueueDeps } from './limiter-queue.ts'

/** With a rate, the most grants whose work has not started. It keeps the state small when the rate is high. */
const MAX_UNSTARTED_GRANTS = 100
/** Starts are counted in about this many intervals of `per`. A start may count for one interval too long. */
const RATE_INTERVALS = 64
/** While others wait, holders are asked this often whether they still exist. An operator may have deleted one. */
const CHECK_HOLDERS_EVERY_MS = 300_000
/** While others wait, a limiter wakes this often, so that it notices new code even after a crash. */
const WAKE_EVERY_MS = 60_000
/** How soon a limiter wakes to repeat the offers that a crash has cut off. */
const REPEAT_OFFERS_AFTER_MS = 1_000
/** How far a limiter's clock may be ahead of another node's, without lifting the rate or shortening a hold. */
const MAX_CLOCK_LEAD_MS = 10_000
/** How long a limiter without work is kept before it is deleted. */
const IDLE_RETENTION_MS = 60_000

/** What a limiter does to the world, all with the open transaction. */
export interface LimiterDeps extends QueueDeps {
  /** Since when this thread runs the workflow's code. */
  readonly deployedAt: number
  /** Sends a permit by a stored tell. */
  grant(waiter: Waiter): void
  /** Sends a permit by an ask, after the commit. If the run does not confirm it, call `offerFailed`. */
  offer(waiter: Waiter): void
  /** Asks a holder to release its permit if its run cannot use it. */
  check(holder: Waiter): void
  /** Asks a waiter to compare the limit with its code. */
  review(waiter: Waiter): void
}

export class Limiter {
  readonly queue: LimiterQueue
  readonly #deps: LimiterDeps
  #needsReview = false
  /** The ticket of the waiter that has last been asked for a review. If it leaves, the next one is asked. */
  #reviewer: string | undefined

  constructor(deps: LimiterDeps, holders: readonly Waiter[]) {
    this.#deps = deps
    this.queue = new LimiterQueue(deps, holders)
  }

  /** The number of permits that are out. */
  get active(): number {
    return this.#deps.state.holders.length + this.queue.holders.size
  }

  /** Takes note of a run's request. Call `advance` next. `isOwnClock`: the clock of `now` has timed its start. */
  apply(request: LimiterRequest, now: number, isOwnClock = true): void {
    const { state } = this.#deps
    const timeOf = (at: number): number => (isOwnClock ? Math.min(at, now) : now)
    switch (request.kind) {
      case 'acquire':
        return this.#acquire(request, now)
      case 'started':
        return this.#started(request.ticket, timeOf(request.at), request.ignoresRepeats === true)
      case 'release':
        return this.#release(request.ticket, request.startedAt === undefined ? undefined : timeOf(request.startedAt))
      case 'revise':
        return void Object.assign(state, { settings: request.settings, setAt: request.at })
      case 'hold': {
        const { until, ms = 0, clock } = request
        // the stored request may come long after its copy, which adds at most MAX_CLOCK_LEAD_MS to the pause
        const end = isOwnClock || clock === undefined ? until : Math.min(now + ms, until + MAX_CLOCK_LEAD_MS)
        state.heldUntil = Math.max(state.heldUntil ?? 0, end)
      }
    }
  }

  /** Goes on under the clock of the node `clock`. After a move, the latest start may have been just now, whatever its time says. */
  adoptClock(clock: string | undefined, now: number): void {
    const { state } = this.#deps
    if (clock === undefined || clock === state.clock) return
    const leadMs = Math.min(now - (state.starts.at(-1)?.[1] ?? now), MAX_CLOCK_LEAD_MS)
    state.starts = state.starts.map(([first, last, count]) => [first + leadMs, last + leadMs, count])
    state.clock = clock
  }

  offerFailed(waiter: Waiter): void {
    if (this.queue.release(waiter.ticket)) this.#grantStored(waiter, true)
  }

  /** Grants the permits that are free, and returns their number. */
  advance(now: number): number {
    const free = this.#freePermits(now)
    let granted = 0
    let next = this.queue.next()
    for (; next !== undefined && granted < free; next = this.queue.next(), granted++) this.#grant(next)
    if (next !== undefined) this.#checkIfDue(next.waiter, now)
    return granted
  }

  /** Returns when `advance` must be called next, or when the limiter is obsolete. It may be Infinity. */
  nextDue(now: number): number {
    const { state } = this.#deps
    const offersDue = state.hasOffers ? now + REPEAT_OFFERS_AFTER_MS : Infinity
    if (!this.queue.hasWaiters) return Math.min(offersDue, this.obsoleteAt)
    // a permit is free while the next waiter's row is read, and a crash would end that read
    if (this.#freePermits(now) > 0) return now + REPEAT_OFFERS_AFTER_MS
    const { heldUntil = 0 } = state
    return Math.min(offersDue, now + WAKE_EVERY_MS, heldUntil > now ? heldUntil : this.rateFreeAt)
  }

  /** When the rate frees its next permit. Infinity if it has one, or waits for the report of a start. */
  get rateFreeAt(): number {
    const { state } = this.#deps
    return this.#freeByRate() > 0 ? Infinity : (state.starts[0]?.[1] ?? Infinity) + effectiveSettings(state).rate!.per
  }

  /** From when a new limiter would decide the same, so that this one can be deleted. */
  get obsoleteAt(): number {
    const { usedAt, settings, isPaused, override, heldUntil = 0 } = this.#deps.state
    if (this.active > 0 || this.queue.hasWaiters || isPaused || override) return Infinity
    return Math.max(heldUntil, usedAt + Math.max(IDLE_RETENTION_MS, settings.rate?.per ?? 0))
  }

  #acquire(request: Acquire, now: number): void {
    const { state } = this.#deps
    state.usedAt = now
    this.queue.add(request)
    if (request.isStale && !isSameSettings(state.settings, {})) return
    state.settings = request.settings
    state.setAt = request.at ?? 0
  }

  #started(ticket: string, at: number, ignoresRepeats: boolean): void {
    const { state } = this.#deps
    const holder = state.holders.find(one => one.ticket === ticket)
    if (holder === undefined) return
    if (!holder.isStarted) this.#countStart(at)
    holder.isStarted = true
    state.usedAt = Math.max(state.usedAt, at)
    // without a concurrency, a permit whose work has started limits nothing
    if (effectiveSettings(state).concurrency === undefined || (ignoresRepeats && this.queue.addHolder(holder)))
      state.holders.splice(state.holders.indexOf(holder), 1)
  }

  #release(ticket: string, startedAt: number | undefined): void {
    const { state } = this.#deps
    this.#needsReview ||= ticket === this.#reviewer && startedAt === undefined
    if (this.queue.release(ticket)) return
    if (startedAt !== undefined) this.#started(ticket, startedAt, false)
    const at = state.holders.findIndex(holder => holder.ticket === ticket)
    if (at >= 0) state.holders.splice(at, 1)
    else if (startedAt === undefined) this.queue.withdraw(ticket)
  }

  #grant(position: Position): void {
    const { state } = this.#deps
    if (effectiveSettings(state).rate !== undefined) {
      // an older release counts only the starts of holders that are in the state
      this.queue.remove(position)
      this.#grantStored(position.waiter, false)
    } else if (this.queue.promote(position)) {
      state.hasOffers = true
      this.#deps.offer(position.waiter)
    } else this.#grantStored(position.waiter, true)
  }

  #grantStored({ group, key, ticket }: Waiter, isStarted: boolean): void {
    this.#deps.state.holders.push({ group, key, ticket, isStarted })
    this.#deps.grant({ group, key, ticket })
  }

  /** Finds out whether `next` waits for nothing: for a holder that is gone, or under a limit that the code has changed. */
  #checkIfDue(next: Waiter, now: number): void {
    const deps = this.#deps
    const { state } = deps
    if (state.checkedAt < deps.deployedAt || now >= state.checkedAt + CHECK_HOLDERS_EVERY_MS) {
      state.checkedAt = Math.max(now, deps.deployedAt)
      for (const holder of [...state.holders, ...this.queue.holders.values()]) deps.check(holder)
    } else if (!this.#needsReview) return
    this.#needsReview = false
    this.#reviewer = next.ticket
    deps.review(next)
  }

  #freePermits(now: number): number {
    const { state } = this.#deps
    const { concurrency = Infinity, rate } = effectiveSettings(state)
    state.starts = state.starts.filter(([, last]) => last + (rate?.per ?? 0) > now)
    if (state.isPaused || now < (state.heldUntil ?? 0)) return 0
    return Math.min(concurrency - this.active, this.#freeByRate())
  }

  #freeByRate(): number {
    const { state } = this.#deps
    const { rate } = effectiveSettings(state)
    if (rate === undefined) return Infinity
    const started = state.starts.reduce((sum, [, , count]) => sum + count, 0)
    const unstarted = state.holders.reduce((sum, holder) => sum + Number(!holder.isStarted), 0)
    return Math.min(rate.count - started, MAX_UNSTARTED_GRANTS) - unstarted
  }

  #countStart(at: number): void {
    const { state } = this.#deps
    const intervalMs = (effectiveSettings(state).rate?.per ?? 0) / RATE_INTERVALS
    const latest = state.starts.at(-1)
    if (latest === undefined || at - latest[0] > intervalMs) state.starts.push([at, at, 1])
    else {
      latest[1] = Math.max(latest[1], at)
      latest[2]++
    }
  }
}
