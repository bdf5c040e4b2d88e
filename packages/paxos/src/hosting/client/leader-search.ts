// How a group proxy finds the leader. Replicas notify the proxy of each new leader. If the leader stops or is silent,
// the proxy asks all known replicas, and searches for more. A replica that does not lead redirects the proxy, unless
// the replica that it names has just denied leading, too.
//
// Invariants:
// - The proxy has subscribed to leader changes at every known replica.
// - A later ballot wins, and a replica's report about itself outweighs other replicas' reports about it.
// - All unanswered calls go to the next leader, in order.
import type { AnyRef, Ref } from '@troupe/actors'
import { backoffMs, clock, isPlaceGone } from '@troupe/actors/internal'
import { type Ballot, compareBallots } from '../../ballot.ts'
import { type ProxyContext, scheduleFlush } from './calls.ts'
import { findOrStartReplicas, findReplicas } from '../group-status.ts'
import type { RunningReplica } from '../node-replicas.ts'
import type { ReplicaEndpoint } from '../replica-messages.ts'

/** The initial delay between searches for missing replicas. */
const FIRST_SEARCH_DELAY_MS = 1_000
/** The delay between searches for missing replicas doubles up to this limit. */
const MAX_SEARCH_DELAY_MS = 30_000
/** A search that takes longer than this may be waiting for a stalled node, so another search may start. */
const SEARCH_TIMEOUT_MS = 250
/** The same for a key, whose search may be starting its replicas. */
const KEY_SEARCH_TIMEOUT_MS = 2_000
/**
 * How long the proxy avoids a replica that denied leading, unless that replica itself claims to lead. Followers name
 * their last leader until there is a new one, and repeated tries would take CPU time from the election.
 */
const RULED_OUT_MS = 250

export function idOf(ref: Ref<ReplicaEndpoint> | undefined): string | undefined {
  return (ref as AnyRef | undefined)?.id
}
/** Asks all known replicas who leads. If this client cannot reach the leader, also asks them to forward its calls. */
export function askForLeader({ state }: ProxyContext, now: number): void {
  // an inquiry can start an election, so a key needs a permit for it
  state.owesInquiry =
    state.isKeyed && state.permittedAt === undefined && (state.leader === undefined || state.deferred.size === 0)
  if (state.owesInquiry) return
  state.inquiredAt = now
  const needsRelay = state.isCutOff && state.leader === undefined
  for (const contact of state.contacts) contact.tell.leads(needsRelay)
}
/**
 * True if the proxy should switch to `leader`. `isItself` is true if the report comes from that leader, not a follower.
 */
export function isBetterLeader(
  ctx: ProxyContext,
  leader: Ref<ReplicaEndpoint>,
  isItself: boolean,
  isRelayed: boolean,
  ballot: Ballot | undefined,
): boolean {
  const { state } = ctx
  // a follower may reach a leader that this client cannot, or may have older information than this thread
  if (!isItself && (state.isCutOff || isPlaceGone(ctx, leader) || isRuledOut(ctx, leader))) return false
  if (state.leader === undefined) return true
  // ignore a follower's offer to forward calls, as the proxy already has a leader
  if (isRelayed) return false
  if (state.isRelayed || ballot === undefined) return isItself
  // a replica that was stalled may still believe that it leads
  return compareBallots(ballot, state.ballot) > 0
}
/**
 * Switches the proxy to the leader `named`, and resends all waiting calls. With undefined, the proxy searches for a
 * leader.
 */
