// Load shedding in a group proxy. Calls wait here while the leader has a full window of them. When a call's turn comes,
// the rule of all queues decides whether it is sent.
//
// Invariants:
// - Only asks that were never sent are refused, so `ran` is 'no'.
// - A call is refused only when the group could take it. While the group is silent, calls wait and fail with NoQuorum.
// - Tells wait. Beyond a fixed limit they stay in the mailbox. If the group is silent, they are set aside, so that
//   calls for repair get through.
import { Expired } from '@troupe/actors'
import { intake } from '@troupe/actors/hosting'
import { clock, congestion, countRefusal, isEssentialHandler, keyGate } from '@troupe/actors/internal'
import { countWaiting, type ProxyContext, type WaitingCall } from './calls.ts'
import { GroupRefused } from '../group-errors.ts'
import type { CallKind } from './window.ts'

const MAX_WAITING_CALLS = 65_536
/** The longest pause of the mailbox without an answer. It outlasts an election, and then lets calls for repair through. */
const MAX_PAUSE_MS = 5_000
/** The cause that marks a refusal for overload. An actor that lets one escape is not restarted. */
export const OVERLOAD = 'overload'

/** False, or GroupRefused for an ask, if too many calls wait for the replica group. A tell is then parked for later. */
export function admit(ctx: ProxyContext, isAsk: boolean): boolean {
  const { state } = ctx
  if (countWaiting(state) < MAX_WAITING_CALLS) return true
  if (!isAsk) {
    const gate = keyGate(ctx, state.group)
    if (!gate.tryAppendToKeyOverflow(ctx, '')) gate.hold(ctx, '')
    state.hasTells = true
    paceTells(ctx)
    return false
  }
  throw refusal(ctx, `${MAX_WAITING_CALLS} calls wait for its replicas already, which is the limit; send less`)
}

/** Pauses the proxy's mailbox while the queue of waiting calls is full, so that a burst of tells is not refused. */
export function paceTells(ctx: ProxyContext): void {
  const { state } = ctx
  const isFull = state.hasTells && countWaiting(state) >= MAX_WAITING_CALLS
  const mailbox = intake(ctx) // from its first call on, the mailbox sheds load too
  if (!isFull && state.fullSince === undefined) return
  if (!isFull) keyGate(ctx, state.group).putBackAll()
  const now = clock(ctx)
  state.fullSince = isFull ? (state.fullSince ?? now) : undefined
  mailbox.isPaused = state.fullSince !== undefined && now - state.fullSince < MAX_PAUSE_MS
}

export function expiredInQueue({ state }: ProxyContext): Expired {
  const text = `${state.group}: the deadline passed while earlier calls waited for its replicas; ask for less, or set a longer deadline`
  return new Expired(text, { cause: OVERLOAD })
}

/** Records a call that has expired before it was sent. */
export function noteExpiry(ctx: ProxyContext, kind: CallKind, call: WaitingCall): void {
  ;(ctx.state.congestion[kind] ??= congestion(ctx)).noteExpiry(call, clock(ctx))
}

/**
 * Returns how many calls the leader may have. In an episode, a slow handler gets half of the narrowest window: a whole one
 * would take all the time that refusals gain.
 */
export function maxInFlight(ctx: ProxyContext, kind: CallKind): number {
  const { window, congestion: rules } = ctx.state
  return rules[kind]?.isOn(clock(ctx)) === true && window.canHalve(kind) ? window[kind] / 2 : window[kind]
}

/** Refuses a call that is about to be sent, if that lets the `behind` others end in time. Returns true if it has. */
export function tryShed(ctx: ProxyContext, kind: CallKind, call: WaitingCall, behind: number): boolean {
  const { state } = ctx
  const rule = state.congestion[kind]
  const isRefusable = rule !== undefined && call.reply !== undefined && !isEssentialHandler(ctx, call.handler ?? '')
  if (!isRefusable || !rule.refusesQueued(call, clock(ctx), behind, state.served[kind] | 0)) {
    state.served[kind]++
    return false
  }
  call.reply.reject(refusal(ctx, 'more calls wait for its replicas than they can answer in time; ask for less'))
  return true
}

/**
 * Counts a refusal. Returns its error, cached until the next tick: creating an error costs more than answering a call. Each
 * caller gets a copy.
 */
function refusal(ctx: ProxyContext, why: string): GroupRefused {
  const { state } = ctx
  countRefusal(ctx)
  return (state.refusal ??= new GroupRefused(`${state.group}: ${why}, or try again later`, false, 'no', OVERLOAD))
}
