// Decides which asks are too many for one queue: a mailbox, a thread, the store's gate, or a lock. As in CoDel, the
// time that an ask has waited counts, not the queue's length. Each limit is a share of the ask's own timeout.
//
// Invariants:
// - Shedding starts only if an ask has waited for much of its time, the queue keeps growing, and it holds more than can
//   be served in that time. So a burst that fits, or the backlog after a stall, is served whole.
// - Shedding then keeps the wait far below the timeout. At the deadline's edge, all work would be for nobody.
// - Asks with much more time than those that were in danger are spared.
// - It sets no timer and draws no random number.

/** An ask in a queue. One with a `sender` comes from an actor, so it continues work that has begun. */
export interface Waiter {
  readonly startedAt: number
  readonly until: number
  readonly sender: unknown
}

/** An ask that has waited for less than this share of its time is not looked at. */
export const LONG_WAIT_SHARE = 0.25
/** While shedding: the expected wait beyond which an arriving ask is refused, and the actual one for a queued ask. */
const EXPECTED_WAIT_SHARE = 0.2
const ACTUAL_WAIT_SHARE = 0.3
/** Work that has begun is shed only once it has waited for so much more of its time, despite the refusals of new work. */
const BEGUN_MARGIN = 0.15
/** It may then still wait so much longer, so it pushes new work out. */
const BEGUN_FACTOR = 1.75
/** Timeouts within this factor count as the same, as asks lose some of their time on the way. */
const SIMILAR_TIMEOUT = 1.5
/** Shedding ends this long after the last refusal. */
export const CALM_MS = 2_000
/** The limits double within this time after a refusal, so that chance and retries do not prolong the shedding. */
const EASE_MS = 400
export const ROUND_MS = 100
const KEPT_ROUNDS = 32
const MIN_GROWING_ROUNDS = 2
/** After so many rounds, a wait of this share counts like growth. */
const MIN_EDGE_ROUNDS = 8
const EDGE_SHARE = 0.9
/** Asks that have arrived within this time are one burst. Their pace says little about the asks behind them. */
const BURST_MS = 20

const timeoutOf = ({ startedAt, until }: Waiter): number => until - startedAt

/** One period of shedding. */
class Shedding {
  readonly #begunDangerShare: number
  /** The longest timeout that the queue has endangered. */
  #timeoutMs = 0
  #endsAt = -Infinity
  #begunEndsAt = -Infinity
  /** Only arrivals set it. Refusals at the head come in waves, so a pause between them proves nothing. */
  #ease = 1

  constructor(dangerShare: number) {
    this.#begunDangerShare = dangerShare + BEGUN_MARGIN
  }

