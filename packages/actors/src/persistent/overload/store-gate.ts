// Holds new work back while the store is behind, and lets it go on at the store's pace. An ask can expire or be refused
// here at no cost, whereas the commit of a turn that has run must be stored.
//
//   router ─▶ mailbox ─▶ gate ─▶ claim ─▶ turn ─▶ commit
//
// Invariants:
// - Entrants pass in order, except that joins go before a new transaction. So no transaction waits in one line twice.
// - One whose time is too short for the store's backlog keeps its place, and lets others by.
// - While the store is silent, they wait for it, and none is refused.
import type { Asker } from '../../core/actors/ask.ts'
import { type ActorId, TroupeError } from '../../core/errors.ts'
import { Congestion, type Waiter } from '../../core/turns/overload/congestion.ts'
import { OVERLOAD } from '../../core/turns/overload/shedder.ts'
import type { StoreClient } from '../../store/client.ts'
import type { StoringThread } from '../thread.ts'
import { StoreWindow } from './store-window.ts'

const TICK_MS = 10
const ROUND_MS = 100
const CALM_MS = 2_000
/**
 * How fast entrants pass, as a multiple of the store's rate. A handler may await before its commit, so room in the window
 * is no sufficient limit. A few pass without room, or background work would keep all asks out.
 */
const PACE = { withRoom: 2, withoutRoom: 0.1 }
/** How much the window grows in a tick if the entrants that have passed leave the store idle. */
const IDLE_GROWTH = 1.05
/** One busy actor counts as so many at most, or it would have the asks to all others refused. */
const MAX_COUNTED_PASSES = 8
/** In a flood, work of several trips should have time for so many more, as the store's delay varies. */
const SPARE_TRIPS = 3

/** What waits at the gate: a key with its mailbox, or a transaction. */
export interface Entrant {
  /** A `join` is the first actor of a transaction that has passed the gate of its caller's thread. */
  readonly kind: 'ask' | 'transaction' | 'join'
  /** How many operations its pass leads to, one after another. */
  readonly trips: number
  /** How many passes it needs after the next one. */
  furtherPasses(): number
  /** Drops its oldest asks while they have ended or are too many. Returns the next one that needs a pass. */
  oldest(isTooMany: (waiter: Waiter) => boolean): Waiter | undefined
  /** Its wait is over. It has no pass if no ask is left that needs one. */
  leave(hasPass: boolean): void
}

export class StoreGate {
  /** While false, nothing waits. It is no getter, as each turn reads it. */
  isActive = false
  readonly #core: StoringThread
  readonly #queue: StoreClient['queue']
  readonly #window: StoreWindow
  readonly #congestion: Congestion
  readonly #waiting = new Set<Entrant>()
  /** The joins among `#waiting`. */
  readonly #joins = new Set<Entrant>()
  /** How many more entrants may pass before the next tick. */
  #credit = 0
  #latestTrips = 1
  #passed = 0
  #furtherPasses = 0
  #countedAt = 0
  #tickedAt = 0
  /** When no entrant had time for the store's backlog. The search visits them all, so it pauses after that. */
  #searchedAt = -Infinity
  #neededAt = 0

  constructor(core: StoringThread, { queue }: StoreClient) {
    this.#core = core
    this.#congestion = new Congestion(core)
    this.#queue = queue
    this.#window = queue.observer = new StoreWindow(core.platform, queue, () => this.#activate())
  }

  get isShedding(): boolean {
    return this.#window.isContended && !this.#window.isSilent
  }
  /** Returns true if the entrant gets a pass at once. Otherwise it waits for its `leave`. */
  enter(entrant: Entrant): boolean {
    const isFree = this.#waiting.size === 0 && this.#credit >= 1
    if (isFree) this.#pass(entrant)
    else this.#waiting.add(entrant)
    if (!isFree && entrant.kind === 'join') this.#joins.add(entrant)
    return isFree
  }
  refuse(asker: Asker, actor: ActorId): void {
    const text = `${actor}: the call is not stored: the store is overloaded; try again later`
    this.#core.shedder.refuse(asker, 'store', () => new TroupeError('not-stored', text, { actor, cause: OVERLOAD }))
  }

