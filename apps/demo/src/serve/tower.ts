// The tower polls all airports for their location and figures, so that a page asks one actor instead of hundreds.
//
// Invariants:
// - An airport that does not answer in time, because it is moving or its node has left, keeps its last known status.
// - Nodes join and leave one at a time. The tower sends these requests over a channel to the main program, which
//   manages the processes.
import { behavior, event, type Keyed, refusal, type Sender } from '@troupe/actors'
import type { airport, AirportStatus } from '../airport.ts'

/** The last known status of an airport, as the HTTP API returns it. */
export interface ObservedAirport extends AirportStatus {
  readonly code: string
  readonly city: string
}
/**
 * The cluster as the HTTP API returns it: the node names, the maximum number of nodes, and whether a node is joining or
 * leaving.
 */
export interface Cluster {
  readonly nodes: readonly string[]
  readonly most: number
  readonly changing: boolean
}
/** A page's request to add or remove a node. */
export type Order = 'grow' | 'shrink'

/** Emitted when an airport is found on another node or thread than before. */
export const moved = event<{ code: string; from: string; to: string }>('moved')

/** Refuses to add or remove a node now. The refusal's data is the reason. */
export const NotNow = refusal<string>('not-now', why => why)

/** The limit on nodes, each of which is a process. */
const MAX_NODES = 4
/** The pause between two polls of all airports. */
const POLL_INTERVAL_MS = 1_000
/** How long an airport may take to answer a poll. */
const POLL_TIMEOUT_MS = 2_000

interface Tower {
  readonly group: Keyed<typeof airport>
  readonly orders: Sender<Order>
  /** The city of each airport, by code. */
  readonly cities: Map<string, string>
  airports: ObservedAirport[]
  cluster: Cluster
}

export const tower = behavior(import.meta, {
  name: 'tower',
  state: ({ group, orders, nodes }: Pick<Tower, 'group' | 'orders'> & Pick<Cluster, 'nodes'>): Tower => ({
    group,
    orders,
    cities: new Map(),
    airports: [],
    cluster: { nodes, most: MAX_NODES, changing: false },
  }),
  started(ctx) {
    ctx.after(POLL_INTERVAL_MS, 'look')
  },
  handlers: {
    /** Registers new airports by their codes and cities. */
    meet(ctx, airports: readonly (readonly [code: string, city: string])[]) {
      for (const [code, city] of airports) ctx.state.cities.set(code, city)
    },
    look(ctx) {
      const { group, cities } = ctx.state
      const codes = [...cities.keys()].toSorted()
      const look = (code: string): Promise<AirportStatus | undefined> =>
        group
          .at(code)
          .with({ deadline: POLL_TIMEOUT_MS })
          .ask.seen()
          .catch(() => undefined)
      ctx.pipe(Promise.all(codes.map(look)), 'saw', codes)
    },
    saw(ctx, codes: readonly string[], statuses: readonly (AirportStatus | undefined)[]) {
      const { airports, cities } = ctx.state
      const before = new Map(airports.map(seen => [seen.code, seen]))
      ctx.state.airports = codes.flatMap((code, at) => {
        const [status, last] = [statuses[at], before.get(code)]
        if (status === undefined) return last ?? []
        if (last !== undefined && placeOf(last) !== placeOf(status))
          moved.emit(ctx, { code, from: placeOf(last), to: placeOf(status) })
        return { code, city: cities.get(code)!, ...status }
      })
      ctx.after(POLL_INTERVAL_MS, 'look')
    },
    airports: ctx => ctx.state.airports,
    cluster: ctx => ctx.state.cluster,
    /** Records the new list of nodes after one has joined or left. */
    changed(ctx, nodes: readonly string[]) {
      ctx.state.cluster = { nodes, most: MAX_NODES, changing: false }
    },
    /** Adds one node. */
    grow: ctx => order(ctx.state, 'grow'),
    /** Removes the last node. Its airports move to the other nodes. */
    shrink: ctx => order(ctx.state, 'shrink'),
  },
  options: { airports: { readonly: true }, cluster: { readonly: true } },
})

const placeOf = ({ node, thread }: AirportStatus): string => `${node}, thread ${thread}`

function order(state: Tower, what: Order): void {
  const { nodes, most, changing } = state.cluster
  if (changing) throw NotNow('another node is just coming or going')
  if (what === 'grow' && nodes.length >= most) throw NotNow(`there are ${nodes.length} nodes, and may be no more`)
  if (what === 'shrink' && nodes.length === 1) throw NotNow('the last node stays')
  state.cluster = { ...state.cluster, changing: true }
  state.orders.trySend(what)
}
