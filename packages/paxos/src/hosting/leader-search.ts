// Whom a gateway asks: the replica that leads its group.
//
//   a follower leads, or knows who does ─▶ it says so ─▶ followed
//   the leader has ended, or is silent ──▶ all replicas that are known are asked, and looked for
//   it says that it does not lead ─────▶ whom it names is followed, unless that one has just said the same
//
// Invariants: each replica that is known has been asked to say when another one leads. A later ballot wins, and what a
// replica says of itself counts for more than what others say of it. All that was not answered goes to the next leader,
// in order.
import type { AnyRef, Ref } from '@troupe/actors'
import { clock, isPlaceGone } from '@troupe/actors/hosting'
import { type Ballot, compareBallots } from '../ballot.ts'
import { type GatewayContext, soon } from './calls.ts'
import { revivedReplicas } from './group-status.ts'
import type { RunningReplica } from './node-replicas.ts'
import type { Entry } from './replica-driver.ts'

/** ms between two looks for replicas that are missing, at first and at most. */
const [AGAIN, LONGEST] = [1_000, 30_000]
/** ms after which a look that is not over may wait for a node that stands still, and another one begins. */
const STUCK = 250
/**
 * ms for which a replica that does not lead is asked again only if it says itself that it does. Followers name their last
 * leader until there is another one: going there again and again would take the processors from the election.
 */
const RULED_OUT = 250

export function idOf(ref: Ref<Entry> | undefined): string | undefined {
  return (ref as AnyRef | undefined)?.id
}
/** Who leads says so; and who can reach it, if this client cannot. */
export function inquire({ state }: GatewayContext, now: number): void {
  state.inquiredAt = now
  const isWanting = state.isCutOff && state.leader === undefined
  for (const contact of state.contacts) contact.tell.leads(isWanting)
}
/**
 * Whether that leader is to be asked, and not whoever is now. `isItself`: it says so itself, and not a replica that follows
 * it.
 */
export function isBetter(
  ctx: GatewayContext,
  leader: Ref<Entry>,
  isItself: boolean,
  isRelayed: boolean,
  ballot: Ballot | undefined,
): boolean {
  const { state } = ctx
  // others may reach one that this client does not reach, or know less than this thread
  if (!isItself && (state.isCutOff || isPlaceGone(ctx, leader) || isRuledOut(ctx, leader))) return false
  if (state.leader === undefined) return true
  // a relay is for those who have nobody to ask
  if (isRelayed) return false
  if (state.isRelayed || ballot === undefined) return isItself
  // one that has stood still may take itself for the leader still
  return compareBallots(ballot, state.ballot) > 0
}
/** From now on this one is asked, for all that waits; undefined: whoever is found. */
export function follow(ctx: GatewayContext, named: Ref<Entry> | undefined, isRelayed = false): void {
  const { state } = ctx
  // a follower names its last leader until there is another one: going there and back would keep all nodes busy
  const leader = named !== undefined && isPlaceGone(ctx, named) ? undefined : named
  if (state.leader !== undefined) ctx.unwatch(state.leader)
  state.leader = leader
  state.ballot = undefined
  state.isRelayed = isRelayed
  state.life = 0
  state.isOpening = false
  state.heardAt = clock(ctx)
  for (const call of state.pending.values()) call.isSent = false
  for (const read of state.reading.values()) read.isSent = false
  // so that the next leader is known as soon as there is one
  inquire(ctx, state.heardAt)
  if (leader === undefined) return
  ctx.watch(leader, 'ended', (leader as unknown as AnyRef).id)
  if (state.late.size > 0) leader.tell.waits([...state.late.keys()])
  soon(ctx)
}
/** `asked` did not lead when the calls came. `named`: who does now, as far as it knows. */
export function turnedAway(ctx: GatewayContext, asked: Ref<Entry>, named: Ref<Entry> | undefined): void {
  const id = idOf(asked)!
  if (idOf(named) === id) return follow(ctx, named)
  ruleOut(ctx, id)
  // it may be about to lead, and has to say so then
  if (!ctx.state.contacts.some(one => idOf(one) === id)) asked.tell.leads()
  follow(ctx, named !== undefined && isRuledOut(ctx, named) ? undefined : named)
}
/** That replica does not lead, or has ended, whatever others say. */
export function ruleOut(ctx: GatewayContext, id: string): void {
  const { ruledOut } = ctx.state
  const now = clock(ctx)
  for (const [other, until] of ruledOut) if (until <= now) ruledOut.delete(other)
  ruledOut.set(id, now + RULED_OUT)
}
export function isRuledOut(ctx: GatewayContext, replica: Ref<Entry>): boolean {
  return clock(ctx) < (ctx.state.ruledOut.get(idOf(replica)!) ?? -Infinity)
}
/** Whoever has lost its leader waits for no node that stands still: a majority of the replicas knows the next one. */
export function seek(ctx: GatewayContext): void {
  const { state } = ctx
  const now = clock(ctx)
  const isLost = state.leader === undefined && state.size > 0
  if (state.isSeeking && !(isLost && state.size > 1 && now - state.soughtAt > STUCK)) return
  state.isSeeking = true
  state.soughtAt = now
  ctx.pipe(revivedReplicas(ctx, state.group, isLost ? 'a majority' : 'all'), 'sought')
}
/** Gives those that were not known. Nodes that stand still have not answered: their replicas are kept in mind. */
export function meet(ctx: GatewayContext, found: readonly RunningReplica[]): Ref<Entry>[] {
  const { state } = ctx
  const known = new Set(state.contacts.map(idOf))
  const refs = found.map(({ ref }) => ref)
  const seen = new Set(refs.map(idOf))
  state.size = found[0]?.seat.founders.length ?? state.size
  const silent = state.contacts.filter(one => !seen.has(idOf(one)) && !isPlaceGone(ctx, one))
  state.contacts = [...refs, ...silent.slice(0, Math.max(0, state.size - refs.length))]
  return refs.filter(ref => !known.has(idOf(ref)))
}
/** In a steady beat: a replica that has ended comes back as another actor, which is to say who leads, too. */
export function seekMissing(ctx: GatewayContext, now: number): void {
  const { state } = ctx
  const isWhole = state.contacts.length >= state.size && !state.contacts.some(one => isPlaceGone(ctx, one))
  if (isWhole) state.pause = AGAIN
  else if (now - state.soughtAt > state.pause) {
    state.pause = Math.min(2 * state.pause, LONGEST)
    seek(ctx)
  }
}
