// The default balancing policy, and the types for users' policies. Load comes first: an overloaded thread sheds actors
// to the least busy one (load-shedding.ts). Traffic comes second: an actor moves to the thread with which it exchanges
// most messages, unless that would overload the thread (gathering.ts).
//
// Invariants, which prevent oscillation:
// - A move is made only after CONFIRMATION_ROUNDS consecutive rounds have called for it.
// - Load is shed only if that lowers the higher of the two loads by a minimum gain.
// - Moves for traffic keep loads below the threshold for shedding, by a margin.
// - A moved actor has a cooldown, which doubles with each further move.
import { checkOptions } from '../../client/check-options.ts'
import type { ActorId } from '../errors.ts'
import { gatherFreely, gatherWherePossible, type PreferredThreads, findCandidates } from './gathering.ts'
import { BalancePlan } from './plan.ts'
import { shedLoad, type OverloadedRounds } from './load-shedding.ts'
import { backoffMs } from '../../client/backoff.ts'

/**
 * A thread's load over about the last two rounds: how busy it was, how full its heap is (both 0 to 1), how many actors
 * it hosts, and whether it accepts more.
 */
export interface ThreadLoad {
  readonly thread: number
  /** The fraction of time in which the thread was working, from 0 to 1. */
  readonly busy: number
  /**
   * The fraction of time that the thread spent in turns. The rest of `busy` went into cross-thread messaging, code
   * after an `await`, or code outside actors.
   */
  readonly turns: number
  /** The number of actors on the thread. */
  readonly actors: number
  /** How full the thread's heap is, from 0 to 1. */
  readonly heap: number
  /**
   * Whether the thread accepts actors. False for thread 0, for a heap above 85 %, and for a thread that does not
   * answer.
   */
  readonly takes: boolean
}

/**
 * A sampled actor: its thread, the fraction of the thread's time that its turns took (0 to 1), and whether it may be
 * moved. Each thread reports its 128 busiest actors.
 */
export interface ActorLoad {
  readonly actor: ActorId
  readonly thread: number
  /** The fraction of its thread's time that the actor's turns took, from 0 to 1. */
  readonly cost: number
  /**
   * Whether the balancer may move the actor. False for goroutines, for actors that were placed by hand, and for actors
   * that the samples show only as a sender or receiver, without a load.
   */
  readonly movable: boolean
  /** The messages per second that the actor gets from actors of its own thread, in pairs that `talks` has no room for. */
  readonly unlistedRate?: number
}

/**
 * Two actors that exchange messages, and their rate per second. An ask and its reply count as two messages. Each thread
 * reports its 256 busiest pairs.
 */
export interface Talk {
  readonly between: readonly [ActorId, ActorId]
  /** Messages per second in both directions. An ask and its reply count as two. */
  readonly rate: number
}

/**
 * The input of a load-balancing policy: the load of `threads` and `actors`, and in `talks` the message rates between
 * pairs of actors. All figures are estimates from samples.
 */
export interface BalanceView {
  readonly threads: readonly ThreadLoad[]
  readonly actors: readonly ActorLoad[]
  readonly talks: readonly Talk[]
}

/** One move that a policy requests: the `actor`, and the number of the thread that it moves `to`. */
export interface BalanceMove {
  readonly actor: ActorId
  readonly to: number
}

/**
 * A policy: `(view, memory, now) => ({ moves, memory })`. It runs on the first thread, once per round, and must depend
 * only on its arguments. It gets the measurements, the `memory` that it returned last, and the time in ms. Moves of
 * stopped or pinned actors are ignored.
 */
// oxlint-disable-next-line no-explicit-any -- where it is not said, it is the policy's own affair
export type BalancePolicy<Memory = any> = (
  view: BalanceView,
  memory: Memory | undefined,
  now: number,
) => { readonly moves: readonly BalanceMove[]; readonly memory: Memory }

/** The options of `balancePolicy`. */
export interface BalancePolicyOptions {
  /** The largest number of actors that are moved to other threads in one balancing round. @default 64 */
  readonly moves?: number
  /**
   * The cooldown: how long an actor is not moved again after its first move, in ms. It doubles with each further move.
   * @default 8,000
   */
  readonly rest?: number
}

/** For each recently moved actor: the number of its moves, and the start and end of its cooldown. */
type Cooldowns = ReadonlyMap<ActorId, { readonly times: number; readonly since: number; readonly until: number }>

/** The state that `balancePolicy` carries from one round to the next. */
export interface BalanceMemory {
  readonly strained: OverloadedRounds
  readonly preferred: PreferredThreads
  readonly rests: Cooldowns
}
const EMPTY_MEMORY: BalanceMemory = { strained: new Map(), preferred: new Map(), rests: new Map() }

const DEFAULT_MAX_MOVES = 64
const DEFAULT_COOLDOWN_MS = 8_000
/**
 * An actor's cooldown, in which the balancer does not move it again, doubles with each move, at most this many times.
 */
const MAX_DOUBLINGS = 12

/** The policy that `balance: 'on'` uses. Call it in a policy of your own to change some of its decisions. */
export function balancePolicy(options: BalancePolicyOptions = {}): BalancePolicy<BalanceMemory> {
  checkOptions('balancePolicy', options, { moves: 'whole', rest: 'ms' })
  const { moves = DEFAULT_MAX_MOVES, rest = DEFAULT_COOLDOWN_MS } = options
  return (view, memory = EMPTY_MEMORY, now) => {
    const plan = new BalancePlan(view, moves, actor => now < (memory.rests.get(actor)?.until ?? -Infinity))
    const { preferred, confirmed } = findCandidates(plan, memory.preferred)
    gatherFreely(plan, confirmed)
    const strained = shedLoad(plan, memory.strained)
    gatherWherePossible(plan, confirmed)
    return {
      moves: plan.moves,
      memory: { strained, preferred, rests: cooldownsAfter(memory.rests, plan.moves, rest, now) },
    }
  }
}

function cooldownsAfter(before: Cooldowns, moves: readonly BalanceMove[], cooldownMs: number, now: number): Cooldowns {
  const after = new Map(before)
  // An actor that has stayed for twice its cooldown starts again with the initial cooldown.
  for (const [actor, { since, until }] of before) if (now - until > until - since) after.delete(actor)
  for (const { actor } of moves) {
    const times = after.get(actor)?.times ?? 0
    after.set(actor, {
      times: times + 1,
      since: now,
      until: now + backoffMs(cooldownMs, Math.min(times, MAX_DOUBLINGS)),
    })
  }
  return after
}