  isOn(now: number): boolean {
    return now < this.#endsAt
  }
  start(endangered: Waiter, now: number): void {
    this.#timeoutMs = Math.max(timeoutOf(endangered), this.isOn(now) ? this.#timeoutMs : 0)
    this.#endsAt = now + CALM_MS
  }
  refusesQueued(waiter: Waiter, now: number): boolean {
    return this.#refuses(waiter, now, now - waiter.startedAt, ACTUAL_WAIT_SHARE)
  }
  refusesArriving(waiter: Waiter, now: number, expectedMs: number): boolean {
    this.#ease = 1 + Math.min(1, (now - (this.#endsAt - CALM_MS)) / EASE_MS)
    return this.#refuses(waiter, now, expectedMs, EXPECTED_WAIT_SHARE)
  }
  #refuses(waiter: Waiter, now: number, waitMs: number, share: number): boolean {
    const timeoutMs = timeoutOf(waiter)
    if (!this.isOn(now) || timeoutMs > this.#timeoutMs * SIMILAR_TIMEOUT) return false
    const hasBegun = waiter.sender !== undefined
    if (waitMs <= timeoutMs * share * Math.max(this.#ease, hasBegun ? BEGUN_FACTOR : 1)) return false
    if (hasBegun && now >= this.#begunEndsAt && now - waiter.startedAt < this.#begunDangerShare * timeoutMs)
      return false
    if (hasBegun) this.#begunEndsAt = now + CALM_MS
    // A trickle of impatient asks must not keep the limits on for all others.
    if (timeoutMs * SIMILAR_TIMEOUT >= this.#timeoutMs) this.#endsAt = now + CALM_MS
    return true
  }
}

interface Round {
  readonly ms: number
  readonly served: number
  /** How many more have arrived than were served. */
  readonly growth: number
}

/** In all methods, `size` is the number of other entries in the queue, and `served` a running total of 32 bits. */
export class Congestion {
  readonly shedding: Shedding
  readonly #dangerShare: number
  #rounds: Round[] = []
  #start: { readonly at: number; readonly size: number; readonly served: number } | undefined = undefined
  /** When the first ask of these rounds has arrived. */
  #firstArrival = Infinity
  #reviewedArrival = 0
  #hasNewRound = false
  #dropped = 0
  #msPerEntry = 0
  #isGrowing = false

  /** An ask is in danger when it has waited for `dangerShare` of its time. The rest is for what follows the queue. */
  constructor(dangerShare: number) {
    this.shedding = new Shedding(dangerShare)
    this.#dangerShare = dangerShare
  }

  /** Judges the ask at the head of the queue, which may have expired. */
  refusesQueued(waiter: Waiter, now: number, size: number, served: number): boolean {
    const [waitedMs, timeoutMs] = [now - waiter.startedAt, timeoutOf(waiter)]
    if (waitedMs < LONG_WAIT_SHARE * timeoutMs) return false
    const hasBeenShort = this.#start !== undefined && waiter.startedAt > this.#start.at + ROUND_MS
    if (hasBeenShort && !this.shedding.isOn(now)) this.#forget()
    this.#measure(now, size, served)
    this.#firstArrival = Math.min(this.#firstArrival, waiter.startedAt)
    if (this.#hasNewRound) this.#review(waiter, now, size)
    // Nobody gains from a refusal if those behind it are a short queue, and need less time than it has left.
    const isInTheWay =
      size > 0 && size * this.#msPerEntry > Math.min(waiter.until - now, EXPECTED_WAIT_SHARE * timeoutMs)
    const isRefused = isInTheWay && this.shedding.refusesQueued(waiter, now)
    if (isRefused || waitedMs >= timeoutMs) this.#dropped++
    return isRefused
  }

  refusesArriving(waiter: Waiter, now: number, size: number, served: number): boolean {
    if (!this.shedding.isOn(now)) return false
    // Idle time says nothing about the pace.
    if (size === 0) this.#startRound(now, size, served)
    else this.#measure(now, size, served)
    return this.shedding.refusesArriving(waiter, now, size * this.#msPerEntry)
  }

  /** Once a round, so that the pace is that of the asks which are at the head now. */
  #review(waiter: Waiter, now: number, size: number): void {
    const timeoutMs = timeoutOf(waiter)
    const isOneBurst = this.#reviewedArrival - this.#firstArrival < BURST_MS
    const dangerMs = Math.max(this.#dangerShare * timeoutMs, isOneBurst ? timeoutMs - ROUND_MS - this.#msPerEntry : 0)
    const { ms, served } = this.#rounds.at(-1)!
    const isTooLong = size * Math.min(this.#msPerEntry, ms / served) > timeoutMs
    // A queue whose asks expire on their way to its head has stopped growing.
    const isAtEdge =
      !isOneBurst && this.#rounds.length > MIN_EDGE_ROUNDS && now - waiter.startedAt >= EDGE_SHARE * timeoutMs
    if ((this.#isGrowing || isAtEdge) && isTooLong && now - waiter.startedAt >= dangerMs)
      this.shedding.start(waiter, now)
    this.#reviewedArrival = waiter.startedAt
    this.#hasNewRound = false
  }
  #forget(): void {
    this.#rounds = []
    this.#firstArrival = Infinity
    this.#start = undefined
    this.#isGrowing = this.#hasNewRound = false
  }
  #startRound(at: number, size: number, served: number): void {
    this.#start = { at, size, served }
    this.#dropped = 0
  }
  #measure(now: number, size: number, served: number): void {
    const start = this.#start
    if (start === undefined) return this.#startRound(now, size, served)
    if (now - start.at < ROUND_MS || served === start.served) return
    const latest = {
      ms: now - start.at,
      served: (served - start.served) | 0,
      growth: size + this.#dropped - start.size,
    }
    this.#rounds = [...this.#rounds.slice(1 - KEPT_ROUNDS), latest]
    this.#startRound(now, size, served)
    this.#hasNewRound = true
    // The longest round may hold a stall.
    const usual = this.#rounds.toSorted((a, b) => b.ms - a.ms).slice(1)
    const total = (field: keyof Round): number => usual.reduce((sum, round) => sum + round[field], 0)
    this.#msPerEntry = total('ms') / Math.max(1, total('served'))
    this.#isGrowing = total('growth') > 0 && usual.filter(({ growth }) => growth > 0).length >= MIN_GROWING_ROUNDS
  }
}
