// Each airport is an actor. A flight is two messages: `depart` at its origin, and `land` at its destination once a
// runway there is free. Invariants:
// - A flight is in one place at a time: at its origin until it has a runway, then under way, then at its destination.
// - `landed` only grows, by one for each flight. So an older answer is a lower bound of the current number.
// - A route is opened before the first flight on it departs, as one sender sends both messages in that order. Airports
//   have numbers, as in the batches of flights, because codes would make each message larger.
// - A checkpointed airport saves its state after each turn. If its thread is lost, it continues on another one, without
//   the messages in its mailbox. So no flight departs on an unknown route. Each request for a runway has an id, because
//   the permit of an earlier request may still arrive.
import { behavior, type Context, type Later, type Ref, ThreadLost } from '@troupe/actors'
import { environmentOf } from '@troupe/actors/hosting'
import { type Grant, guard, type LockServer } from '@troupe/lock'
import { countDeparture, countLandings, type Counts, type Figures, figuresOf, noCounts } from './figures.ts'
import { runway, vacate } from './runways.ts'

/**
 * The protocol that a departure airport uses to call a flight's destination airport. Behaviors that refer to each other
 * do so through an interface.
 */
export interface Destination {
  /**
   * Lands flights under a runway permit, given the delay of each. Refused with StaleToken if the permit has been
   * superseded.
   */
  land(permit: Grant, delays: readonly number[]): void
  landed(): number
}

/** An airport's figures, and the node and thread that it runs on. A replaced thread keeps its number. */
export interface AirportStatus extends Figures {
  readonly node: string
  readonly thread: number
}

interface Airport extends Counts {
  readonly locks: Ref<LockServer>
  /** The delays of the departed flights that wait for a runway, by destination. */
  readonly waiting: Map<number, number[]>
  /** The current runway request or permit: its destination and id. An airport has one at a time. */
  approach: { readonly destination: number; readonly id: string } | undefined
  approaches: number
  /** Deferred replies to `cleared`, resolved when no flight is waiting. */
  clearing: Later<void>[]
  /** The fencing token of the newest permit that flights have landed with. */
  newest: bigint
  routes: Map<number, Ref<Destination>>
}

const initialState = (locks: Ref<LockServer>): Airport => ({
  locks,
  waiting: new Map(),
  approach: undefined,
  approaches: 0,
  clearing: [],
  newest: 0n,
  routes: new Map(),
  ...noCounts(),
})

const airportNamed = (name: string, hasCheckpoint: boolean) =>
  behavior(import.meta, {
    name,
    version: 1,
    state: initialState,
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
        if (to === undefined && hasCheckpoint) return
        countDeparture(state, hour)
        const others = state.waiting.get(destination)
        if (others === undefined) state.waiting.set(destination, [delay])
        else others.push(delay)
        if (state.approach === undefined) approachNext(ctx)
      },
      /** Handles a granted runway permit: all flights that wait for that destination land. */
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
        } else ctx.pipe(down(to, permit, delays, hasCheckpoint), 'down', id, permit)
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
      seen: ctx => statusOf(ctx),
    },
    options: { landed: { readonly: true }, figures: { readonly: true }, seen: { readonly: true } },
    supervision: { onFault: 'stop' }, // a restart would lose the figures, and continue with wrong ones
    ...(hasCheckpoint ? { checkpoint: 'turn' as const } : {}),
  })

/**
 * Recovers an airport from its checkpoint after its thread was lost. Cancels its last two runway requests, since the
 * current one and the release of the previous one may be lost. Earlier releases did arrive, since the requests after
 * them were answered.
 */
function revived(ctx: Context<Airport, 'permitted'>): void {
  const { state } = ctx
  state.clearing = []
  for (const number of [state.approaches - 1, state.approaches])
    if (number > 0) state.locks.tell.giveUp(idOf(ctx, number))
  approachNext(ctx)
}

/** Requests a runway for the flights that have waited longest, if there are any. */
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

/**
 * Asks the destination to land the flights. Resolves when they have landed or, with checkpoints, are lost with a
 * thread.
 */
async function down(
  to: Ref<Destination>,
  permit: Grant,
  delays: readonly number[],
  hasCheckpoint: boolean,
): Promise<void> {
  try {
    await to.with({ deadline: ANSWER_TIMEOUT_MS }).ask.land(permit, delays)
  } catch (error) {
    if (!(hasCheckpoint && error instanceof ThreadLost)) throw error
  }
}

function land(state: Airport, permit: Grant, delays: readonly number[]): void {
  const runways = guard('a runway', state.newest)
  runways.check(permit)
  state.newest = runways.newest
  countLandings(state, delays)
}

export const airport = airportNamed('airport', false)
export const checkpointedAirport = airportNamed('kept-airport', true)

/** The time within which an airport must answer. */
export const ANSWER_TIMEOUT_MS = 30_000

/** Repeats an ask while it fails with ThreadLost. The airport is revived, and then answers. */
export async function retryOnThreadLoss<T>(ask: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof ThreadLost)) throw error
    }
  }
}

export function statusOf(ctx: Context<Counts>): AirportStatus {
  const { node = '', logicalThread: thread } = environmentOf(ctx)
  return { ...figuresOf(ctx.state), node, thread }
}
