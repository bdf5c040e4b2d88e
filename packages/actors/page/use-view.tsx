// Gives components the views of the cluster, and keeps them fresh.
//
// Invariant: the last answer stays on the page until there is a newer one. An error is shown in its place only if the
// server has refused this view.
import { type ComponentChildren, createContext, type VNode } from 'preact'
import { useContext, useEffect, useState } from 'preact/hooks'
import type { QueryArguments, View, ViewName, ViewQuery, ViewResult } from './inspector.ts'
import { AnsweredQuery } from './parts/held-rows.ts'
import { Lacking } from './parts/none.tsx'
import { Status } from './parts/status.tsx'
import { Text } from './parts/text.tsx'
import type { Poller } from './poller.ts'

export const PollerContext = createContext<Poller | undefined>(undefined)
export const usePoller = (): Poller => useContext(PollerContext)!

const REFRESH_MS = 2_000
/** The charts need more points, and queries of the store cost more. */
const REFRESH_MS_OF: Partial<Record<ViewName, number>> = { nodes: 1_000, about: 5_000, stored: 5_000, keys: 5_000 }

export interface Answer<Result> {
  readonly result?: Result
  readonly error?: Error
  /** The query that was answered. After a change of the query, the old answer stays until the new one comes. */
  readonly query?: string
}

/** A query whose optional fields may be undefined: JSON leaves those out. */
type Query<T> = { readonly [K in keyof T]: T[K] | (undefined extends T[K] ? undefined : never) }

export function useView<N extends ViewName>(name: N, fields?: Query<ViewQuery<N>>): Answer<ViewResult<N>> {
  const poller = usePoller()
  const query = JSON.stringify(fields ?? {})
  const [answer, setAnswer] = useState<Answer<ViewResult<N>>>({})
  useEffect(() => {
    const closed = new AbortController()
    const poll = {
      take: () => poller.inspector.view(name, ...([JSON.parse(query)] as QueryArguments<N>)),
      everyMs: REFRESH_MS_OF[name] ?? REFRESH_MS,
      provesConnection: name === 'about',
      onResult: (result: ViewResult<N>) => setAnswer({ result, query }),
      onError: (error: Error) => setAnswer({ error, query }),
      // the answer to another query must not pass for this one's
      onLost: () => setAnswer(last => (last.query === query ? last : {})),
    }
    void poller.run(poll, closed.signal)
    return () => closed.abort()
  }, [poller, name, query])
  return answer
}

/** Draws the component again when the state of the connection may have changed. */
export function useConnection(): Poller {
  const poller = usePoller()
  const [, redraw] = useState({})
  useEffect(() => {
    const closed = new AbortController()
    poller.onChange(() => redraw({}), closed.signal)
    redraw({})
    return () => closed.abort()
  }, [poller])
  return poller
}

/** Shows an answer, or says why there is none. */
export function Loaded<Result extends Pick<View, 'unanswered'>>(props: {
  of: Answer<Result>
  children: (result: Result) => ComponentChildren
}): VNode {
  const { result, error, query } = props.of
  if (result !== undefined)
    return (
      <AnsweredQuery.Provider value={query}>
        <Lacking.Provider value={result.unanswered}>{props.children(result)}</Lacking.Provider>
      </AnsweredQuery.Provider>
    )
  if (error === undefined) return <Waiting />
  return (
    <p class="empty" role="alert">
      <Status tone="warning">
        This view is not available: <Text of={error.message} maxLength={1_000} />
      </Status>
    </p>
  )
}

function Waiting(): VNode {
  const isLost = useConnection().connection === 'lost'
  return (
    <p class="empty" aria-busy={!isLost}>
      {isLost ? 'This view comes when the connection is back.' : 'Asking the cluster…'}
    </p>
  )
}
