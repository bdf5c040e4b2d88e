// Limits the flights in the air, so that the feed slows down to what the cluster takes.
//
// Invariants:
// - The flights that were admitted and have not landed never exceed the limit under which they were admitted.
// - The limit follows the cluster's speed, so the backlog takes a few seconds to land on a slow machine, too. Checks
//   and changes of the cluster wait for that backlog.
import { setTimeout as sleep } from 'node:timers/promises'
import type { DurableTraffic } from '../durable/traffic.ts'

type Traffic = Pick<DurableTraffic, 'landed' | 'survey'>

/** The limit on flights in the air: at the start, and its bounds. */
export const IN_AIR = { initial: 256, min: 64, max: 4_096 }
/** The limit doubles if half of the flights land within the first time, and halves if they take over the second. */
const FAST_LANDING_MS = 1_000
const SLOW_LANDING_MS = 2_500
const SURVEY_PAUSE_MS = 120

export class Backpressure {
  readonly #traffic: Traffic
  readonly #now: () => number
  #limit = IN_AIR.initial
  #admitted = 0

  /** `now` is a clock in ms. */
  constructor(traffic: Traffic, now: () => number = () => performance.now()) {
    this.#traffic = traffic
    this.#now = now
  }

  /** Waits until there is room in the air, and returns how many of the wanted flights may depart: at least one. */
  async admit(wanted: number): Promise<number> {
    while (this.#inAir >= this.#limit) await this.#landHalf()
    const count = Math.min(wanted, this.#limit - this.#inAir)
    this.#admitted += count
    return count
  }

  get #inAir(): number {
    return this.#admitted - this.#traffic.landed
  }

  /** Waits until half of the limit is free, and adjusts the limit to the time that this took. */
  async #landHalf(): Promise<void> {
    const startedAt = this.#now()
    await this.#traffic.survey()
    while (this.#inAir > this.#limit / 2) {
      await sleep(SURVEY_PAUSE_MS)
      await this.#traffic.survey()
    }
    const ms = this.#now() - startedAt
    if (ms < FAST_LANDING_MS) this.#limit = Math.min(this.#limit * 2, IN_AIR.max)
    else if (ms > SLOW_LANDING_MS) this.#limit = Math.max(this.#limit / 2, IN_AIR.min)
  }
}
