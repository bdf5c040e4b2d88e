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
  return new RowError(row, column, `${formatValue(value)} is not ${expected}`)
}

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
