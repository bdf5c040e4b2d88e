// Keeps the actors of a shard's keys on the shard's thread. After the shard has moved, it moves them there too, in batches.
//
// Invariants:
// - If the shard moves again, it starts a new round and ignores earlier moves: their results may be lost with the old
//   node.
// - An actor that cannot move stays reachable where it is. A move that failed temporarily is retried.
import type { Context, Later } from '@troupe/actors'
import { fetchKeys, type FetchOutcome, MAX_BATCH_KEYS, perThread } from '@troupe/actors/internal'
import type { KeyedActor } from './keys/keyed-actor.ts'

/**
 * A shard's progress in moving its actors to its own thread. Part of the shard's state, so the field names are fixed.
 */
export interface Colocation {
  /**
   * Keys whose actors may still run on another thread. `fetching` counts the requests in progress, and `again` is true if
   * a move must be retried.
   */
  astray: string[]
  fetching: number
  /**
   * The number of the current round of moving the actors to the shard's thread. Results of earlier rounds are ignored.
   */
  round: number
  again: boolean
  /**
   * Deferred replies to the coordinator's `gathered` calls, resolved once the shard has tried to move all its actors.
   */
  readonly waiting: Later<void>[]
}
interface State extends Colocation {
  readonly live: ReadonlyMap<string, Pick<KeyedActor, 'child' | 'ending' | 'isHosted'>>
}
type Ctx = Context<State, 'came' | 'gather'>

/** How many requests for batches of its actors a shard has open at a time. */
const MAX_REQUESTS = 2
/**
 * Beyond so many requests from one thread, each shard makes one at a time. In a leave hundreds of shards arrive at once,
 * and calls would wait for seconds behind the frames of all their moves.
 */
const MAX_REQUESTS_OF_THREAD = 32
/** The delay before a shard retries moving the actors that failed to follow it to its thread. */
const RETRY_DELAY_MS = 500
/** The same delay while their thread sends them by itself. Asking often would slow it down. */
const EVACUATION_DELAY_MS = 3_000

const requestsOfThread = perThread(() => ({ count: 0 }))

export const initialColocation = (): Colocation => ({ astray: [], fetching: 0, round: 0, again: false, waiting: [] })

export const colocationHandlers = {
  gather(ctx: Ctx): void {
    const { state } = ctx
    state.astray = [...state.live.keys()]
    state.fetching = 0
    state.round++
    moveNextActors(ctx)
  },
  /** Replies once the shard has tried to move each of its actors to its thread. */
  gathered(ctx: Ctx): void | Later<void> {
    const { astray, fetching, waiting } = ctx.state
    if (astray.length === 0 && fetching === 0) return
    const later = ctx.later<void>()
    waiting.push(later)
    return later
  },
  came(ctx: Ctx, round: number, outcome: FetchOutcome): void {
    if (round !== ctx.state.round) return
    ctx.state.fetching--
    ctx.state.again ||= outcome !== 'done'
    if (outcome === 'evacuating') ctx.state.astray = []
    moveNextActors(ctx, outcome === 'evacuating' ? EVACUATION_DELAY_MS : RETRY_DELAY_MS)
  },
}

/**
 * Starts moving more actors to the shard's thread, up to the limit. When none is left, replies to `gathered` calls and
 * schedules a retry if needed.
 */
function moveNextActors(ctx: Ctx, retryDelayMs = RETRY_DELAY_MS): void {
  const { state } = ctx
  const requests = requestsOfThread(ctx)
  while (state.fetching < (requests.count < MAX_REQUESTS_OF_THREAD ? MAX_REQUESTS : 1) && state.astray.length > 0) {
    const actors = state.astray.splice(-MAX_BATCH_KEYS).flatMap(key => state.live.get(key) ?? [])
    const children = actors.filter(({ ending, isHosted }) => !ending && !isHosted).map(({ child }) => child)
    if (children.length === 0) continue
    state.fetching++
    requests.count++
    const fetched = fetchKeys(ctx, children).finally(() => requests.count--)
    ctx.pipe(fetched, 'came', state.round)
  }
  if (state.fetching > 0) return
  for (const reply of state.waiting.splice(0)) reply.resolve()
  if (!state.again) return
  state.again = false
  ctx.after(retryDelayMs, 'gather')
}
