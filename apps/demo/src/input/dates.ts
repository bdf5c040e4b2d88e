// Extracts the hour from each row's date, and resolves ambiguities that only several rows together can settle.
//
// Invariants:
// - Day and month have one order in the whole file. The user sets it, or a date with a day above 12 reveals it.
// - A spreadsheet's serial date has the time as its fraction. An integer means midnight if other rows have a fraction.
// - The hour does not depend on how an ambiguity is settled, so no row waits for another.
// - A file that stays ambiguous is refused at its end, or after MAX_AMBIGUOUS_ROWS rows, naming its first ambiguous
//   date.
import { type DateOrder, momentIn, serialHourIn } from './cells.ts'
import { RowError, formatValue, invalidCell } from './row-error.ts'

/** How many rows may follow an ambiguous date before the file is refused: a second or two of reading. */
const MAX_AMBIGUOUS_ROWS = 1_000_000

export class Dates {
  #order: DateOrder | undefined
  /** The first date that could start with either the day or the month, while the order is unknown. */
  #ambiguous: { readonly row: number; readonly date: string } | undefined
  /**
   * The first spreadsheet date (a day number) without a time fraction. The file is refused unless another such date has
   * one.
   */
  #timeless: { readonly row: number; readonly date: string | number } | undefined
  #timed = false

  constructor(order: DateOrder | undefined) {
    this.#order = order
  }

  /** Returns the hour of departure, 0 to 23, from the next row's date. */
  hour(date: unknown, row: number): number {
    if (typeof date === 'string') {
      const moment = momentIn(date)
      if (moment?.order === 'either') this.#noteAmbiguous(date, row)
      else if (moment?.order !== undefined) this.#settle(moment.order, date, row)
      if (moment !== undefined) return moment.hour
    }
    return this.#serialHour(date, row)
  }

  /** Throws if the order of day and month is still unknown, or no date had a time. Call it after the last row. */
  end(): void {
    if (this.#ambiguous !== undefined) throw unclear(this.#ambiguous)
    if (this.#timeless !== undefined) throw timeless(this.#timeless)
  }

  #noteAmbiguous(date: string, row: number): void {
    if (this.#order !== undefined) return
    this.#ambiguous ??= { row, date }
    if (row - this.#ambiguous.row >= MAX_AMBIGUOUS_ROWS) throw unclear(this.#ambiguous)
  }

  #settle(order: DateOrder, date: string, row: number): void {
    this.#order ??= order
    this.#ambiguous = undefined
    if (order === this.#order) return
    const [other, first] = order === 'day-first' ? ['month', 'day'] : ['day', 'month']
    throw new RowError(row, 'date', `${formatValue(date)} begins with the ${first}, and other dates with the ${other}`)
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

/** Returns the error for an invalid date. It names a missing time or a time zone if that is the only problem. */
function noMoment(date: unknown, row: number): RowError {
  if (typeof date === 'string' && momentIn(`${date} 0:00`) !== undefined) return timeless({ row, date })
  if (typeof date === 'string' && momentIn(date.replace(ZONE, '$1')) !== undefined) {
    return new RowError(row, 'date', `${formatValue(date)} has a time zone; write the local time, without one`)
  }
  return invalidCell(row, 'date', date, 'a date and time such as 2001/01/31 17:05')
}

function timeless({ row, date }: { readonly row: number; readonly date: string | number }): RowError {
  return new RowError(row, 'date', `${formatValue(date)} is a day without its time, such as 2001/01/31 17:05`)
}

function unclear({ row, date }: { readonly row: number; readonly date: string }): RowError {
  const fix = 'may begin with the day or the month; say --dates day-first or --dates month-first'
  return new RowError(row, 'date', `${formatValue(date)} ${fix}`)
}
