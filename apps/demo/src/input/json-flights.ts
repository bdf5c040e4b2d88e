// Flights from the text of a JSON array of objects, one at a time.
//
// Invariants:
// - The text is handed to the parser in pieces that end at a closing brace, so that a piece completes at most one
//   object: the parser forgets the good rows of a piece that turns bad further on, and with them which row is at fault.
// - What is kept between two rows is bounded: a row (or whatever stands where one should) has a longest length.
import { jsoncParser } from 'stream-json/jsonc/parser.js'
import type { Token } from 'stream-json/parser.js'
import { streamArray } from 'stream-json/streamers/stream-array.js'
import { type Cells, columns, type Flight, FlightRows, type Spelling } from './flights.ts'
import { nameIn } from './layout.ts'
import { RowError, shown } from './row-error.ts'

/** Characters; a real row has about a hundred. */
const LONGEST_ROW = 128_000

/** What the parser takes for the end of its input: a registered symbol, so that nothing need be imported for it. */
const END = Symbol.for('object-stream.none') as unknown as string

/** The flights that each piece of the text completes. */
export async function* jsonFlights(
  text: AsyncIterable<string>,
  spelling: Spelling = {},
): AsyncGenerator<readonly Flight[], void, undefined> {
  const objects = new Objects(spelling)
  for await (const piece of text) {
    const flights: Flight[] = []
    try {
      objects.take(piece, flights)
    } catch (error) {
      yield flights // those above the fault
      throw error
    }
    yield flights
  }
  objects.end()
}

/** The rows of the array, each an object. */
class Objects {
  readonly #elements = new Elements()
  readonly #rows: FlightRows
  #row = 0
  /** Characters since the last row. */
  #since = 0

  constructor(spelling: Spelling) {
    this.#rows = new FlightRows({ ...spelling, decimal: spelling.decimal ?? 'point' }) // as JSON's own numbers have it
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
      if (this.#since > LONGEST_ROW)
        throw new RowError(this.#row + 1, undefined, `longer than ${LONGEST_ROW} characters`)
      from = to
    }
  }

  end(): void {
    this.#elements.end(this.#row)
    this.#rows.end()
  }
}

/** The elements of the array, from its text piece by piece. */
class Elements {
  // comments and commas behind the last element are let pass, as what people edit by hand has them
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

  /** Those that the piece completes. `row` is how many there were before it. */
  take(piece: string, row: number): unknown[] {
    // The tokenizer need not see a comma and a whole element: it would be in the same state afterwards.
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
      if (typeof tokens === 'symbol') return completed // none yet
      for (const token of tokens.values) {
        const element = this.#element(token as Token) // without comments there are no others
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

/** The object, if the piece is a comma and one flat object in plain JSON. `JSON.parse` is several times as fast. */
function plainElement(piece: string): unknown {
  if (!COMMA_AND_OBJECT.test(piece)) return undefined
  try {
    return JSON.parse(piece.slice(piece.indexOf('{')))
  } catch {
    return undefined // the tokenizer accepts comments, and says where an error is
  }
}

function cellsOf(value: unknown, row: number): Cells {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new RowError(row, undefined, `${shown(value)} is not an object with ${columns.join(', ')}`)
  }
  if (columns.every(column => Object.hasOwn(value, column))) return value
  return Object.fromEntries(Object.entries(value).map(([key, cell]) => [nameIn(key), cell as unknown]))
}

/** The parser says `Parser cannot parse input: expected ','`, and of an object alone `Top-level object should be …`. */
function reason(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return message.startsWith('Top-level')
    ? 'an object stands alone'
    : message.replace(/^Parser (cannot parse input: |has )?/, '')
}
