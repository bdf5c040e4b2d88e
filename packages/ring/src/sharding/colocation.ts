// Keeps the actors of a shard's keys on its thread: after the shard has moved they follow, a few at a time, each by a
// move like any other.
//
// Invariants: wherever the shard goes meanwhile, it begins again there, and counts nothing that had begun before: word
// of that may be lost with the node that it has left. An actor that cannot move stays, and is reached where it is; one
// that could not yet is tried again.
import { type Context, type Later, MoveFailed, thread } from '@troupe/actors'
import { surroundings } from '@troupe/actors/hosting'
import type { KeyedActor } from './keyed-actor.ts'

/** What a shard knows of that. Plain data. */
export interface Colocation {
  /** Keys whose actors may stand elsewhere; how many of them are on their way; whether some could not come yet. */
  astray: string[]
  fetching: number
  /** Counts how often it has begun. */
  round: number
  again: boolean
  /** Who wants to know when all are here. */
  readonly waiting: Later<void>[]
}
interface State extends Colocation {
  readonly live: ReadonlyMap<string, Pick<KeyedActor, 'child' | 'ending'>>
}
type Ctx = Context<State, 'came' | 'gather'>

/** Moves at a time; ms between two attempts with those that could not come yet. */
const WINDOW = 8
const AGAIN = 500

export const colocated = (): Colocation => ({ astray: [], fetching: 0, round: 0, again: false, waiting: [] })

export const colocation = {
  gather(ctx: Ctx): void {
    const { state } = ctx
    state.astray = [...state.live.keys()]
    state.fetching = 0
    state.round++
    fetch(ctx)
  },
  /** Replies once all could have come. */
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
    fetch(ctx)
  },
}

/** Has as many come as may at a time. */
function fetch(ctx: Ctx): void {
  const { state } = ctx
  const here = thread(surroundings(ctx).thread)
  while (state.fetching < WINDOW && state.astray.length > 0) {
    const actor = state.live.get(state.astray.pop()!)
    if (actor === undefined || actor.ending) continue
    state.fetching++
    ctx.pipe(isLate(actor.child.move(here)), 'came', state.round)
  }
  if (state.fetching > 0) return
  for (const one of state.waiting.splice(0)) one.resolve()
  if (!state.again) return
  state.again = false
  ctx.after(AGAIN, 'gather')
}
/** Whether a move that has failed may succeed later. */
async function isLate(move: Promise<void>): Promise<boolean> {
  try {
    await move
    return false
  } catch (error) {
    return error instanceof MoveFailed && (error.why === 'late' || error.why === 'gone')
  }
}
