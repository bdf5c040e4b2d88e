// Lets flights depart from the persistent airports, each exactly once, and asks the airports what has become of them.
//
// Invariants:
// - An airport has one call of `depart` under way at a time. The call is repeated under its number until it is
//   answered. Flights that come meanwhile form the next call.
// - An airport's counts only grow. So if a survey's sums equal the flights fed, every figure in it is final, whatever
//   the order of the answers.
import type { Keyed } from '@troupe/actors'
import { slotOf } from '@troupe/actors/hosting'
import type { Columns } from '../batch.ts'
import { lossError } from '../faults/losses.ts'
import type { AllFigures } from '../reference.ts'
import type { Departure, durableAirport, DurableStatus } from './airport.ts'
import { untilAnswered } from './retry.ts'

/** The answers of all airports to one question. */
export interface Survey {
  readonly airports: ReadonlyMap<string, DurableStatus>
  /** How long the slowest airport took to answer. */
  readonly ms: number
  /** The flights that were fed before the survey ended, and that it has not seen depart and land. */
  readonly inAir: number
}

interface Origin {
  readonly code: string
  queue: Departure[]
  sequence: number
  isSending: boolean
}

/** An airport that has not answered a survey after this time has failed for good. */
const SURVEY_TIMEOUT_MS = 60_000

export class DurableTraffic {
  readonly #airports: Keyed<typeof durableAirport>
  readonly #onDeparted: (origin: string, flights: readonly Departure[]) => void
  /** The airports, by their numbers in the batches. */
  readonly #origins: Origin[] = []
  readonly #failure = Promise.withResolvers<never>()
  readonly #closing: AbortSignal
  #fed = 0
  #landed = 0
  #runningSurvey: Promise<Survey> | undefined
  #lastSurvey: Survey = { airports: new Map(), ms: 0, inAir: 0 }

  /** Calls are repeated until `closing` aborts. `onDeparted` gets flights once their departure is stored. */
  constructor(
    airports: Keyed<typeof durableAirport>,
    closing: AbortSignal,
    onDeparted: (origin: string, flights: readonly Departure[]) => void = () => {},
  ) {
    this.#airports = airports
    this.#closing = closing
    this.#onDeparted = onDeparted
    this.failed.catch(() => {}) // nobody waits for it once the replay has ended
  }

  get fed(): number {
    return this.#fed
  }
  /** The flights that the last survey has seen depart and land. */
  get landed(): number {
    return this.#landed
  }
  get lastSurvey(): Survey {
    return this.#lastSurvey
  }
  /** Rejects if flights cannot depart. */
  get failed(): Promise<never> {
    return this.#failure.promise
  }
  codeOf(number: number): string {
    return this.#origins[number]!.code
  }

  /** Adds the airports that a batch introduces. */
  meet(codes: readonly string[]): void {
    for (const code of codes) this.#origins.push({ code, queue: [], sequence: 0, isSending: false })
  }

  /** Lets the flights of these batches depart together. Their airports must have been met. */
  depart(...batches: readonly Columns[]): void {
    for (const { origins, destinations, hours, delays } of batches) {
      for (const [at, origin] of origins.entries())
        this.#origins[origin]!.queue.push([this.codeOf(destinations[at]!), hours[at]!, delays[at]!])
      this.#fed += origins.length
    }
    for (const origin of this.#origins) if (origin.queue.length > 0) this.#send(origin).catch(this.#failure.reject)
  }

  async #send(origin: Origin): Promise<void> {
    if (origin.isSending) return
    origin.isSending = true
    const airport = this.#airports.at(origin.code)
    while (origin.queue.length > 0) {
      const [sequence, flights] = [++origin.sequence, origin.queue.splice(0)]
      await untilAnswered(() => airport.ask.depart(sequence, flights), { signal: this.#closing })
      this.#onDeparted(origin.code, flights)
    }
    origin.isSending = false
  }

  /**
   * Asks all airports, and waits for those that are moving or have lost their node. The question wakes them. Callers
   * share a survey that is under way, because on a slow machine the questions take time from the flights.
   */
  survey(): Promise<Survey> {
    return (this.#runningSurvey ??= this.#askAll().finally(() => (this.#runningSurvey = undefined)))
  }

  async #askAll(): Promise<Survey> {
    const startedAt = performance.now()
    const signal = AbortSignal.any([this.#closing, AbortSignal.timeout(SURVEY_TIMEOUT_MS)])
    const ask = async ({ code }: Origin): Promise<[string, DurableStatus]> => [
      code,
      await untilAnswered(() => this.#airports.at(code).ask.seen(), { signal }),
    ]
    const answers = await Promise.all(this.#origins.map(ask)).catch((error: Error) => {
      const text = `some airports have not answered for ${SURVEY_TIMEOUT_MS / 1_000} s, as when most nodes or the store are lost`
      throw signal.aborted ? lossError({ text, cause: error }) : error
    })
    const sum = (figure: 'departed' | 'landed'): number => answers.reduce((all, [, each]) => all + each[figure], 0)
    this.#landed = Math.min(sum('departed'), sum('landed'))
    this.#lastSurvey = {
      airports: new Map(answers),
      ms: Math.round(performance.now() - startedAt),
      inAir: Math.max(0, this.#fed - this.#landed),
    }
    return this.#lastSurvey
  }
}

/** Returns the figures of a survey, in the order of the airports' codes. */
export function figuresIn({ airports }: Survey): AllFigures {
  const sorted = [...airports].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return new Map(
    sorted.map(([code, { departed, landed, delayTotal, longestDelay, busiestHour }]) => [
      code,
      { departed, landed, delayTotal, longestDelay, busiestHour },
    ]),
  )
}

/** Counts the airports that are on another node in the second survey. */
export function movedBetween(before: Survey, after: Survey): number {
  return [...before.airports].filter(([code, { node }]) => after.airports.get(code)?.node !== node).length
}

/**
 * True if exactly these nodes own shards, and each airport is on the node of its shard. The table of owners changes
 * first, and the airports follow.
 */
export function isPlaced({ airports }: Survey, owners: readonly string[], nodes: readonly string[]): boolean {
  if (new Set(owners).symmetricDifference(new Set(nodes)).size > 0) return false
  return airports.entries().every(([code, { node }]) => node === owners[slotOf(code, owners.length)])
}
