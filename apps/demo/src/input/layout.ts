// Where the table is in a file: what separates its columns, which row is its header, and where each column stands.
//
// Invariants:
// - Pure: the names of the columns decide, and nothing else. A line that names them all is the header, by whatever
//   separator it does; what stands above it is a title.
// - Names count in any letter case. A column that is named twice is refused, as either could be meant.
import { plain } from './cells.ts'
import { type Column, columns } from './flights.ts'
import { RowError } from './row-error.ts'

const separators = [',', ';', '\t', '|'] as const
export type Separator = (typeof separators)[number]

/** The separator by which a line of this text names all columns. Throws the first one missing where no line does. */
export function separatorOf(text: string): Separator {
  let most: readonly Column[] = []
  for (const line of text.split(/[\r\n]+/)) {
    for (const separator of separators) {
      const named = namedIn(line.replaceAll('"', '').split(separator))
      if (named.length === columns.length) return separator
      if (named.length > most.length) most = named
    }
  }
  throw new RowError(
    'header',
    columns.find(column => !most.includes(column)),
    'missing',
  )
}

export type Positions = { readonly [column in Column]: number }

/** Where each column stands below this row; undefined if it does not name them all. */
export function positionsIn(row: readonly string[]): Positions | undefined {
  const names = row.map(nameIn)
  if (namedIn(row).length < columns.length) return undefined
  const twice = columns.find(column => names.indexOf(column) !== names.lastIndexOf(column))
  if (twice !== undefined) throw new RowError('header', twice, 'named twice')
  return Object.fromEntries(columns.map(column => [column, names.indexOf(column)])) as Record<Column, number>
}

/**
 * The name in a cell of a header, or in a key of JSON. Its own units may stand behind it, and no others: km are not
 * miles.
 */
export const nameIn = (cell: string): string =>
  plain(cell)
    .toLowerCase()
    .replace(/^(?:(delay) ?[([]min(?:utes)?|(distance) ?[([]mi(?:les)?)[)\]]$/, '$1$2')

function namedIn(cells: readonly string[]): readonly Column[] {
  const names = new Set(cells.map(nameIn))
  return columns.filter(column => names.has(column))
}
