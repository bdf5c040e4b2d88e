// The rows of a flight file: what each must hold to be a flight.
//
// Invariants:
// - A Flight has been checked entirely; whoever holds one checks nothing again.
// - Delays are whole minutes. Sums of integers come out the same in whatever order airports add them up, sums of
//   fractions do not, and then no figure could be verified.
// - Nothing is left out but rows that have neither a date nor an airport, and only right below the header (units) or
//   below all flights (totals).
import { codeIn, type DateOrder, type Decimal, momentIn, numberIn, type NumberRead, serialHourIn } from './cells.ts'
import { Dates } from './dates.ts'
import { RowError, shown, wrong } from './row-error.ts'

/** The columns that a flight file has; it may have more, in any order. */
export const columns = ['date', 'delay', 'distance', 'origin', 'destination'] as const
export type Column = (typeof columns)[number]

export interface Flight {
  readonly origin: string
  readonly destination: string
  /** Hour of its departure, 0–23, as the file gives it: local time. */
  readonly hour: number
  /** Minutes late at its destination; negative when early. */
  readonly delay: number
  /** Miles. */
  readonly distance: number
}

/** How a file is to be read where it could be read in two ways. */
export interface Spelling {
  readonly dates?: DateOrder | undefined
  readonly decimal?: Decimal | undefined
}

/** A row's values: text, or what JSON has instead; what is absent is undefined. */
export type Cells = Readonly<Partial<Record<Column, unknown>>>

/** Reads the rows of one file, from the first to the last. */
export class FlightRows {
  readonly #decimal: Decimal | undefined
  readonly #dates: Dates
  #any = false
  /** The first row behind the flights that has none. */
  #below: { readonly cells: Cells; readonly row: number } | undefined

  constructor({ dates, decimal }: Spelling = {}) {
    this.#dates = new Dates(dates)
    this.#decimal = decimal
  }

  /** The flight of the next row; undefined where there are units or totals instead. */
  flight(cells: Cells, row: number): Flight | undefined {
    if (isBeside(cells)) {
      if (this.#any) this.#below ??= { cells, row }
      return undefined
    }
    const flight = this.#check(cells, row)
    if (this.#below !== undefined) this.#check(this.#below.cells, this.#below.row) // throws: it was no total
    this.#any = true
    return flight
  }

  /** To be called behind the last row: throws what is still open then. */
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

/** Whether a row has neither a date nor an airport, and at most one word where they should be: Total. */
function isBeside({ date, origin, destination }: Cells): boolean {
  if (!isBlank(origin) && !isBlank(destination)) return false
  const words = [date, origin, destination].filter(cell => !isBlank(cell))
  return words.length <= 1 && !isDate(date) && codeOf(origin) === undefined && codeOf(destination) === undefined
}
const isBlank = (cell: unknown): boolean => cell === '' || cell === null
const isDate = (cell: unknown): boolean =>
  typeof cell === 'number' || (typeof cell === 'string' && (momentIn(cell) ?? serialHourIn(cell)) !== undefined)
const codeOf = (cell: unknown): string | undefined => (typeof cell === 'string' ? codeIn(cell) : undefined)

/** Two years: more is no delay, and less keeps the sums exact for more flights than anybody will replay. */
const MAX_DELAY = 1_000_000

function delayOf(cell: unknown, decimal: Decimal | undefined, row: number): number {
  const read = numberOf(cell, 'delay', decimal)
  // of two readings only one may be whole: 1,100 minutes, and not 1.1
  const delay = typeof read === 'object' && !read.every(Number.isInteger) ? read.find(Number.isInteger) : read
  if (typeof delay === 'object') throw twofold(row, 'delay', cell, delay)
  if (!Number.isInteger(delay)) throw wrongNumber(row, 'delay', cell, decimal, 'a whole number of minutes')
  const minutes = delay! + 0 // -0 becomes 0, as it will once it has been added to a sum
  if (Math.abs(minutes) > MAX_DELAY) throw wrong(row, 'delay', cell, `a delay of at most ${MAX_DELAY} minutes`)
  return minutes
}

function distanceOf(cell: unknown, decimal: Decimal | undefined, row: number): number {
  const distance = numberOf(cell, 'distance', decimal)
  if (typeof distance === 'object') throw twofold(row, 'distance', cell, distance)
  if (Number.isFinite(distance) && distance! >= 0) return distance!
  throw wrongNumber(row, 'distance', cell, decimal, 'a number of miles, 0 or more')
}

/** The units that may stand behind a number. */
const UNIT = { delay: / ?min(?:utes?|s)?\.?$/i, distance: / ?mi(?:les?)?\.?$/i }

function numberOf(cell: unknown, column: keyof typeof UNIT, decimal: Decimal | undefined): NumberRead {
  if (typeof cell !== 'string') return typeof cell === 'number' ? cell : undefined
  return numberIn(cell, decimal) ?? numberIn(cell.replace(UNIT[column], ''), decimal)
}

function twofold(row: number, column: Column, cell: unknown, [point, comma]: readonly [number, number]): RowError {
  const fix = `may be ${point} or ${comma}; say --decimal point or --decimal comma`
  return new RowError(row, column, `${shown(cell)} ${fix}`)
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
  return wrong(row, column, isPlain ? Number(cell) : cell, `${expected}${fix}`)
}

function airportOf(column: 'origin' | 'destination', cell: unknown, row: number): string {
  const code = codeOf(cell)
  if (code === undefined) throw wrong(row, column, cell, 'an airport code such as ORD')
  return code
}
