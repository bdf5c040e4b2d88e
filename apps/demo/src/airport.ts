// Each airport is an actor. A flight is two messages: `depart` at its origin, and `land` at its destination once a
// runway there is free. Invariants:
// - A flight is in one place at a time: at its origin until it has a runway, then under way, then at its destination.
// - `landed` only grows, by one for each flight. So an older answer is a lower bound of the current number.
// - A route is opened before the first flight on it departs, as one sender sends both messages in that order. Airports
//   have numbers, as in the batches of flights, because codes would make each message larger.
// - A kept airport has a checkpoint after each turn. If its thread is lost, it continues on another one, without the
//   messages in its mailbox. So no flight departs on an unknown route. Each request for a runway has an id, because the
//   permit of an earlier one may still arrive.
import { behavior, type Context, type Later, type Ref, ThreadLost } from '@troupe/actors'
import { surroundings } from '@troupe/actors/hosting'
import { type Grant, guard, type LockServer } from '@troupe/lock'
import { runway, vacate } from './runways.ts'

/** What an origin knows of a destination. Behaviors that know each other do so through an interface. */
export interface Destination {
  /** Flights that have a runway: the delay of each. Refused with StaleToken once others have it. */
  land(permit: Grant, delays: readonly number[]): void
  landed(): number
}

export interface Figures {
  departed: number
  landed: number
  /** Minutes, over the landed flights. */
  delayTotal: number
  /** Minutes: the greatest delay of a landed flight, negative if all were early; 0 without landings. */
  longestDelay: number
  /** The hour, 0–23, in which most flights depart; the earlier on a tie; null without departures. */
  busiestHour: number | null
}

/** Its figures, and where it runs. */
export interface Sight extends Figures {
  readonly node: string
  readonly thread: number
}

interface Airport {
  readonly locks: Ref<LockServer>
  /** Those that have departed and wait for a runway, by their destination: the delay of each. */
  readonly waiting: Map<number, number[]>
  /** The destination at which a runway is asked for, or had, and the permit's id: one at a time. */
  approach: { readonly destination: number; readonly id: string } | undefined
  approaches: number
  /** Who wants to know when there are none. */
  clearing: Later<void>[]
  /** The newest permit that flights have landed with. */
  newest: bigint
  routes: Map<number, Ref<Destination>>
  departures: number[]
  departed: number
  landed: number
  delayTotal: number
  longestDelay: number
}

const opened = (locks: Ref<LockServer>): Airport => ({
  locks,
  waiting: new Map(),
  approach: undefined,
  approaches: 0,
  clearing: [],
  newest: 0n,
  routes: new Map(),
  departures: new Array<number>(24).fill(0),
  departed: 0,
  landed: 0,
  delayTotal: 0,
  longestDelay: 0,
})

