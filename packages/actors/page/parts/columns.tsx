// The usual columns of tables: text, figures, and figures with a bar.
//
// Invariant: a column of figures has a fixed width, so a table stays still while its figures change.
import type { ComponentChildren, VNode } from 'preact'
import { Link } from '../links.tsx'
import { Meter } from './status.tsx'
import { Text } from './text.tsx'

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  /** In pixels. Columns without a width share the rest. */
  readonly width?: number
  /** On a card, a `'wide'` cell has a line of its own. */
  readonly kind?: 'figure' | 'actions' | 'wide'
  /** Makes the column sortable. Figures start with the largest. */
  readonly sortBy?: (row: Row) => number | string | null | undefined
}

/** A sortable column of figures. */
export function figure<Row>(
  title: string,
  valueOf: (row: Row) => number | null | undefined,
  format: (value: number | null | undefined) => string,
  width = 96,
): Column<Row> {
  const cell = (row: Row): VNode => <span class={valueOf(row) ? undefined : 'faint'}>{format(valueOf(row))}</span>
  return { title, width, kind: 'figure', sortBy: valueOf, cell }
}

/** A sortable column of users' text. With `hrefOf`, each cell is a link. */
export function text<Row>(
  title: string,
  valueOf: (row: Row) => string | null,
  { hrefOf, width }: { hrefOf?: (row: Row) => string; width?: number } = {},
): Column<Row> {
  const cell = (row: Row): VNode => {
    const value = valueOf(row)
    if (value === null) return <span class="faint">–</span>
    return hrefOf === undefined ? <Text of={value} /> : <Link href={hrefOf(row)} text={value} />
  }
  return { title, sortBy: valueOf, cell, ...(width !== undefined && { width }) }
}

/** A sortable column of figures, each with a bar for its share of `full`. */
export function meter<Row>(
  title: string,
  valueOf: (row: Row) => number | undefined,
  format: (value: number | undefined) => string,
  { full = () => 1, warns = false, width = 132 }: { full?: (row: Row) => number; warns?: boolean; width?: number } = {},
): Column<Row> {
  const cell = (row: Row): VNode => (
    <Meter share={(valueOf(row) ?? 0) / full(row)} warns={warns}>
      {format(valueOf(row))}
    </Meter>
  )
  return { title, width, kind: 'figure', sortBy: valueOf, cell }
}
