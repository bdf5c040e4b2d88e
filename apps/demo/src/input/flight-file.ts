// Opens a file of flights, detects JSON or CSV by its first character, and reads it as a stream.
//
// Invariants:
// - The whole file is never in memory. A pipe works too, for a single pass.
// - Any problem with the file becomes a refusal with the code BAD_FILE, which keeps its meaning on another thread. Its
//   one-line message names the file, and the row and column if known.
// - Any other error is the caller's own abort, or a bug.
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { Refusal } from '@troupe/actors'
import { csvFlights } from './csv-flights.ts'
import { prepend, NotText, textOf } from './file-text.ts'
import type { Flight, FormatHints } from './flights.ts'
import { jsonFlights } from './json-flights.ts'
import { RowError } from './row-error.ts'
import { withoutFence } from './code-fence.ts'

/** The refusal code for a missing, unreadable or malformed input file. */
export const BAD_FILE = 'bad-file'

export class FlightFile {
  readonly path: string
  readonly #spelling: FormatHints
  #size = 0
  #read = 0

  constructor(path: string, spelling: FormatHints = {}) {
    this.path = path
    this.#spelling = spelling
  }

  /** The fraction of the file that has been read, 0 to 1; undefined if its size is unknown, as for a pipe. */
  get fraction(): number | undefined {
    return this.#size > 0 ? Math.min(1, this.#read / this.#size) : undefined
  }

  /** Yields every flight of the file once. Throws the signal's reason if the signal is aborted. */
  async *flights(signal?: AbortSignal): AsyncGenerator<Flight, void, undefined> {
    let row = 0
    try {
      const text = withoutFence(textOf(this.#bytes(signal)))
      const opening = await text.next()
      if (opening.done) throw this.#error('is empty')
      const parse = /^[[{/]/.test(opening.value) ? jsonFlights : csvFlights // a JSON file may begin with a comment
      for await (const flights of parse(prepend(opening.value, text), this.#spelling)) {
        for (const flight of flights) {
          row++
          yield flight
        }
      }
    } catch (error) {
      signal?.throwIfAborted()
      throw this.#explained(error)
    }
    if (row === 0) throw this.#error('holds no flights')
  }

  async *#bytes(signal: AbortSignal | undefined): AsyncGenerator<Buffer, void, undefined> {
    const found = await stat(this.path)
    if (found.isDirectory()) throw this.#error('is a directory, not a file')
    this.#size = found.isFile() ? found.size : 0
    this.#read = 0
    for await (const bytes of createReadStream(this.path, { signal }) as AsyncIterable<Buffer>) {
      this.#read += bytes.length
      yield bytes
    }
  }

  #explained(error: unknown): unknown {
    if (error instanceof RowError) {
      const row = error.row === 'header' ? 'header' : `row ${error.row}`
      return this.#error(`${row}${error.column === undefined ? '' : `, column ${error.column}`}: ${error.message}`)
    }
    if (error instanceof NotText) return this.#error(error.message)
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    const fault = faults[code]
    if (fault !== undefined) return this.#error(fault)
    // Other system errors keep their message, such as "EIO: i/o error, read".
    return code !== '' && error instanceof Error && 'syscall' in error ? this.#error(error.message) : error
  }

  #error(message: string): Refusal {
    return new Refusal(BAD_FILE, undefined, { message: `${this.path}: ${message}` })
  }
}

const faults: { readonly [code: string]: string } = {
  ENOENT: 'no such file',
  ENOTDIR: 'no such file',
  EACCES: 'may not be read (permission denied)',
  EPERM: 'may not be read (permission denied)',
  EISDIR: 'is a directory, not a file',
}
