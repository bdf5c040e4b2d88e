// The hours that a file's dates give, row by row, and what only several rows together can tell of them.
//
// Invariants:
// - Day and month have one order in the whole file. The user says it, or a date with a day beyond 12 shows it.
// - Days as numbers of a spreadsheet have their time as a fraction; a whole one is midnight if others have a fraction.
// - An hour is the same whatever the rows settle, so no row waits for another. A file that never settles it is refused:
//   by its first open date, at its end or after `MOST_OPEN` rows.
import { type DateOrder, momentIn, serialHourIn } from './cells.ts'
import { RowError, shown, wrong } from './row-error.ts'

/** Rows that may follow an open date: a second or two of reading. */
const MOST_OPEN = 1_000_000

export class Dates {
  #order: DateOrder | undefined
  /** The first date that may begin with the day or the month. */
  #open: { readonly row: number; readonly date: string } | undefined
  /** The first serial number without a time, as long as none has one. */
  #timeless: { readonly row: number; readonly date: string | number } | undefined
  #timed = false

  constructor(order: DateOrder | undefined) {
    this.#order = order
  }

  /** The hour of departure, 0 to 23, that the next row gives. */
  hour(date: unknown, row: number): number {
    if (typeof date === 'string') {
      const moment = momentIn(date)
      if (moment?.order === 'either') this.#ask(date, row)
      else if (moment?.order !== undefined) this.#settle(moment.order, date, row)
      if (moment !== undefined) return moment.hour
    }
    return this.#serialHour(date, row)
  }

  /** To be called behind the last row: throws what no row has settled. */
  end(): void {
    if (this.#open !== undefined) throw unclear(this.#open)
    if (this.#timeless !== undefined) throw timeless(this.#timeless)
  }

  #ask(date: string, row: number): void {
    if (this.#order !== undefined) return
    this.#open ??= { row, date }
    if (row - this.#open.row >= MOST_OPEN) throw unclear(this.#open)
  }

  #settle(order: DateOrder, date: string, row: number): void {
    this.#order ??= order
    this.#open = undefined
    if (order === this.#order) return
    const [other, first] = order === 'day-first' ? ['month', 'day'] : ['day', 'month']
    throw new RowError(row, 'date', `${shown(date)} begins with the ${first}, and other dates with the ${other}`)
  }

  #serialHour(date: unknown, row: number): number {
    const serial = typeof date === 'string' || typeof date === 'number' ? serialHourIn(date) : undefined
    if (serial === undefined) throw noMoment(date, row)
    this.#timed ||= !serial.whole
    if (this.#timed) this.#timeless = undefined
    else this.#timeless ??= { row, date: date as string | number }
    return serial.hour
  }
}

const ZONE = /(\d) ?(?:Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)$/

/** Says what is missing or too much, if it is but that. */
function noMoment(date: unknown, row: number): RowError {
  if (typeof date === 'string' && momentIn(`${date} 0:00`) !== undefined) return timeless({ row, date })
  if (typeof date === 'string' && momentIn(date.replace(ZONE, '$1')) !== undefined) {
    return new RowError(row, 'date', `${shown(date)} has a time zone; write the local time, without one`)
  }
  return wrong(row, 'date', date, 'a date and time such as 2001/01/31 17:05')
}

function timeless({ row, date }: { readonly row: number; readonly date: string | number }): RowError {
  return new RowError(row, 'date', `${shown(date)} is a day without its time, such as 2001/01/31 17:05`)
}

function unclear({ row, date }: { readonly row: number; readonly date: string }): RowError {
  const fix = 'may begin with the day or the month; say --dates day-first or --dates month-first'
  return new RowError(row, 'date', `${shown(date)} ${fix}`)
}
