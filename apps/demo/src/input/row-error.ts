// What is wrong with a row of a flight file, in one line.
//
// Invariants:
// - A message is printable and short, whatever the file holds.
// - Rows count from 1 below the header. The file is named by whoever has opened it.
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

/** A value that is not what its column holds. */
export function wrong(row: number, column: string, value: unknown, expected: string): RowError {
  if (value === undefined) return new RowError(row, column, 'missing')
  return new RowError(row, column, `${shown(value)} is not ${expected}`)
}

/** A value from the file as a short printable piece of one line. */
export function shown(value: unknown): string {
  const text = inspect(value, {
    breakLength: Infinity,
    compact: true,
    depth: 0,
    maxArrayLength: 3,
    maxStringLength: 32,
  })
  return text.length > 60 ? `${text.slice(0, 59)}…` : text
}