const airportNamed = (name: string, kept: boolean) =>
  behavior(import.meta, {
    name,
    version: 1,
    state: opened,
    started(ctx, why) {
      if (why === 'revived') revived(ctx)
    },
    handlers: {
      open(ctx, destination: number, airport: Ref<Destination>) {
        ctx.state.routes.set(destination, airport)
      },
      depart(ctx, destination: number, hour: number, delay: number) {
        const { state } = ctx
        const to = state.routes.get(destination)
        if (to === undefined && kept) return
        state.departed++
        state.departures[hour] = (state.departures[hour] ?? 0) + 1
        const others = state.waiting.get(destination)
        if (others === undefined) state.waiting.set(destination, [delay])
        else others.push(delay)
        if (state.approach === undefined) approachNext(ctx)
      },
      /** A runway is free: all that wait for it land. */
      permitted(ctx, id: string, permit: Grant) {
        const { waiting, approach, routes } = ctx.state
        if (approach?.id !== id) return
        const { destination } = approach
        const delays = waiting.get(destination)!
        const to = routes.get(destination)!
        waiting.delete(destination)
        if (to.id === ctx.self.id) {
          land(ctx.state, permit, delays)
          ctx.self.tell.down(id, permit)
        } else ctx.pipe(down(to, permit, delays, kept), 'down', id, permit)
      },
      down(ctx, id: string, permit: Grant) {
        const { locks, approach } = ctx.state
        if (approach?.id !== id) return
        vacate(locks, approach.destination, permit)
        approachNext(ctx)
      },
      land: (ctx, permit: Grant, delays: readonly number[]) => land(ctx.state, permit, delays),
      landed(ctx) {
        return ctx.state.landed
      },
      /** Replies when each flight that has departed has landed, or is lost. */
      cleared(ctx): Later<void> | undefined {
        if (ctx.state.approach === undefined) return undefined
        const reply = ctx.later<void>()
        ctx.state.clearing.push(reply)
        return reply
      },
      figures: ctx => figuresOf(ctx.state),
      seen: ctx => sightOf(ctx),
    },
    options: { landed: { readonly: true }, figures: { readonly: true }, seen: { readonly: true } },
    supervision: { onFault: 'stop' }, // started afresh it would have lost its figures, and go on with wrong ones
    ...(kept ? { checkpoint: 'turn' as const } : {}),
  })

/**
 * What was asked for, or under way, is lost with the thread. So may be the word that the runway before is free; not that of
 * an earlier one, as the request behind it was answered.
 */
function revived(ctx: Context<Airport, 'permitted'>): void {
  const { state } = ctx
  state.clearing = []
  for (const number of [state.approaches - 1, state.approaches])
    if (number > 0) state.locks.tell.giveUp(idOf(ctx, number))
  approachNext(ctx)
}

/** Asks for a runway for those that have waited longest, if there are any. */
function approachNext(ctx: Context<Airport, 'permitted'>): void {
  const { state } = ctx
  const [destination] = state.waiting.keys()
  if (destination === undefined) {
    state.approach = undefined
    for (const reply of state.clearing.splice(0)) reply.resolve()
    return
  }
  const id = idOf(ctx, ++state.approaches)
  state.approach = { destination, id }
  ctx.pipe(runway(state.locks, destination, id), 'permitted', id)
}

const idOf = (ctx: Context<Airport, 'permitted'>, approach: number): string => `${ctx.self.id} ${approach}`

/** Resolves when they have landed, or are lost with a thread. */
async function down(to: Ref<Destination>, permit: Grant, delays: readonly number[], kept: boolean): Promise<void> {
  try {
    await to.with({ deadline: PATIENCE }).ask.land(permit, delays)
  } catch (error) {
    if (!(kept && error instanceof ThreadLost)) throw error
  }
}

function land(state: Airport, permit: Grant, delays: readonly number[]): void {
  const runways = guard('a runway', state.newest)
  runways.check(permit)
  state.newest = runways.newest
  for (const delay of delays) {
    if (state.landed === 0 || delay > state.longestDelay) state.longestDelay = delay
    state.landed++
    state.delayTotal += delay
  }
}

export const airport = airportNamed('airport', false)
export const keptAirport = airportNamed('kept-airport', true)

/** Milliseconds in which an airport must answer. */
export const PATIENCE = 30_000

/** Asks again for as long as the answer is lost with a thread: the airport is revived, and answers then. */
export async function answered<T>(ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof ThreadLost)) throw error
    }
  }
}

function sightOf(ctx: Context<Airport>): Sight {
  const { node = '', thread } = surroundings(ctx)
  return { ...figuresOf(ctx.state), node, thread }
}
function figuresOf({ departed, landed, delayTotal, longestDelay, departures }: Airport): Figures {
  return { departed, landed, delayTotal, longestDelay, busiestHour: busiest(departures) }
}

function busiest(departures: readonly number[]): number | null {
  const most = Math.max(...departures)
  return most === 0 ? null : departures.indexOf(most)
}
