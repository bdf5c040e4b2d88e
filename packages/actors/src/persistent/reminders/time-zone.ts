// The offsets of a time zone from UTC, and the moments at which they change. Intl is asked once for each day, as a call
// of it costs more than a turn.
//
// Invariants:
// - A local time is what the zone's clocks show, counted in ms as if it were UTC.
// - A zone changes its clocks at most once in a day, and by at most a day.

export const DAY_MS = 86_400_000
const MAX_CACHED_DAYS = 2_000

/** From the moment `at` on, a zone's offset is `after` instead of `before`. */
export interface ClockChange {
  readonly at: number
  readonly before: number
  readonly after: number
}

export class TimeZone {
  readonly #format: Intl.DateTimeFormat
  /** By the number of a day in UTC. A day without a change has `at: Infinity`. */
  readonly #days = new Map<number, ClockChange>()

  /** Throws a RangeError if there is no such zone. */
  constructor(name: string) {
    this.#format = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' })
  }

  offsetAt(time: number): number {
    const { at, before, after } = this.#day(Math.floor(time / DAY_MS))
    return time < at ? before : after
  }
  /** Returns the first change after `from`, up to and including `to`. */
  changeBetween(from: number, to: number): ClockChange | undefined {
    for (let day = Math.floor(from / DAY_MS); day * DAY_MS < to; day++) {
      const change = this.#day(day)
      if (change.at > from && change.at <= to) return change
    }
    return undefined
  }
  /** Returns the first moment at which the clocks show this local time or a later one. */
  momentOf(local: number): number {
    const change = this.changeBetween(local - DAY_MS, local + DAY_MS)
    if (change === undefined) return local - this.offsetAt(local)
    return local - change.before < change.at ? local - change.before : Math.max(change.at, local - change.after)
  }

  #day(day: number): ClockChange {
    let change = this.#days.get(day)
    if (change !== undefined) return change
    if (this.#days.size >= MAX_CACHED_DAYS) this.#days.clear()
    this.#days.set(day, (change = this.#bisect(day * DAY_MS, (day + 1) * DAY_MS)))
    return change
  }
  #bisect(from: number, to: number): ClockChange {
    const [before, after] = [this.#lookUp(from), this.#lookUp(to)]
    if (before === after) return { at: Infinity, before, after }
    while (to - from > 1) {
      const middle = Math.floor((from + to) / 2)
      if (this.#lookUp(middle) === before) from = middle
      else to = middle
    }
    return { at: to, before, after }
  }
  #lookUp(time: number): number {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(this.#format.format(time)) ?? []
    const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000
    return sign === '+' ? ms : -ms
  }
}
