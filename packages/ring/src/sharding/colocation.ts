// Keeps the actors of a shard's keys on the shard's thread. After the shard has moved, it moves them there too, a few
// at a time, by ordinary moves.
//
// Invariants:
// - If the shard moves again, it starts a new round and ignores earlier moves: their results may be lost with the old
//   node.
// - An actor that cannot move stays reachable where it is. A move that failed temporarily is retried.
import { type Context, type Later, MoveFailed, thread } from '@troupe/actors'
import { environmentOf, perThread } from '@troupe/actors/hosting'
import type { KeyedActor } from './keys/keyed-actor.ts'

/**
 * A shard's progress in moving its actors to its own thread. Part of the shard's state, so the field names are fixed.
 */
export interface Colocation {
  /**
   * Keys whose actors may still run on another thread. `fetching` counts the moves in progress, and `again` is true if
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
  readonly live: ReadonlyMap<string, Pick<KeyedActor, 'child' | 'ending'>>
}
type Ctx = Context<State, 'came' | 'gather'>

/** How many of a shard's actors may be moving at a time, when they follow the shard to its new thread. */
const MAX_CONCURRENT_MOVES = 8
/**
 * Beyond so many such moves to one thread, each shard makes one at a time. In a leave hundreds of shards arrive at once,
 * and calls would wait for seconds behind the frames of all their moves.
 */
const MAX_MOVES_TO_THREAD = 32
/** The delay before a shard retries moving the actors that failed to follow it to its thread. */
const RETRY_DELAY_MS = 500

const movesToThread = perThread(() => ({ count: 0 }))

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
  came(ctx: Ctx, round: number, again: boolean): void {
    if (round !== ctx.state.round) return
    ctx.state.fetching--
    ctx.state.again ||= again
    moveNextActors(ctx)
  },
}

/**
 * Starts moving more actors to the shard's thread, up to the limit. When none is left, replies to `gathered` calls and
 * schedules a retry if needed.
 */
function moveNextActors(ctx: Ctx): void {
  const { state } = ctx
  const here = thread(environmentOf(ctx).thread)
  const moves = movesToThread(ctx)
  while (state.fetching < (moves.count < MAX_MOVES_TO_THREAD ? MAX_CONCURRENT_MOVES : 1) && state.astray.length > 0) {
    const actor = state.live.get(state.astray.pop()!)
    if (actor === undefined || actor.ending) continue
    state.fetching++
    const moved = actor.child.move(here).finally(() => moves.count--)
    moves.count++
    ctx.pipe(needsRetry(moved), 'came', state.round)
  }
  if (state.fetching > 0) return
  for (const reply of state.waiting.splice(0)) reply.resolve()
  if (!state.again) return
  state.again = false
  ctx.after(RETRY_DELAY_MS, 'gather')
}
/** Waits for a move. Returns true if it failed for a reason that a retry may overcome. */
async function needsRetry(move: Promise<void>): Promise<boolean> {
  try {
    await move
    return false
  } catch (error) {
    return error instanceof MoveFailed && (error.why === 'late' || error.why === 'gone')
  }
}
