// Controls that choose what a view lists: tabs, a search, a switch, and pages.
//
// Invariant: each keeps its value in the address. A change of a filter goes back to the first page.
import type { ComponentChildren, VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { hrefOf, type Route, routeOf } from '../location.ts'

const TYPING_PAUSE_MS = 250

export const hrefWith = ({ path, query }: Route, changes: Route['query']): string =>
  hrefOf(path, { ...query, after: undefined, ...changes })

interface TabsProps {
  readonly label: string
  readonly route: Route
  /** The name of the value in the address. */
  readonly name: string
  /** The first tab's value is usually undefined. */
  readonly tabs: readonly (readonly [value: string | undefined, title: ComponentChildren])[]
}

export function Tabs({ label, route, name, tabs }: TabsProps): VNode {
  const current = route.query[name] ?? tabs[0]?.[0]
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map(([value, title]) => (
        <a
          key={value ?? ''}
          href={hrefWith(route, { [name]: value })}
          aria-current={value === current ? 'true' : undefined}
        >
          {title}
        </a>
      ))}
    </nav>
  )
}

export function Search({ label, route }: { label: string; route: Route }): VNode {
  const inAddress = route.query['search'] ?? ''
  const [typed, setTyped] = useState<string>()
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined)
  useEffect(() => () => clearTimeout(timer.current), [])
  useEffect(() => setTyped(text => (text === inAddress ? undefined : text)), [inAddress, typed])
  const type = (text: string): void => {
    setTyped(text)
    clearTimeout(timer.current)
    const search = (): void => location.replace(hrefWith(routeOf(location.hash), { search: text || undefined }))
    timer.current = setTimeout(search, TYPING_PAUSE_MS)
  }
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={typed ?? inAddress}
      onInput={event => type(event.currentTarget.value)}
    />
  )
}

export const showsInternal = (route: Route): boolean => route.query['internal'] !== undefined

export function InternalSwitch({ route }: { route: Route }): VNode {
  const toggle = (): void => location.replace(hrefWith(route, { internal: showsInternal(route) ? undefined : 'yes' }))
  return (
    <label class="switch">
      <input type="checkbox" checked={showsInternal(route)} onChange={toggle} />
      Show Troupe’s own
    </label>
  )
}

export function Pages({ route, next }: { route: Route; next: string | null }): VNode | null {
  const isFirst = route.query['after'] === undefined
  if (isFirst && next === null) return null
  return (
    <nav class="pages" aria-label="Pages">
      {!isFirst && <a href={hrefWith(route, {})}>First page</a>}
      {next !== null && <a href={hrefWith(route, { after: next })}>Next page</a>}
    </nav>
  )
}
