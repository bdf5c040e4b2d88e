// The moments at which a cron pattern fits the clocks of a zone. Croner reads the pattern and finds its days. It gets no
// zone: it would drop some times that the clocks skip, and ask Intl several times for each result.
//
// Invariants:
// - The moments do not depend on where a search starts.
// - Times that the clocks skip come as one, at the change. Only an hourly pattern needs none for a whole skipped hour.
// - A time that the clocks repeat comes at its first pass. A pattern that describes an interval takes both.
import { Cron, CronPattern } from 'croner'
import { NEVER } from '../../store/contract.ts'
import { type ClockChange, DAY_MS, type TimeZone } from './time-zone.ts'

export const HOUR_MS = 3_600_000
/** A change of the clocks affects no time that is further away. */
const CHANGE_REACH_MS = 2 * DAY_MS

export const CALENDAR_UNITS = ['minute', 'hour', 'day', 'week', 'month', 'year'] as const
export type CalendarUnit = (typeof CALENDAR_UNITS)[number]

export class CronSchedule {
  readonly zone: TimeZone
  /** The unit after which the pattern repeats. */
  readonly cycle: CalendarUnit
  readonly #cron: Cron
  /** Each has a 1 at the values that fit. */
  readonly #fields: Pick<CronPattern, 'hour' | 'minute' | 'second'>
  readonly #isHourly: boolean
  readonly #isInterval: boolean
  /** The local midnight of the latest day that has fitted. Its other times need no search in the calendar. */
  #fittingDay = Number.NaN

  /** Throws if the pattern is malformed. */
  constructor(text: string, zone: TimeZone) {
    const pattern = new CronPattern(text)
    const { hour, minute, second } = pattern
    const fields = text.trim().split(/\s+/)
    this.zone = zone
    this.cycle = cycleOf(pattern)
    this.#cron = new Cron(text, { utcOffset: 0 })
    this.#fields = { hour, minute, second }
    this.#isHourly = hour.every(Boolean)
    this.#isInterval = this.#isHourly || /^[*?]/.test(fields[fields.length > 5 ? 1 : 0]!)
  }

  /** Returns the first moment after `time`, or NEVER. */
  after(time: number): number {
    const { zone } = this
    for (let from = Math.floor(time) + 1; ;) {
      const offset = zone.offsetAt(from)
      const recent = zone.changeBetween(from - DAY_MS, from)
      if (recent?.at === from && this.#isSkippedBy(recent)) return from
      const shownAlready = recent === undefined || this.#isInterval ? -Infinity : recent.at + recent.before
      const next = this.#localFrom(Math.max(from + offset, shownAlready)) - offset
      const coming = zone.changeBetween(from, Math.min(next, from + CHANGE_REACH_MS))
      if (coming !== undefined) from = coming.at
      else if (next === Infinity) return NEVER
      else if (next > from + CHANGE_REACH_MS) from = next - CHANGE_REACH_MS
      else return next
    }
  }

  #isSkippedBy({ at, before, after }: ClockChange): boolean {
    if (this.#isHourly && (after - before) % HOUR_MS === 0) return false
    return this.#localFrom(at + before) < at + after
  }

  /** Returns the first local time from `local` on that fits, or Infinity. */
  #localFrom(local: number): number {
    const day = midnightOf(local)
    const today = day === this.#fittingDay ? this.#secondOfDayFrom(Math.ceil((local - day) / 1_000)) : undefined
    if (today !== undefined) return day + today * 1_000
    const next = this.#cron.nextRun(new Date(local - 1))?.getTime() ?? Infinity
    this.#fittingDay = midnightOf(next)
    return next
  }
  #secondOfDayFrom(from: number): number | undefined {
    const { hour, minute, second } = this.#fields
    for (let at = from; at < DAY_MS / 1_000;) {
      if (!hour[Math.floor(at / 3_600)]) at += 3_600 - (at % 3_600)
      else if (!minute[Math.floor(at / 60) % 60] || !second.includes(1, at % 60)) at += 60 - (at % 60)
      else return at - (at % 60) + second.indexOf(1, at % 60)
    }
    return undefined
  }
}

const midnightOf = (local: number): number => Math.floor(local / DAY_MS) * DAY_MS

function cycleOf({ pattern, month, day, starDOW, hour, minute }: CronPattern): CalendarUnit {
  if (!month.every(Boolean)) return 'year'
  // `#` and `L` pick one weekday of the month.
  if (!day.every(Boolean) || /#|L\b/i.test(pattern)) return 'month'
  if (!starDOW) return 'week'
  if (!hour.every(Boolean)) return 'day'
  return minute.every(Boolean) ? 'minute' : 'hour'
}
