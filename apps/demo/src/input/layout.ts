// Detects the layout of a CSV file: its separator, its header row, and the position of each column.
//
// Invariants:
// - Only the column names decide. The header is the first line that names all columns with any separator, and lines
//   above it are titles.
// - Names are case-insensitive. A column that is named twice is refused, as either could be meant.
import { normalizeText } from './cells.ts'
import { type Column, columns } from './flights.ts'
import { missingColumn, RowError } from './row-error.ts'

const separators = [',', ';', '\t', '|'] as const
export type Separator = (typeof separators)[number]

/**
 * Returns the separator with which some line names all columns. If no line does, throws for the first missing column.
 */
export function separatorOf(text: string): Separator {
  let bestMatch: readonly Column[] = []
  for (const line of text.split(/[\r\n]+/)) {
    for (const separator of separators) {
      const named = namedIn(line.replaceAll('"', '').split(separator))
      if (named.length === columns.length) return separator
      if (named.length > bestMatch.length) bestMatch = named
    }
  }
  const missing = columns.find(column => !bestMatch.includes(column))!
  throw missingColumn(missing, text.split(/[,;\t|\r\n]/))
}

export type Positions = { readonly [column in Column]: number }

/** Returns the index of each column if this row is a header that names them all, and otherwise undefined. */
export function positionsIn(row: readonly string[]): Positions | undefined {
  const names = row.map(nameIn)
  if (namedIn(row).length < columns.length) return undefined
  const twice = columns.find(column => names.indexOf(column) !== names.lastIndexOf(column))
  if (twice !== undefined) throw new RowError('header', twice, 'named twice')
  return Object.fromEntries(columns.map(column => [column, names.indexOf(column)])) as Record<Column, number>
}

/**
 * Normalizes a column name from a header cell or a JSON key. Only the column's expected unit may follow the name: km
 * are not miles.
 */
export const nameIn = (cell: string): string =>
  normalizeText(cell)
    .toLowerCase()
    .replace(/^(?:(delay) ?[([]min(?:utes)?|(distance) ?[([]mi(?:les)?)[)\]]$/, '$1$2')

function namedIn(cells: readonly string[]): readonly Column[] {
  const names = new Set(cells.map(nameIn))
  return columns.filter(column => names.has(column))
}
