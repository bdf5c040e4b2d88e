// The tower sees all airports: where each one runs, and its figures. So a page asks one actor, and not hundreds.
//
// Invariants:
// - An airport that does not answer in time, as it moves or its node has left, is shown as it was last seen.
// - Nodes come and go one at a time. The program starts and ends them, as an actor has no processes: it hears of it
//   over a channel.
import { behavior, event, type Keyed, refusal, type Sender } from '@troupe/actors'
import type { airport, Sight } from '../airport.ts'

/** An airport, as it was last seen. */
export interface Seen extends Sight {
  readonly code: string
  readonly city: string
}
/** The nodes, by name, how many there may be, and whether one of them is just coming or going. */
export interface Cluster {
  readonly nodes: readonly string[]
  readonly most: number
  readonly changing: boolean
}
/** What a page may want. */
export type Order = 'grow' | 'shrink'

/** An airport runs elsewhere than before: on another node, or another thread. */
export const moved = event<{ code: string; from: string; to: string }>('moved')

/** A node cannot come or go now; the data say why. */
export const NotNow = refusal<string>('not-now', why => why)

/** Each is a process. */
const MOST_NODES = 4
/** ms between two looks, and for an airport to answer. */
const [EVERY, WITHIN] = [1_000, 2_000]

interface Tower {
  readonly group: Keyed<typeof airport>
  readonly orders: Sender<Order>
  /** By code. */
  readonly cities: Map<string, string>
  airports: Seen[]
  cluster: Cluster
}

export const tower = behavior(import.meta, {
  name: 'tower',
  state: ({ group, orders, nodes }: Pick<Tower, 'group' | 'orders'> & Pick<Cluster, 'nodes'>): Tower => ({
    group,
    orders,
    cities: new Map(),
    airports: [],
    cluster: { nodes, most: MOST_NODES, changing: false },
  }),
  started(ctx) {
    ctx.after(EVERY, 'look')
  },
  handlers: {
    /** There are more airports: their codes and cities. */
    meet(ctx, airports: readonly (readonly [code: string, city: string])[]) {
      for (const [code, city] of airports) ctx.state.cities.set(code, city)
    },
    look(ctx) {
      const { group, cities } = ctx.state
      const codes = [...cities.keys()].toSorted()
      const look = (code: string): Promise<Sight | undefined> =>
        group
          .at(code)
          .with({ deadline: WITHIN })
          .ask.seen()
          .catch(() => undefined)
      ctx.pipe(Promise.all(codes.map(look)), 'saw', codes)
    },
    saw(ctx, codes: readonly string[], sights: readonly (Sight | undefined)[]) {
      const { airports, cities } = ctx.state
      const before = new Map(airports.map(seen => [seen.code, seen]))
      ctx.state.airports = codes.flatMap((code, at) => {
        const [sight, last] = [sights[at], before.get(code)]
        if (sight === undefined) return last ?? []
        if (last !== undefined && placeOf(last) !== placeOf(sight))
          moved.emit(ctx, { code, from: placeOf(last), to: placeOf(sight) })
        return { code, city: cities.get(code)!, ...sight }
      })
      ctx.after(EVERY, 'look')
    },
    airports: ctx => ctx.state.airports,
    cluster: ctx => ctx.state.cluster,
    /** Nodes have come or gone. */
    changed(ctx, nodes: readonly string[]) {
      ctx.state.cluster = { nodes, most: MOST_NODES, changing: false }
    },
    /** One more node joins. */
    grow: ctx => order(ctx.state, 'grow'),
    /** The last one leaves, and its airports move to the others. */
    shrink: ctx => order(ctx.state, 'shrink'),
  },
  options: { airports: { readonly: true }, cluster: { readonly: true } },
})

const placeOf = ({ node, thread }: Sight): string => `${node}, thread ${thread}`

function order(state: Tower, what: Order): void {
  const { nodes, most, changing } = state.cluster
  if (changing) throw NotNow('another node is just coming or going')
  if (what === 'grow' && nodes.length >= most) throw NotNow(`there are ${nodes.length} nodes, and may be no more`)
  if (what === 'shrink' && nodes.length === 1) throw NotNow('the last node stays')
  state.cluster = { ...state.cluster, changing: true }
  state.orders.trySend(what)
}
