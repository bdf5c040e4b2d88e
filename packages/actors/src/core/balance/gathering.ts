// Gathering moves an actor to another thread if it exchanges more messages with that thread than with its own.
//
// Invariants:
// - The same target must be the best for CONFIRMATION_ROUNDS consecutive rounds.
// - The move must save MIN_MESSAGE_RATE, and the target must have MIN_TRAFFIC_RATIO times the local traffic.
// - The target gets no busier, or stays below COMFORTABLE_LOAD, or within LOAD_MARGIN of the other threads. All of
//   these are well below the thresholds for load shedding.
// - Two actors that cannot move alone are swapped, if the two moves together are allowed.
import type { ActorLoad } from './policy.ts'
import type { ActorId } from '../errors.ts'
import { MIN_MESSAGE_RATE, CONFIRMATION_ROUNDS, type BalancePlan, type CandidateMove } from './plan.ts'
import { MIN_LOAD_GAP, OVERLOAD_THRESHOLD } from './load-shedding.ts'

const MIN_TRAFFIC_RATIO = 1.5
const COMFORTABLE_LOAD = OVERLOAD_THRESHOLD - 0.1
const LOAD_MARGIN = MIN_LOAD_GAP - 0.1

/**
 * For each actor: the other thread with which it exchanges most messages, and for how many balancing rounds in a row.
 */
export type PreferredThreads = ReadonlyMap<ActorId, { readonly to: number; readonly rounds: number }>

/** A move of an actor to the thread that it talks to most, proposed in enough consecutive rounds to be carried out. */
interface ConfirmedMove extends CandidateMove {
  readonly saved: number
}

/**
 * Finds for each actor the other thread that it talks to most (`preferred`). `confirmed` has the moves that enough
 * consecutive rounds have proposed, in descending order of saved traffic.
 */
export function findCandidates(
  plan: BalancePlan,
  before: PreferredThreads,
): { preferred: PreferredThreads; confirmed: ReadonlyMap<ActorId, ConfirmedMove> } {
  const preferred = new Map<ActorId, { to: number; rounds: number }>()
  const confirmed: [ActorId, ConfirmedMove][] = []
  for (const actor of plan.free) {
    const best = bestOf(plan, actor)
    if (best === undefined) continue
    const { to, saved } = best
    const last = before.get(actor.actor)
    const rounds = last?.to === to ? last.rounds + 1 : 1
    preferred.set(actor.actor, { to, rounds })
    if (rounds >= CONFIRMATION_ROUNDS)
      confirmed.push([actor.actor, { actor, to, load: plan.loadOf(actor, to, false), saved }])
  }
  return { preferred, confirmed: new Map(confirmed.sort(([, a], [, b]) => b.saved - a.saved)) }
}

/** Returns the thread on which an actor would save most cross-thread messages, if the saving is large enough. */
function bestOf(plan: BalancePlan, actor: ActorLoad): { to: number; saved: number } | undefined {
  const rates = new Map<number, number>()
  for (const { with: other, rate } of plan.links(actor.actor)) {
    const there = plan.at(other)
    rates.set(there, (rates.get(there) ?? 0) + rate)
  }
  const here = rates.get(actor.thread) ?? 0
  let best: { to: number; saved: number } | undefined
  for (const [to, rate] of rates) {
    const saved = rate - here
    if (to === actor.thread || saved < MIN_MESSAGE_RATE || rate < here * MIN_TRAFFIC_RATIO || !plan.takes(to)) continue
    if (best === undefined || saved > best.saved) best = { to, saved }
  }
  return best
}

/** Tests whether the target's load after a move is acceptable, given its load `before`. */
type LoadCheck = (plan: BalancePlan, candidate: CandidateMove, before: number) => boolean

