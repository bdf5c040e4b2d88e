// Compares the airports with the plain reduce every few seconds, while the replay goes on.
//
// Figures can be compared only when no flight is in the air. So the checker holds back departures for a moment, which
// the throttle makes up for afterwards. Invariants:
// - The reduce has seen exactly the flights that were fed.
// - No attempt is repeated while an airport is silent, so one node's pause does not become everybody's.
// - An attempt that runs out of time doubles the time of the next, and one that succeeds halves it. Flights count as
//   lost only if none lands during an attempt of the longest time.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Batch } from '../batch.ts'
import { type DurableTraffic, figuresIn, type Survey } from '../durable/traffic.ts'
import { differences, figuresEach, Reference } from '../reference.ts'

/** The result of one comparison. */
export interface Check {
  /** The number of flights that had been fed. */
  readonly flights: number
  /** How many figures were compared, and how many of them differ. */
  readonly figures: number
  readonly differing: number
  /** The flights that have not landed. */
  readonly lost: number
}
type Traffic = Pick<DurableTraffic, 'fed' | 'codeOf' | 'depart' | 'survey'>

/** The pause between two checks, and the shortest and longest time for which an attempt holds back departures. */
const TIMES = { intervalMs: 2_000, minHoldMs: 700, maxHoldMs: 20_000 }
const SURVEY_PAUSE_MS = 120

export class Checker {
  readonly #traffic: Traffic
  readonly #times: typeof TIMES
  readonly #reference = new Reference()
  #hold: Promise<void> | undefined
  #waiting: ((check: Check) => void)[] = []
  #wake = (): void => {}

  constructor(traffic: Traffic, times = TIMES) {
    this.#traffic = traffic
    this.#times = times
  }

  /** Lets flights depart as soon as no check holds them back, and adds them to the reduce. */
  async depart(batch: Batch): Promise<void> {
    while (this.#hold !== undefined) await this.#hold
    const traffic = this.#traffic
    for (const [at, number] of batch.origins.entries()) {
      const [origin, destination] = [traffic.codeOf(number), traffic.codeOf(batch.destinations[at]!)]
      this.#reference.add({ origin, destination, hour: batch.hours[at]!, delay: batch.delays[at]! })
    }
    traffic.depart(batch)
  }

  /** Resolves with the result of a check that covers all flights so far. */
  next(): Promise<Check> {
    const { promise, resolve } = Promise.withResolvers<Check>()
    this.#waiting.push(resolve)
    this.#wake()
    return promise
  }

  /** Yields the result of each check, without end. */
  async *checks(): AsyncGenerator<Check, never> {
    const { intervalMs, minHoldMs, maxHoldMs } = this.#times
    for (let holdMs = minHoldMs; ;) {
      const check = await this.#attempt(holdMs, holdMs >= maxHoldMs)
      if (check === undefined) {
        holdMs = Math.min(holdMs * 2, maxHoldMs)
        await sleep(minHoldMs)
        await this.#traffic.survey() // waits for airports that are silent
        continue
      }
      holdMs = Math.max(holdMs / 2, minHoldMs)
      for (const resolve of this.#waiting.splice(0)) resolve(check)
      yield check
      if (this.#waiting.length === 0)
        await Promise.race([sleep(intervalMs), new Promise<void>(wake => (this.#wake = wake))])
    }
  }

  /** Holds back departures, and compares if all flights land in time. With `isLongest`, also if none does. */
  async #attempt(holdMs: number, isLongest: boolean): Promise<Check | undefined> {
    const hold = Promise.withResolvers<void>()
    this.#hold = hold.promise
    try {
      const surveys = await this.#landAll(holdMs)
      const [first, last] = [surveys[0], surveys.at(-1)]
      if (last === undefined) return undefined
      const hasStalled = isLongest && surveys.length > 1 && last.inAir === first!.inAir
      return last.inAir === 0 || hasStalled ? this.#compare(last) : undefined
    } finally {
      this.#hold = undefined
      hold.resolve()
    }
  }

  /** Surveys the airports until all flights have landed or the time is up, and returns the surveys. */
  async #landAll(holdMs: number): Promise<Survey[]> {
    const timeout = sleep(holdMs, undefined, { ref: false })
    const surveys: Survey[] = []
    while (surveys.at(-1)?.inAir !== 0) {
      const survey = await Promise.race([timeout, sleep(SURVEY_PAUSE_MS).then(() => this.#traffic.survey())])
      if (survey === undefined) break
      surveys.push(survey)
    }
    return surveys
  }

  #compare(survey: Survey): Check {
    const expected = this.#reference.figures()
    // an airport is met with its batch, and the reduce knows it only from its first flight on
    const actual = new Map(
      [...figuresIn(survey)].filter(([code, each]) => expected.has(code) || each.departed + each.landed > 0),
    )
    return {
      flights: this.#traffic.fed,
      figures: expected.size * figuresEach,
      differing: differences(actual, expected).length,
      lost: survey.inAir,
    }
  }
}
