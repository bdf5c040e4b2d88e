// Searches a list of keys or runs by their indexed fields.
//
// Invariant: a search starts with Enter, as half of a condition is an error. Its form stays when the search is refused.
import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { KeyRow, SearchedView } from '../inspector.ts'
import type { Route } from '../location.ts'
import { type Column, text } from './columns.tsx'
import { hrefWith } from './filters.tsx'
import { Status } from './status.tsx'
import { Text } from './text.tsx'

const MAX_FIELD_COLUMNS = 4

export function FieldSearch({ route, view }: { route: Route; view: SearchedView | undefined }): VNode | null {
  const { where } = route.query
  const fields = useRef<readonly string[]>([])
  fields.current = view?.searchable ?? fields.current
  if (fields.current.length === 0 && where === undefined) return null
  const search = (event: Event): void => {
    event.preventDefault()
    const typed = new FormData(event.currentTarget as HTMLFormElement).get('where') as string
    location.assign(hrefWith(route, { where: typed.trim() || undefined }))
  }
  return (
    <form class="field-search" role="search" onSubmit={search}>
      <input
        key={where}
        type="search"
        name="where"
        aria-label="Search by fields"
        placeholder={'field=value  number>=100  time>-2h  text^="starts with"'}
        defaultValue={where ?? ''}
      />
      <button class="button">Search</button>
      {fields.current.length > 0 && (
        <p class="faint">Fields: {fields.current.join(', ')}. Values are case-sensitive.</p>
      )}
      {view?.incomplete != null && (
        <p role="status">
          <Status tone="warning">
            Some may be missing: <Text of={view.incomplete} />
          </Status>
        </p>
      )}
    </form>
  )
}

/** A column for each of the first fields that the rows have, starting with those that were searched for. */
export function fieldColumns<Row extends KeyRow>(rows: readonly Row[], { query }: Route): Column<Row>[] {
  const isSearched = (name: string): number => Number(query['where']?.includes(name) === true)
  return [...new Set(rows.flatMap(row => Object.keys(row.fields ?? {})))]
    .toSorted((a, b) => isSearched(b) - isSearched(a))
    .slice(0, MAX_FIELD_COLUMNS)
    .map(name => ({ title: name, cell: text<Row>(name, row => row.fields?.[name] ?? null).cell }))
}
