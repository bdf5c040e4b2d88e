// Flights from the text of a CSV file with a header, one at a time. Quoted fields, any line end, columns in any order.
//
// Invariants:
// - Rows are checked inside the parser, as they complete: faults come in the file's order, and a good row before a
//   fault is never mistaken for the faulty one, however far the parser reads ahead.
// - What is kept between two rows is bounded: a row has a longest length, and so has what may stand above the header.
import { CsvError, type CsvErrorCode, parse, type Parser } from 'csv-parse'
import { joined } from './file-text.ts'
import { type Flight, FlightRows, type Spelling } from './flights.ts'
import { nameIn, type Positions, positionsIn, type Separator, separatorOf } from './layout.ts'
import { RowError } from './row-error.ts'

/** Characters; a real row has about fifty. */
const LONGEST_ROW = 128_000
/** Characters in which the header has to come. */
const OPENING = 64_000

/** The flights that each piece of the text completes. */
export async function* csvFlights(
  text: AsyncIterable<string>,
  spelling: Spelling = {},
): AsyncGenerator<readonly Flight[], void, undefined> {
  const { opening, all } = await opened(text)
  const separator = separatorOf(opening)
  // what separates columns by commas writes fractions with a point
  const decimal = spelling.decimal ?? (separator === ',' ? 'point' : undefined)
  const table = new Table(new FlightRows({ ...spelling, decimal }))
  const parser = parserInto(table, separator)
  try {
    for await (const piece of all) {
      await new Promise<void>((resolve, reject) => parser.write(piece, error => (error ? reject(error) : resolve())))
      yield table.taken()
    }
    await new Promise<void>((resolve, reject) =>
      parser.end((error?: Error | null) => (error ? reject(error) : resolve())),
    )
  } catch (error) {
    yield table.taken() // those above the fault
    throw error instanceof CsvError
      ? new RowError(table.row + 1, undefined, faults[error.code] ?? `not CSV: ${error.code}`)
      : error
  }
  yield table.taken()
  table.end()
}

function parserInto(table: Table, delimiter: Separator): Parser {
  const parser = parse({
    on_record: (fields: unknown) => table.take(fields as string[]),
    delimiter,
    record_delimiter: ['\r\n', '\n', '\r'],
    relax_column_count: true, // counted here, where it can be said what is missing
    relax_quotes: true, // as in a note of 5" of snow
    max_record_size: LONGEST_ROW,
    skip_empty_lines: true,
    skip_records_with_empty_values: true,
    trim: true,
  })
  parser.on('error', () => {}) // whoever writes to it is told
  return parser.resume()
}

const faults: { readonly [code in CsvErrorCode]?: string } = {
  CSV_QUOTE_NOT_CLOSED: 'the file ends inside a quoted field',
  CSV_NON_TRIMABLE_CHAR_AFTER_CLOSING_QUOTE: 'text behind the closing quote of a field',
  CSV_MAX_RECORD_SIZE: `longer than ${LONGEST_ROW} characters, or a quote that is not closed`,
}

/** The records of the parser: titles, the header, and below that the rows. */
class Table {
  readonly #rows: FlightRows
  #flights: Flight[] = []
  #positions: Positions | undefined
  #width = 0
  /** The number of the last row. */
  row = 0

  constructor(rows: FlightRows) {
    this.#rows = rows
  }

  /** Always null: the parser keeps nothing. */
  take(fields: string[]): null {
    if (this.#positions === undefined) {
      this.#positions = positionsIn(fields)
      this.#width = fields.length
      return null
    }
    if (this.#isHeaderAgain(fields)) return null // as where files have been put one behind the other
    this.row++
    if (fields.length > this.#width && fields.slice(this.#width).some(field => field !== '')) {
      throw new RowError(this.row, undefined, `has ${fields.length} fields, where the header has ${this.#width}`)
    }
    const { date, delay, distance, origin, destination } = this.#positions
    const cells = {
      date: fields[date],
      delay: fields[delay],
      distance: fields[distance],
      origin: fields[origin],
      destination: fields[destination],
    }
    const flight = this.#rows.flight(cells, this.row)
    if (flight !== undefined) this.#flights.push(flight)
    return null
  }

  #isHeaderAgain(fields: string[]): boolean {
    const date = fields[this.#positions!.date]
    return date?.length === 'date'.length && nameIn(date) === 'date' && positionsIn(fields) !== undefined
  }

  /** The flights since the last time. */
  taken(): readonly Flight[] {
    const flights = this.#flights
    this.#flights = []
    return flights
  }

  /** To be called behind the last row. */
  end(): void {
    this.#rows.end()
  }
}

/** The text, and what it begins with: enough to have the header. */
async function opened(text: AsyncIterable<string>): Promise<{ opening: string; all: AsyncIterable<string> }> {
  const pieces = text[Symbol.asyncIterator]()
  let opening = ''
  while (opening.length < OPENING) {
    const piece = await pieces.next()
    if (piece.done) break
    opening += piece.value
  }
  return { opening, all: joined(opening, { [Symbol.asyncIterator]: () => pieces }) }
}
