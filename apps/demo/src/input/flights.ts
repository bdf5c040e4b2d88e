// Validates the rows of a flight file, and converts them to flights.
//
// Invariants:
// - A Flight is fully validated, so no other code checks it again.
// - Delays are whole minutes. Sums of fractions would depend on the order of addition, and could not be verified.
// - Only rows without a date and without an airport are skipped, and only directly below the header (units) or below
//   all flights (totals).
import { codeIn, type DateOrder, type Decimal, momentIn, numberIn, type NumberRead, serialHourIn } from './cells.ts'
import { Dates } from './dates.ts'
import { RowError, formatValue, invalidCell } from './row-error.ts'

/** The columns that a flight file has; it may have more, in any order. */
export const columns = ['date', 'delay', 'distance', 'origin', 'destination'] as const
export type Column = (typeof columns)[number]

export interface Flight {
  readonly origin: string
  readonly destination: string
  /** The hour of departure, 0–23, in local time as the file gives it. */
  readonly hour: number
  /** Minutes late at its destination; negative when early. */
  readonly delay: number
  /** The distance in miles. */
  readonly distance: number
}

/** The user's choices for dates and numbers that are ambiguous in the file. */
export interface FormatHints {
  readonly dates?: DateOrder | undefined
  readonly decimal?: Decimal | undefined
}

/** A row's values by column: strings or other JSON values, and undefined if absent. */
export type Cells = Readonly<Partial<Record<Column, unknown>>>

/** Reads the rows of one file, from the first to the last. */
export class FlightRows {
  readonly #decimal: Decimal | undefined
  readonly #dates: Dates
  #any = false
  /**
   * The first row that looks like totals and follows a flight. The row is an error if another flight comes after it.
   */
  #below: { readonly cells: Cells; readonly row: number } | undefined

  constructor({ dates, decimal }: FormatHints = {}) {
    this.#dates = new Dates(dates)
    this.#decimal = decimal
  }

  /** Returns the flight of the next row, or undefined for a row of units or totals. */
  flight(cells: Cells, row: number): Flight | undefined {
    if (isUnitsOrTotals(cells)) {
      if (this.#any) this.#below ??= { cells, row }
      return undefined
    }
    const flight = this.#check(cells, row)
    // a flight follows the row that was skipped as totals, so validate that row, which throws
    if (this.#below !== undefined) this.#check(this.#below.cells, this.#below.row)
    this.#any = true
    return flight
  }

  /** Throws if the file's dates are still ambiguous, or all lack a time. Call it after the last row. */
  end(): void {
    this.#dates.end()
  }

  #check({ date, delay, distance, origin, destination }: Cells, row: number): Flight {
    return {
      hour: this.#dates.hour(date, row),
      delay: delayOf(delay, this.#decimal, row),
      distance: distanceOf(distance, this.#decimal, row),
      origin: airportOf('origin', origin, row),
      destination: airportOf('destination', destination, row),
    }
  }
}

/**
 * True for a row of units or totals: it has no date and no airport, and at most one word such as "Total" in their
 * place.
 */
function isUnitsOrTotals({ date, origin, destination }: Cells): boolean {
  if (!isBlank(origin) && !isBlank(destination)) return false
  const words = [date, origin, destination].filter(cell => !isBlank(cell))
  return words.length <= 1 && !isDate(date) && codeOf(origin) === undefined && codeOf(destination) === undefined
}
const isBlank = (cell: unknown): boolean => cell === '' || cell === null
const isDate = (cell: unknown): boolean =>
  typeof cell === 'number' || (typeof cell === 'string' && (momentIn(cell) ?? serialHourIn(cell)) !== undefined)
const codeOf = (cell: unknown): string | undefined => (typeof cell === 'string' ? codeIn(cell) : undefined)

/** The largest valid delay, about two years. The limit keeps the sums exact for any realistic number of flights. */
const MAX_DELAY_MINUTES = 1_000_000

function delayOf(cell: unknown, decimal: Decimal | undefined, row: number): number {
  const read = numberOf(cell, 'delay', decimal)
  // if only one of two readings is an integer, take that: 1,100 minutes, and not 1.1
  const delay = typeof read === 'object' && !read.every(Number.isInteger) ? read.find(Number.isInteger) : read
  if (typeof delay === 'object') throw ambiguousNumber(row, 'delay', cell, delay)
  if (!Number.isInteger(delay)) throw wrongNumber(row, 'delay', cell, decimal, 'a whole number of minutes')
  const minutes = delay! + 0 // -0 becomes 0, as it will once it has been added to a sum
  if (Math.abs(minutes) > MAX_DELAY_MINUTES)
    throw invalidCell(row, 'delay', cell, `a delay of at most ${MAX_DELAY_MINUTES} minutes`)
  return minutes
}

function distanceOf(cell: unknown, decimal: Decimal | undefined, row: number): number {
  const distance = numberOf(cell, 'distance', decimal)
  if (typeof distance === 'object') throw ambiguousNumber(row, 'distance', cell, distance)
  if (Number.isFinite(distance) && distance! >= 0) return distance!
  throw wrongNumber(row, 'distance', cell, decimal, 'a number of miles, 0 or more')
}

/** The units that may follow a number. */
const UNIT = { delay: / ?min(?:utes?|s)?\.?$/i, distance: / ?mi(?:les?)?\.?$/i }

function numberOf(cell: unknown, column: keyof typeof UNIT, decimal: Decimal | undefined): NumberRead {
  if (typeof cell !== 'string') return typeof cell === 'number' ? cell : undefined
  return numberIn(cell, decimal) ?? numberIn(cell.replace(UNIT[column], ''), decimal)
}

function ambiguousNumber(
  row: number,
  column: Column,
  cell: unknown,
  [point, comma]: readonly [number, number],
): RowError {
  const fix = `may be ${point} or ${comma}; say --decimal point or --decimal comma`
  return new RowError(row, column, `${formatValue(cell)} ${fix}`)
}

function wrongNumber(
  row: number,
  column: keyof typeof UNIT,
  cell: unknown,
  decimal: Decimal | undefined,
  expected: string,
): RowError {
  const other = decimal === 'point' ? 'comma' : 'point'
  const helps = numberOf(cell, column, decimal) === undefined && typeof numberOf(cell, column, other) === 'number'
  const fix = helps ? `; if its ${other} is the decimal mark, say --decimal ${other}` : ''
  const isPlain = typeof cell === 'string' && String(Number(cell)) === cell
  return invalidCell(row, column, isPlain ? Number(cell) : cell, `${expected}${fix}`)
}

function airportOf(column: 'origin' | 'destination', cell: unknown, row: number): string {
  const code = codeOf(cell)
  if (code === undefined) throw invalidCell(row, column, cell, 'an airport code such as ORD')
  return code
}
