// The error for an invalid row of a flight file.
//
// Invariants:
// - A message is one short printable line, whatever the file holds.
// - Rows count from 1 below the header. The code that opened the file adds the file's name.
import { inspect } from 'node:util'

export class RowError extends Error {
  readonly row: number | 'header'
  readonly column: string | undefined
  constructor(row: number | 'header', column: string | undefined, message: string) {
    super(message)
    this.row = row
    this.column = column
  }
}

/** Returns the error for a value that is missing or invalid in its column. */
export function invalidCell(row: number, column: string, value: unknown, expected: string): RowError {
  if (value === undefined) return new RowError(row, column, 'missing')
  return new RowError(row, column, `${formatValue(value)} is not ${isUndecoded(value) ? UTF_8 : expected}`)
}

/** Returns the error for a column that no header names. `cells` are those of the lines that were searched. */
export function missingColumn(column: string, cells: readonly string[]): RowError {
  const undecoded = cells.find(cell => isUndecoded(cell) && cell.toLowerCase().includes(column))
  const message = undecoded === undefined ? 'missing' : `${formatValue(undecoded)} is not ${UTF_8}`
  return new RowError('header', column, message)
}

const UTF_8 = 'UTF-8 text; save the file as UTF-8'
/** True for text with bytes that were not UTF-8, such as the no-break space of Windows-1252. */
const isUndecoded = (value: unknown): boolean => typeof value === 'string' && value.includes('\ufffd')

/** Formats a value from the file as a short printable string on one line. */
export function formatValue(value: unknown): string {
  const text = inspect(value, {
    breakLength: Infinity,
    compact: true,
    depth: 0,
    maxArrayLength: 3,
    maxStringLength: 32,
  })
  return text.length > 60 ? `${text.slice(0, 59)}…` : text
}
