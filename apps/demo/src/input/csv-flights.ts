// Streams flights from a CSV file with a header. It accepts quoted fields, any line ending and columns in any order.
//
// Invariants:
// - Rows are validated inside the parser as they complete. So errors come in file order and name the right row, however
//   far the parser reads ahead.
// - Buffering is bounded: a row has a maximum length, and so has the text above the header.
import { CsvError, type CsvErrorCode, parse, type Parser } from 'csv-parse'
import { prepend } from './file-text.ts'
import { type Flight, FlightRows, type FormatHints } from './flights.ts'
import { nameIn, type Positions, positionsIn, type Separator, separatorOf } from './layout.ts'
import { RowError } from './row-error.ts'

/** The maximum length of a row. A real row has about fifty characters. */
const MAX_ROW_CHARS = 128_000
/** The header must appear within this many characters. */
const HEADER_SEARCH_CHARS = 64_000

/** Yields the flights that each piece of the text completes. */
export async function* csvFlights(
  text: AsyncIterable<string>,
  spelling: FormatHints = {},
): AsyncGenerator<readonly Flight[], void, undefined> {
  const { opening, all } = await peekOpening(text)
  const separator = separatorOf(opening)
  // a file that separates columns by commas uses a decimal point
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
    yield table.taken() // the flights before the error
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
    relax_column_count: true, // the count is checked in `Table`, which can name the missing column
    relax_quotes: true, // allows a quote inside an unquoted field, such as 5" of snow
    max_record_size: MAX_ROW_CHARS,
    skip_empty_lines: true,
    skip_records_with_empty_values: true,
    trim: true,
  })
  parser.on('error', () => {}) // the callbacks of `write` and `end` receive the error
  return parser.resume()
}

const faults: { readonly [code in CsvErrorCode]?: string } = {
  CSV_QUOTE_NOT_CLOSED: 'the file ends inside a quoted field',
  CSV_NON_TRIMABLE_CHAR_AFTER_CLOSING_QUOTE: 'text behind the closing quote of a field',
  CSV_MAX_RECORD_SIZE: `longer than ${MAX_ROW_CHARS} characters, or a quote that is not closed`,
}

/** Turns the parser's records into flights: skips titles, reads the header, and then the rows. */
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

  /** Handles one record. Always returns null, so that the parser keeps nothing. */
  take(fields: string[]): null {
    if (this.#positions === undefined) {
      this.#positions = positionsIn(fields)
      this.#width = fields.length
      return null
    }
    if (this.#isHeaderAgain(fields)) return null // concatenated files repeat the header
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

  /** Returns the flights parsed since the last call. */
  taken(): readonly Flight[] {
    const flights = this.#flights
    this.#flights = []
    return flights
  }

  /** Runs the checks that need the whole file. Call it after the last row. */
  end(): void {
    this.#rows.end()
  }
}

/** Reads enough of the text to contain the header. Returns that opening, and a stream of the whole text. */
async function peekOpening(text: AsyncIterable<string>): Promise<{ opening: string; all: AsyncIterable<string> }> {
  const pieces = text[Symbol.asyncIterator]()
  let opening = ''
  while (opening.length < HEADER_SEARCH_CHARS) {
    const piece = await pieces.next()
    if (piece.done) break
    opening += piece.value
  }
  return { opening, all: prepend(opening, { [Symbol.asyncIterator]: () => pieces }) }
}
