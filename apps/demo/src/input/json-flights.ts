// Streams flights from a JSON array of objects.
//
// Invariants:
// - The parser gets pieces that end at a closing brace, so a piece completes at most one object. On an error the parser
//   discards the good rows of a piece, and the number of the bad row would be lost with them.
// - Buffering is bounded: a row, or any text in its place, has a maximum length.
import { jsoncParser } from 'stream-json/jsonc/parser.js'
import type { Token } from 'stream-json/parser.js'
import { streamArray } from 'stream-json/streamers/stream-array.js'
import { type Cells, columns, type Flight, FlightRows, type FormatHints } from './flights.ts'
import { nameIn } from './layout.ts'
import { RowError, formatValue } from './row-error.ts'

/** The maximum length of a row. A real row has about a hundred characters. */
const MAX_ROW_CHARS = 128_000

/** The parser's end-of-input marker. It is a registered symbol, so it needs no import. */
const END = Symbol.for('object-stream.none') as unknown as string

/** Yields the flights that each piece of the text completes. */
export async function* jsonFlights(
  text: AsyncIterable<string>,
  spelling: FormatHints = {},
): AsyncGenerator<readonly Flight[], void, undefined> {
  const objects = new Objects(spelling)
  for await (const piece of text) {
    const flights: Flight[] = []
    try {
      objects.take(piece, flights)
    } catch (error) {
      yield flights // the flights before the error
      throw error
    }
    yield flights
  }
  objects.end()
}

/** Converts the objects of the array to flights. */
class Objects {
  readonly #elements = new Elements()
  readonly #rows: FlightRows
  #row = 0
  /** The number of characters read since the last complete row. */
  #since = 0

  constructor(spelling: FormatHints) {
    this.#rows = new FlightRows({ ...spelling, decimal: spelling.decimal ?? 'point' }) // JSON's own numbers use a point
  }

  take(text: string, flights: Flight[]): void {
    for (let from = 0; from < text.length;) {
      const to = text.indexOf('}', from) + 1 || text.length
      this.#since += to - from
      for (const value of this.#elements.take(text.slice(from, to), this.#row)) {
        this.#since = 0
        const flight = this.#rows.flight(cellsOf(value, ++this.#row), this.#row)
        if (flight !== undefined) flights.push(flight)
      }
      if (this.#since > MAX_ROW_CHARS)
        throw new RowError(this.#row + 1, undefined, `longer than ${MAX_ROW_CHARS} characters`)
      from = to
    }
  }

  end(): void {
    this.#elements.end(this.#row)
    this.#rows.end()
  }
}

/** Parses the elements of a JSON array from its text, piece by piece. */
class Elements {
  // accepts comments and trailing commas, which hand-edited files often have
  readonly #tokens = jsoncParser({
    packValues: true,
    streamValues: false,
    streamWhitespace: false,
    streamComments: false,
    packComments: false,
  })
  readonly #element = streamArray()
  /** Whether the last piece ended with the closing brace of an element. */
  #isBehindElement = false

  /** Returns the elements that the piece completes. `row` is the number of elements before it. */
  take(piece: string, row: number): unknown[] {
    // Fast path: a comma and one whole element can bypass the tokenizer, which would be in the same state afterwards.
    const plain = this.#isBehindElement ? plainElement(piece) : undefined
    if (plain !== undefined) return [plain]
    const completed = this.#tokenize(piece, row)
    this.#isBehindElement = completed.length > 0 && piece.endsWith('}')
    return completed
  }

  #tokenize(piece: string, row: number): unknown[] {
    const completed: unknown[] = []
    try {
      const tokens = this.#tokens(piece)
      if (typeof tokens === 'symbol') return completed // no token is complete yet
      for (const token of tokens.values) {
        const element = this.#element(token as Token) // with comments turned off, all tokens are plain JSON tokens
        if (typeof element === 'object' && 'value' in element) completed.push(element.value)
      }
    } catch (error) {
      throw new RowError(row + 1, undefined, `not a JSON array of flights: ${reason(error)}`)
    }
    return completed
  }

  end(row: number): void {
    try {
      this.#tokens(END)
    } catch {
      throw new RowError(row + 1, undefined, 'the file ends before the array does')
    }
  }
}

const COMMA_AND_OBJECT = /^[ \t\r\n]*,[ \t\r\n]*\{[^{]*\}$/

/**
 * Parses a piece that is a comma and one flat object with `JSON.parse`, which is faster than the tokenizer. Otherwise
 * returns undefined.
 */
function plainElement(piece: string): unknown {
  if (!COMMA_AND_OBJECT.test(piece)) return undefined
  try {
    return JSON.parse(piece.slice(piece.indexOf('{')))
  } catch {
    return undefined // the tokenizer takes over: it accepts comments, and locates errors
  }
}

function cellsOf(value: unknown, row: number): Cells {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new RowError(row, undefined, `${formatValue(value)} is not an object with ${columns.join(', ')}`)
  }
  if (columns.every(column => Object.hasOwn(value, column))) return value
  return Object.fromEntries(Object.entries(value).map(([key, cell]) => [nameIn(key), cell as unknown]))
}

/**
 * Shortens the parser's messages, such as `Parser cannot parse input: expected ','` or `Top-level object should be …`.
 */
function reason(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return message.startsWith('Top-level')
    ? 'an object stands alone'
    : message.replace(/^Parser (cannot parse input: |has )?/, '')
}
