// The tower polls all airports for their location and figures, so that a page asks one actor instead of hundreds.
//
// Invariants:
// - An airport that does not answer in time, because it is moving or its node has left, keeps its last known status.
// - The cluster is changed one order at a time. The tower accepts or refuses an order, and sends it over a channel to
//   the main program, which manages the processes.
import { behavior, event, type Keyed, refusal, type Sender } from '@troupe/actors'
import type { AirportStatus } from '../airport.ts'
import type { DurableStatus } from '../durable/airport.ts'
import { type ClusterState, MAX_NODES, type Order, ORDERS, whyNot } from './orders.ts'

/** The last known status of an airport, as the HTTP API returns it. */
export interface ObservedAirport extends AirportStatus, Partial<Pick<DurableStatus, 'lastLanding'>> {
  readonly code: string
  readonly city: string
  /** True if the airport has not answered the last poll. */
  readonly isSilent: boolean
}
/**
 * The cluster as the HTTP API returns it: the node names, the maximum number of nodes, and whether an order is
 * being carried out.
 */
export interface Cluster {
  readonly nodes: readonly string[]
  readonly most: number
  readonly changing: boolean
}

/** Emitted when an airport is found on another node or thread than before. */
export const moved = event<{ code: string; from: string; to: string }>('moved')

/** Refuses an order. The refusal's data is the reason. */
export const NotNow = refusal<string>('not-now', why => why)

/** The pause between two polls of all airports. */
const POLL_INTERVAL_MS = 800
/** How long an airport may take to answer a poll. */
const POLL_TIMEOUT_MS = 800

interface Tower {
  readonly group: Keyed<{ seen(): AirportStatus }>
  readonly orders: Sender<Order>
  /** The city of each airport, by code. */
  readonly cities: Map<string, string>
  airports: ObservedAirport[]
  cluster: ClusterState
}
type Init = Pick<Tower, 'group' | 'orders'> &
  Pick<ClusterState, 'nodes'> &
  Partial<Pick<ClusterState, 'threads' | 'isOverNats'>>

export const tower = behavior(import.meta, {
  name: 'tower',
  state: ({ group, orders, nodes, threads = 0, isOverNats = false }: Init): Tower => ({
    group,
    orders,
    cities: new Map(),
    airports: [],
    cluster: { nodes, threads, isOverNats, cutOff: null, isBusy: false },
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
        if (status === undefined) return last === undefined ? [] : { ...last, isSilent: true }
        if (last !== undefined && placeOf(last) !== placeOf(status))
          moved.emit(ctx, { code, from: placeOf(last), to: placeOf(status) })
        return { code, city: cities.get(code)!, ...status, isSilent: false }
      })
      ctx.after(POLL_INTERVAL_MS, 'look')
    },
    airports: ctx => ctx.state.airports,
    cluster({ state: { cluster } }): Cluster {
      return { nodes: cluster.nodes, most: MAX_NODES, changing: cluster.isBusy }
    },
    /** Says for each order why it would be refused now, or null. */
    refusals({ state: { cluster } }) {
      return Object.fromEntries(ORDERS.map(each => [each, whyNot(each, cluster)])) as Record<Order, string | null>
    },
    /** Refuses orders until `changed`, because a node was lost without an order. */
    changing(ctx) {
      ctx.state.cluster = { ...ctx.state.cluster, isBusy: true }
    },
    /** Records the nodes after a change, and which of them is cut off. */
    changed(ctx, nodes: readonly string[], cutOff: string | null = null) {
      ctx.state.cluster = { ...ctx.state.cluster, nodes, cutOff, isBusy: false }
    },
    grow: ctx => order(ctx.state, 'grow'),
    shrink: ctx => order(ctx.state, 'shrink'),
    kill: ctx => order(ctx.state, 'kill'),
    hang: ctx => order(ctx.state, 'hang'),
    cut: ctx => order(ctx.state, 'cut'),
    heal: ctx => order(ctx.state, 'heal'),
  },
  options: { airports: { readonly: true }, cluster: { readonly: true }, refusals: { readonly: true } },
})

const placeOf = ({ node, thread }: AirportStatus): string => `${node}, thread ${thread}`

function order(state: Tower, what: Order): void {
  const reason = whyNot(what, state.cluster)
  if (reason !== null) throw NotNow(reason)
  state.cluster = { ...state.cluster, isBusy: true }
  state.orders.trySend(what)
}