export function followLeader(ctx: ProxyContext, named: Ref<ReplicaEndpoint> | undefined, isRelayed = false): void {
  const { state } = ctx
  // ignore a leader whose node is gone: followers keep naming it until there is a new one, and retrying it would keep
  // all nodes busy
  const leader = named !== undefined && isPlaceGone(ctx, named) ? undefined : named
  if (state.leader !== undefined) ctx.unwatch(state.leader)
  state.leader = leader
  state.ballot = undefined
  state.isRelayed = isRelayed
  state.incarnation = 0
  state.isOpening = false
  state.lastContactAt = clock(ctx)
  for (const call of state.pending.values()) call.isSent = false
  for (const read of state.reading.values()) read.isSent = false
  // subscribe, so that the proxy learns of the next leader as soon as there is one; a key's has done so
  // to find this one
  if (!state.isKeyed || leader === undefined) askForLeader(ctx, state.lastContactAt)
  if (leader === undefined) return state.isKeyed ? scheduleFlush(ctx) : undefined
  ctx.watch(leader, 'ended', (leader as unknown as AnyRef).id)
  if (state.deferred.size > 0) leader.tell.waits([...state.deferred.keys()])
  scheduleFlush(ctx)
}
/** Handles a rejection from `asked`, which did not lead when the calls arrived. `named` is the leader that it knows. */
export function handleRedirect(
  ctx: ProxyContext,
  asked: Ref<ReplicaEndpoint>,
  named: Ref<ReplicaEndpoint> | undefined,
): void {
  const id = idOf(asked)!
  if (idOf(named) === id) return followLeader(ctx, named)
  ruleOut(ctx, id)
  // the replica may be about to lead, and must then notify this proxy
  if (!ctx.state.contacts.some(contact => idOf(contact) === id)) asked.tell.leads()
  followLeader(ctx, named !== undefined && isRuledOut(ctx, named) ? undefined : named)
}
/** Records that a replica does not lead or has stopped, so that the proxy briefly ignores contrary reports. */
export function ruleOut(ctx: ProxyContext, id: string): void {
  const { ruledOut } = ctx.state
  const now = clock(ctx)
  for (const [other, until] of ruledOut) if (until <= now) ruledOut.delete(other)
  ruledOut.set(id, now + RULED_OUT_MS)
}
export function isRuledOut(ctx: ProxyContext, replica: Ref<ReplicaEndpoint>): boolean {
  return clock(ctx) < (ctx.state.ruledOut.get(idOf(replica)!) ?? -Infinity)
}
/**
 * Starts a search for the group's replicas. Without a leader it waits only for a majority, which knows the next leader,
 * so a stalled node cannot delay it.
 */
export function searchReplicas(ctx: ProxyContext): void {
  const { state } = ctx
  const now = clock(ctx)
  const isLost = state.leader === undefined && state.size > 0
  if (state.isSearching && !(isLost && state.size > 1 && now - state.searchedAt > SEARCH_TIMEOUT_MS)) return
  if (state.isKeyed && now - state.searchedAt < (state.isSearching ? KEY_SEARCH_TIMEOUT_MS : SEARCH_TIMEOUT_MS)) return
  state.isSearching = true
  state.searchedAt = now
  // a key is often asleep, and must not wait for a stalled node to confirm that
  if (state.isKeyed && state.leader === undefined)
    ctx.pipe(findReplicas(ctx, state.group, 'a majority', true), 'sought')
  else ctx.pipe(findOrStartReplicas(ctx, state.group, isLost ? 'a majority' : 'all'), 'sought')
}
/**
 * Updates the known replicas from a search, and returns the new ones. Keeps the replicas of nodes that did not answer.
 */
export function updateContacts(ctx: ProxyContext, found: readonly RunningReplica[]): Ref<ReplicaEndpoint>[] {
  const { state } = ctx
  const known = new Set(state.contacts.map(idOf))
  const refs = found.map(({ ref }) => ref)
  const seen = new Set(refs.map(idOf))
  state.size = found[0]?.seat.founders.length ?? state.size
  const silent = state.contacts.filter(contact => !seen.has(idOf(contact)) && !isPlaceGone(ctx, contact))
  state.contacts = [...refs, ...silent.slice(0, Math.max(0, state.size - refs.length))]
  return refs.filter(ref => !known.has(idOf(ref)))
}
/** True if the proxy has found the group, but knows no majority of its replicas on nodes that are up. */
export function lacksMajority(ctx: ProxyContext): boolean {
  const { contacts, size } = ctx.state
  return size > 0 && contacts.filter(contact => !isPlaceGone(ctx, contact)).length * 2 <= size
}
function knowsAllReplicas(ctx: ProxyContext): boolean {
  const { contacts, size } = ctx.state
  return contacts.length >= size && !contacts.some(contact => isPlaceGone(ctx, contact))
}
/**
 * Searches for missing replicas, with backoff. A restarted replica is a new actor, so the proxy must subscribe again.
 */
export function searchMissingReplicas(ctx: ProxyContext, now: number): void {
  const { state } = ctx
  if (knowsAllReplicas(ctx)) state.searchDelayMs = FIRST_SEARCH_DELAY_MS
  else if (now - state.searchedAt > state.searchDelayMs) {
    state.searchDelayMs = backoffMs(state.searchDelayMs, 1, MAX_SEARCH_DELAY_MS)
    searchReplicas(ctx)
  }
}