/** Plans those moves of actors toward their message partners that make no thread busier. */
export function gatherFreely(plan: BalancePlan, confirmed: ReadonlyMap<ActorId, ConfirmedMove>): void {
  gather(plan, confirmed, isNoBusier, () => {})
}
/**
 * Plans the remaining moves of actors toward their message partners, where the target thread can bear the load or two
 * actors can swap threads.
 */
export function gatherWherePossible(plan: BalancePlan, confirmed: ReadonlyMap<ActorId, ConfirmedMove>): void {
  const blocked: CandidateMove[] = []
  gather(plan, confirmed, isBearable, candidate => {
    if (!trySwap(plan, candidate, blocked)) blocked.push(candidate)
  })
}

function gather(
  plan: BalancePlan,
  confirmed: ReadonlyMap<ActorId, ConfirmedMove>,
  isAcceptable: LoadCheck,
  onBlocked: (candidate: CandidateMove) => void,
): void {
  for (const candidate of confirmed.values()) {
    if (plan.room === 0) return
    const partner = partnerOf(plan, candidate, confirmed)
    if (partner !== undefined && tryMove(plan, partner, isAcceptable)) continue
    if (!tryMove(plan, candidate, isAcceptable)) onBlocked(candidate)
  }
}

/**
 * If two actors would each move to the other's thread, only the one on the busier thread should. Returns the other
 * actor's move if that is the one.
 */
function partnerOf(
  plan: BalancePlan,
  { actor, to }: CandidateMove,
  confirmed: ReadonlyMap<ActorId, CandidateMove>,
): CandidateMove | undefined {
  if (plan.busy(to) <= plan.busy(actor.thread)) return undefined
  let maxRate = 0
  let partner: CandidateMove | undefined
  for (const { with: other, rate } of plan.links(actor.actor)) {
    if (rate <= maxRate || plan.at(other) !== to) continue
    maxRate = rate
    partner = confirmed.get(other)
  }
  return partner?.to === actor.thread ? partner : undefined
}

function tryMove(plan: BalancePlan, candidate: CandidateMove, isAcceptable: LoadCheck): boolean {
  if (!isWorth(plan, candidate) || !areAllAcceptable(plan, [candidate], isAcceptable)) return false
  plan.move(candidate)
  return true
}

/**
 * Plans to swap the threads of this actor and one whose opposite move was refused for load. Returns true on success.
 */
function trySwap(plan: BalancePlan, candidate: CandidateMove, blocked: readonly CandidateMove[]): boolean {
  if (plan.room < 2 || !isWorth(plan, candidate)) return false
  for (const other of blocked) {
    if (other.to !== candidate.actor.thread || candidate.to !== other.actor.thread) continue
    if (
      !plan.supposing([candidate], () => isWorth(plan, other)) ||
      !areAllAcceptable(plan, [candidate, other], isBearable)
    )
      continue
    plan.move(candidate)
    plan.move(other)
    return true
  }
  return false
}

/** True if a candidate move still saves enough traffic after the moves planned so far. */
function isWorth(plan: BalancePlan, { actor, to }: CandidateMove): boolean {
  return plan.isFree(actor) && plan.saved([actor.actor], to) >= MIN_MESSAGE_RATE
}

function areAllAcceptable(plan: BalancePlan, candidates: readonly CandidateMove[], isAcceptable: LoadCheck): boolean {
  const before = candidates.map(({ to }) => plan.busy(to))
  return plan.supposing(candidates, () => candidates.every((candidate, i) => isAcceptable(plan, candidate, before[i]!)))
}
function isNoBusier(plan: BalancePlan, { to }: CandidateMove, before: number): boolean {
  return plan.busy(to) <= before
}
function isBearable(plan: BalancePlan, candidate: CandidateMove, before: number): boolean {
  const { actor, to } = candidate
  const busy = plan.busy(to)
  if (busy < COMFORTABLE_LOAD || isNoBusier(plan, candidate, before)) return true
  return [actor.thread, ...plan.acceptingThreads(to)].every(other => busy - plan.busy(other) < LOAD_MARGIN)
}
