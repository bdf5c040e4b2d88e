// The table of every view: sortable, steady under the pointer, and a list of cards where it has little room.
//
// Invariants: figures never change the width of a column or the height of a row. A table without rows says why.
import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import { count, plural } from '../format.ts'
import type { Column } from './columns.tsx'
import { useHeldRows } from './held-rows.ts'
import { None } from './none.tsx'

/** A table with more columns becomes cards on a phone. */
const MAX_NARROW_COLUMNS = 4

interface TableProps<Row> {
  readonly label: string
  readonly rows: readonly Row[]
  readonly keyOf: (row: Row) => string
  readonly columns: readonly Column<Row>[]
  readonly empty: ComponentChildren
  /** The rows to draw before the user asks for more. */
  readonly pageSize?: number
  /** Its cells need no titles, so on a card they share one line. */
  readonly isTerse?: boolean
}

interface Order {
  readonly title: string
  readonly isDescending: boolean
}

export function Table<Row>(props: TableProps<Row>): VNode {
  const { label, rows, keyOf, columns, empty, pageSize = 100, isTerse = false } = props
  const [order, setOrder] = useState<Order>()
  const [limit, setLimit] = useState(pageSize)
  const held = useHeldRows(sorted(rows, columns, order).slice(0, limit), keyOf, JSON.stringify([order, limit]))
  const needsRoom =
    columns.length > MAX_NARROW_COLUMNS || columns.some(({ kind }) => kind === 'wide' || kind === 'actions')
  return (
    <div class={needsRoom ? 'table many-columns' : 'table few-columns'}>
      <Waiting count={held.waiting} />
      {held.rows.length === 0 ? (
        <None>{empty}</None>
      ) : (
        <table aria-label={label} class={isTerse ? 'terse' : undefined}>
          <thead>
            <tr>
              {columns.map(column => (
                <Heading key={column.title} column={column} order={order} onSort={setOrder} />
              ))}
            </tr>
          </thead>
          <tbody data-rows>
            {held.rows.map(({ key, row, isGone }) => (
              <tr
                key={key}
                class={isGone ? 'gone' : undefined}
                title={isGone ? 'This row has left the list' : undefined}
              >
                {columns.map(({ title, kind, cell }) => (
                  <td key={title} class={kind} data-title={title}>
                    {cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {rows.length > limit && held.rows.length >= limit && (
        <button type="button" class="more" onClick={() => setLimit(limit + 100)}>
          Show more ({count(limit)} of {count(rows.length)})
        </button>
      )}
    </div>
  )
}

/** Says that rows wait for their place. It lies over the panel's title, and so moves nothing. */
export const Waiting = (props: { count: number }): VNode | null =>
  props.count === 0 ? null : <p class="waiting">{plural(props.count, 'new row')} held back while you point</p>

function Heading<Row>(props: { column: Column<Row>; order: Order | undefined; onSort: (order: Order) => void }): VNode {
  const { title, kind, width, sortBy } = props.column
  const isDescending = props.order?.title === title ? props.order.isDescending : undefined
  const direction = isDescending === undefined ? undefined : isDescending ? 'descending' : 'ascending'
  const sort = (): void =>
    props.onSort({ title, isDescending: isDescending === undefined ? kind === 'figure' : !isDescending })
  return (
    <th scope="col" class={kind} style={width === undefined ? {} : { width: `${width}px` }} aria-sort={direction}>
      {sortBy === undefined ? (
        <span class={kind === 'actions' ? 'unseen' : undefined}>{title}</span>
      ) : (
        <button type="button" onClick={sort}>
          {title}
        </button>
      )}
    </th>
  )
}

const collator = new Intl.Collator('en', { numeric: true })

function sorted<Row>(rows: readonly Row[], columns: readonly Column<Row>[], order: Order | undefined): readonly Row[] {
  const sortBy = columns.find(({ title }) => title === order?.title)?.sortBy
  if (sortBy === undefined) return rows
  const sign = order!.isDescending ? -1 : 1
  return rows.toSorted((one, other) => {
    const [a, b] = [sortBy(one) ?? -1, sortBy(other) ?? -1]
    return sign * (typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b)))
  })
}
