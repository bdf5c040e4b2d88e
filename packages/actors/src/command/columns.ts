// The columns of a table, and how they share the width of a terminal. Pure.
//
// Invariants:
// - A figure is shown whole or not at all.
// - The first column of text names the row, so other columns give way before it is cut to less than half the terminal.
import type { Cell } from './cell.ts'

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => Cell
  /** A figure is aligned on the right. A note, such as an error, goes below its row if the table is too wide. */
  readonly kind: 'text' | 'figure' | 'note'
  readonly isOptional?: boolean
}
const columnOf =
  (kind: Column<never>['kind']) =>
  <Row>(title: string, cell: (row: Row) => Cell): Column<Row> => ({ title, cell, kind })
type MakeColumn = ReturnType<typeof columnOf>

export const textColumn: MakeColumn = columnOf('text')
export const figureColumn: MakeColumn = columnOf('figure')
export const noteColumn: MakeColumn = columnOf('note')
/** Marks a column that a narrow terminal leaves out before the others. */
export const optional = <Row>(column: Column<Row>): Column<Row> => ({ ...column, isOptional: true })

export const GAP = '  '
/** A column of text is left out instead of being cut below this width. */
const MIN_CUT_WIDTH = 12
/** In a pipe, a longer cell shifts its own row, instead of widening all others. */
const MAX_PADDED_WIDTH = 60

/** Takes the width that each column needs. Returns those that stand side by side in `room`, with the width they get. */
export function fit<C extends Column<never>>(needed: ReadonlyMap<C, number>, room: number): Map<C, number> {
  let shown = [...needed.keys()]
  const name = shown.find(({ kind }) => kind === 'text')
  const widthOf = (column: C, cap: number): number => {
    const limit = column === name && room !== Infinity ? Math.max(cap, room >> 1) : cap
    return Math.min(needed.get(column)!, column.kind === 'figure' ? Infinity : limit)
  }
  const fits = (cap: number): boolean =>
    shown.reduce((sum, column) => sum + widthOf(column, cap) + GAP.length, -GAP.length) <= room

  if (!fits(Infinity)) shown = shown.filter(({ kind }) => kind !== 'note')
  while (shown.length > 1 && !fits(MIN_CUT_WIDTH)) {
    const least = shown.find(({ isOptional }) => isOptional) ?? shown.findLast(column => column !== name)
    shown = shown.filter(column => column !== least)
  }
  let cap = room === Infinity ? MAX_PADDED_WIDTH : room
  while (cap > 1 && !fits(cap)) cap--
  return new Map(shown.map(column => [column, widthOf(column, cap)]))
}
