// The display: an actor that holds what the page shows beside the airports. The main program writes its parts, and
// pages follow them live.
//
// Invariant: each part is plain JSON, and is replaced as a whole.
import { behavior, event, type Sender, takes } from '@troupe/actors'
import { z } from 'zod'
import { RATES } from '../command-line.ts'
import type { Check } from './checker.ts'
import type { Entry } from './logbook.ts'

export interface RunwaysView {
  /** The nodes of the lock server's replicas, and whether each has answered. */
  readonly replicas: readonly { readonly node: string; readonly isAnswering: boolean }[]
  readonly leader: string | null
  /** The number of entries that the replicas have agreed on. */
  readonly decided: number
  /** How many runways are taken at this moment, by airport. */
  readonly taken: Readonly<Record<string, number>>
  readonly waiters: number
}

export interface View {
  readonly nodes: readonly string[]
  readonly cutOff: string | null
  /** The requested number of flights a second, and its limits. */
  readonly rate: typeof RATES & { readonly perSecond: number }
  readonly check: Check | null
  /** What the last changes have cost, the newest first. */
  readonly log: readonly Entry[]
  /** The node of each shard. */
  readonly shards: readonly string[]
  readonly runways: RunwaysView | null
  /** What each node has last read from the two counters; null if it got no answer. */
  readonly counters: Readonly<Record<string, { readonly replicated: number | null; readonly available: number | null }>>
}
export type Show = (parts: Partial<View>) => void

/** A sample of the flights that have just departed. */
export const departed = event<readonly (readonly [origin: string, destination: string])[]>('departed')

export const display = behavior(import.meta, {
  name: 'display',
  state: ({ rates, perSecond, nodes }: { rates: Sender<number>; perSecond: number; nodes: readonly string[] }) => {
    const rate = { ...RATES, perSecond }
    const view: View = { nodes, cutOff: null, rate, check: null, log: [], shards: [], runways: null, counters: {} }
    return { rates, view }
  },
  handlers: {
    view: ctx => ctx.state.view,
    show(ctx, parts: Partial<View>) {
      ctx.state.view = { ...ctx.state.view, ...parts }
    },
    showFlights: (ctx, flights: readonly (readonly [string, string])[]) => departed.emit(ctx, flights),
    setRate: takes(z.int().min(RATES.min).max(RATES.max), async (ctx, perSecond) => {
      ctx.state.view = { ...ctx.state.view, rate: { ...RATES, perSecond } }
      await ctx.state.rates.send(perSecond)
    }),
  },
  options: { view: { readonly: true } },
})
