// What every view knows of the cluster: what is allowed, the nodes, the problems, and the last minutes for charts.
//
// Invariant: the cluster keeps no history, so that it pays nothing while nobody watches. Charts start with the page.
import { createContext } from 'preact'
import { useContext, useRef } from 'preact/hooks'
import type { About, NodeRow, NodesView, ProblemsView } from './inspector.ts'
import { type Answer, useView } from './use-view.tsx'

export interface Cluster {
  readonly about: About
  readonly nodes: Answer<NodesView>
  readonly problems: Answer<ProblemsView>
  /** The views of the nodes, the oldest first. */
  readonly history: readonly NodesView[]
}

const HISTORY_MS = 5 * 60_000

export const ClusterContext = createContext<Cluster | undefined>(undefined)
export const useCluster = (): Cluster => useContext(ClusterContext)!

export function usePolledCluster(about: About): Cluster {
  const nodes = useView('nodes')
  const history = useRef<readonly NodesView[]>([])
  const latest = nodes.result
  if (latest !== undefined && latest.at !== history.current.at(-1)?.at) {
    history.current = [...history.current.filter(({ at }) => at > latest.at - HISTORY_MS && at < latest.at), latest]
  }
  return { about, nodes, problems: useView('problems'), history: history.current }
}

export const isMember = ({ state }: NodeRow): boolean => state !== 'left' && state !== 'down'

/** The names of the nodes that can take actors. */
export const nodesThatAreUp = ({ nodes }: Cluster): string[] =>
  (nodes.result?.nodes ?? []).filter(({ state }) => state === 'up').map(({ node }) => node)

export const sum = <T>(items: readonly T[], valueOf: (item: T) => number): number =>
  items.reduce((total, item) => total + valueOf(item), 0)

/** The figures of a node's threads together. They are undefined for a node that has not answered. */
export function totalsOf({ threads }: NodeRow): Partial<Record<'actors' | 'turnsPerSecond' | 'busy' | 'heap', number>> {
  if (threads.length === 0) return {}
  return {
    actors: sum(threads, thread => thread.actors),
    turnsPerSecond: sum(threads, thread => thread.turnsPerSecond),
    busy: sum(threads, thread => thread.busy) / threads.length,
    heap: Math.max(...threads.map(thread => thread.heap)),
  }
}
