// Gives up the calls of a group proxy shortly before their deadlines, so that a caller gets a reason and not a bare timeout.
//
// Invariants:
// - An ask that has only waited behind others, while the group answers those, fails with Expired. Any other gets NoQuorum,
//   or GroupRefused if the group has been deleted.
// - A write that has a number keeps it, and is sent without its command.
import type { Expired } from '@troupe/actors'
import { clock } from '@troupe/actors/internal'
import { GroupRefused, NoQuorum } from '../group-errors.ts'
import type { PendingWrite, ProxyContext, ProxyState, WaitingCall } from './calls.ts'
import { reportGivenUp } from './lost-tells.ts'
import { expiredInQueue, noteExpiry } from './overload.ts'

/** How often the proxy checks its waiting calls. */
export const TICK_INTERVAL_MS = 50
/** If the leader is silent for this long, the proxy stops sending to it. */
export const LEADER_TIMEOUT_MS = 750
/** An ask fails this long before its deadline. */
export const DEADLINE_MARGIN_MS = 2 * TICK_INTERVAL_MS
/** The proxy gives up a write without a deadline once the group has completed none for this long. */
const STALL_TIMEOUT_MS = 30_000
/** A deadline that is further away than this counts as none. */
const MAX_DEADLINE_MS = 86_400_000
const NO_LEADER_MESSAGE =
  'none can win an election; if most have lost their data for good, see docs/operate/backups.md#disaster-recovery'

/** Stands for the handler of the call that opens a group. If the group is deleted meanwhile, the opening starts again. */
export const OPENING = '~opening'

function giveUpAt(
  { writtenAt, fate }: ProxyState,
  { startedAt, until, isNumbered, handler }: WaitingCall & Partial<PendingWrite>,
): number {
  if (handler === OPENING && fate === 'deleted') return startedAt
  if (isNumbered === true || until - startedAt <= MAX_DEADLINE_MS) return until
  return Math.min(until, Math.max(startedAt, writtenAt) + STALL_TIMEOUT_MS - DEADLINE_MARGIN_MS)
}

/** Fails a call that the group has not answered. A tell becomes a dead letter. */
export function fail(ctx: ProxyContext, call: WaitingCall & Partial<PendingWrite>): void {
  const { reply, startedAt, open, arrived } = call
  const until = call.command === undefined ? call.until : giveUpAt(ctx.state, call)
  const { group, contacts, isCutOff, fate, spec } = ctx.state
  const seen =
    contacts.length === 0
      ? `none is known here${spec === undefined ? ', so it may have been deleted' : ''}`
      : `${contacts.length} of them run, and ${isCutOff ? 'none that leads can be reached' : NO_LEADER_MESSAGE}`
  arrived?.resolve()
  if (reply === undefined && call.command === undefined) return
  const ran = open === undefined ? 'no' : 'unknown'
  const error =
    fate === undefined
      ? new NoQuorum({ group, waited: until + DEADLINE_MARGIN_MS - startedAt, seen }, ran)
      : new GroupRefused(`${group}: this group has been ${fate}`, call.handler === OPENING, ran)
  if (reply === undefined) reportGivenUp(ctx, call, error)
  else reply.reject(error)
}
function logStall({ state, log }: ProxyContext): void {
  if (state.isStallLogged) return
  state.isStallLogged = true
  log.warn(`${state.group}: it has no majority, or no state yet; tells of other replicated actors wait until it has`)
}

/** Returns when the first waiting call expires, in ms by `clock`. */
export function nextExpiry(state: ProxyState): number {
  let next = Infinity
  for (const call of [...state.pending.values(), ...state.backlog])
    if (call.command !== undefined) next = Math.min(next, giveUpAt(state, call))
  // a stale read moves on to the next replica with each tick
  for (const { isStale, isSent, until } of state.reading.values()) next = Math.min(next, isStale && isSent ? 0 : until)
  return next
}

/** Fails the calls whose deadline is near. */
export function expireCalls(ctx: ProxyContext): void {
  const { state } = ctx
  const { pending, backlog, reading, deferred } = state
  const now = clock(ctx)
  for (const [number, { until }] of deferred) if (until + DEADLINE_MARGIN_MS < now) deferred.delete(number)
  let expired: Expired | undefined // an error costs more than a call, so the calls of one tick get copies of one
  const failQueued = (call: WaitingCall): void => {
    const isGroupSilent = !state.isQueued && now - state.answeredAt > LEADER_TIMEOUT_MS
    if (call.reply === undefined || isGroupSilent) return fail(ctx, call)
    call.reply.reject((expired ??= expiredInQueue(ctx)))
  }
  for (const call of backlog) {
    if (giveUpAt(state, call) > now) continue
    if (call.until > now) fail(ctx, call)
    else {
      failQueued(call)
      noteExpiry(ctx, 'writes', call)
    }
    backlog.delete(call)
  }
  for (const [number, call] of pending) {
    if (call.isNumbered === true && call.startedAt + STALL_TIMEOUT_MS < now) logStall(ctx)
    if (giveUpAt(state, call) > now || call.command === undefined) continue
    if (call.open === undefined && state.isQueued) failQueued(call)
    else fail(ctx, call)
    pending.set(number, {
      ...call,
      reply: undefined,
      arrived: undefined,
      key: undefined,
      command: undefined,
      isSent: false,
    })
  }
  for (const [number, read] of reading) {
    if (read.isProbe && read.startedAt + STALL_TIMEOUT_MS < now) logStall(ctx)
    if (read.until > now) continue
    if (read.isQueued) {
      failQueued(read)
      noteExpiry(ctx, 'reads', read)
    } else fail(ctx, read)
    reading.delete(number)
  }
}