  get #size(): number {
    return this.#waiting.size === 0 ? 0 : this.#waiting.size + this.#furtherPasses
  }
  #countPasses(now: number): void {
    this.#countedAt = now
    this.#furtherPasses = 0
    for (const entrant of this.#waiting)
      this.#furtherPasses += Math.min(entrant.furtherPasses(), MAX_COUNTED_PASSES - 1)
  }

  #activate(): void {
    this.#neededAt = this.#core.platform.now()
    if (this.isActive) return
    this.isActive = true
    this.#credit = 0
    this.#tickedAt = this.#neededAt
    this.#core.later(TICK_MS, this.#tick)
  }

  readonly #tick = (): void => {
    const now = this.#core.platform.now()
    const window = this.#window
    const { size } = this.#queue
    if (this.#waiting.size > 0) this.#neededAt = now
    if (this.#waiting.size > 0 && size === 0) window.limit *= IDLE_GROWTH
    window.isContended = this.#congestion.isOn(now)
    const rate = window.limit / window.targetMs
    // Work of several trips needs room for all of them, as it suffers the store's delay at each.
    const room = window.limit - (size === 0 ? 0 : size + this.#latestTrips - 1)
    const earned = rate * (now - this.#tickedAt) * PACE[room > 0 ? 'withRoom' : 'withoutRoom']
    // A tick may come late, but the store has not saved up the time that it was idle.
    const maxCredit = Math.max(room, 1 + rate * TICK_MS * PACE.withoutRoom)
    this.#credit = window.isSilent ? 0 : Math.min(this.#credit + earned, maxCredit)
    this.#tickedAt = now
    if (now - this.#countedAt >= ROUND_MS) this.#countPasses(now)
    this.#release(now, room > 0 ? 0 : size / rate)
    this.isActive = window.isContended || now - this.#neededAt < CALM_MS
    if (this.isActive) this.#core.later(TICK_MS, this.#tick)
  }

  /** `backlogMs` is how long the store needs for what it has. */
  #release(now: number, backlogMs: number): void {
    const isTooMany = (waiter: Waiter): boolean =>
      !this.#window.isSilent && this.#congestion.refusesQueued(waiter, now, this.#size - 1, this.#passed)
    const leaves = (entrant: Entrant): boolean => {
      const waiter = entrant.oldest(one => isTooMany(one) || this.#isTooLate(entrant, one.until - now))
      const needsPass = waiter !== undefined
      const mustWait =
        needsPass && (this.#credit < 1 || waiter.until - now < this.#neededMs(entrant, waiter, backlogMs))
      if (mustWait && !this.#core.phase.isStopping) return false
      this.#dismiss(entrant, needsPass)
      return true
    }
    for (const entrant of this.#waiting) {
      if (entrant.kind === 'transaction') this.#joins.values().every(leaves)
      if (!leaves(entrant)) return this.#releasePatient(now, backlogMs)
    }
  }
  /** Gives the credit that the head of the line cannot use to those who have more time. */
  #releasePatient(now: number, backlogMs: number): void {
    if (this.#credit < 1 || now - this.#searchedAt < ROUND_MS) return
    let mostPatient: { entrant: Entrant; until: number } | undefined
    for (const entrant of this.#waiting) {
      const waiter = entrant.oldest(() => false)
      if (waiter === undefined) continue
      if (waiter.until - now >= this.#neededMs(entrant, waiter, backlogMs)) this.#dismiss(entrant, true)
      else if (waiter.until > (mostPatient?.until ?? now)) mostPatient = { entrant, until: waiter.until }
      if (this.#credit < 1) return
    }
    // Room in the window must not go unused.
    if (mostPatient !== undefined && backlogMs === 0) this.#dismiss(mostPatient.entrant, true)
    else this.#searchedAt = now
  }
  /** The time that an entrant must have left to pass in its turn. A line that fits its deadlines needs no margin. */
  #neededMs({ trips }: Entrant, { startedAt, until }: Waiter, backlogMs: number): number {
    const { limit, targetMs, latestMs } = this.#window
    const isFlood = this.isShedding || (this.#size * trips * targetMs) / limit > until - startedAt
    return trips > 1 && isFlood ? Math.max(backlogMs, (trips + SPARE_TRIPS) * latestMs) : backlogMs
  }
  #dismiss(entrant: Entrant, hasPass: boolean): void {
    this.#waiting.delete(entrant)
    this.#joins.delete(entrant)
    if (hasPass) this.#pass(entrant)
    entrant.leave(hasPass)
  }
  /** True if the entrant would expire halfway, at the cost of others. */
  #isTooLate({ trips }: Entrant, remainingMs: number): boolean {
    return this.isShedding && this.#queue.size > 0 && remainingMs < trips * this.#window.latestMs
  }
  #pass({ trips, kind }: Entrant): void {
    this.#credit -= trips
    if (kind !== 'transaction') this.#latestTrips = trips
    this.#passed = (this.#passed + 1) | 0
  }
}
