// The receiving half of a group's proxy (../replica-client.ts): it passes the replicas' responses to the waiting calls.
//
// Invariant: a call is sent again in a new session only if it is known not to have been applied, or is deduplicated.
import { Refusal } from '@troupe/actors'
import type { Sealed } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import type { Outcome } from '../../log/replica-events.ts'
import { type ProxyState, type ProxyContext, type PendingWrite, scheduleFlush, type WaitingCall } from './calls.ts'
import { fail } from './expiry.ts'
import type { CallResult } from '../machine/command.ts'
import { rejectCall } from './lost-tells.ts'
import { takeProbe } from './numbered-tells.ts'
import type { CallKind } from './window.ts'
import type { ReplicaResponse } from '../replica-messages.ts'

/** The responses of a replica that prove that it has not applied this attempt of a call. */
const NOT_APPLIED_OUTCOMES = new Set<Outcome<Sealed>['kind']>(['not-leader', 'full', 'early', 'expired'])

/** Handles one response from a replica. Returns true if it shows that the replica does not lead. */
export function handleResponse(ctx: ProxyContext, [what, number, outcome, session]: ReplicaResponse): boolean {
  const { state } = ctx
  // ignore a response from an earlier session, as call numbers restart with each session
  const call = what === 'call' && session === state.session ? state.pending.get(number) : undefined
  if (call !== undefined && NOT_APPLIED_OUTCOMES.has(outcome.kind)) call.open!--
  if (outcome.kind === 'not-leader' || outcome.kind === 'unknown') return true
  if (what === 'read') return handleReadResponse(ctx, number, outcome)
  if (what === 'open') {
    state.isOpening = false
    // Ignore a second client session that a retry may have opened, as calls are numbered within the first.
    if (outcome.kind === 'opened' && state.session === 0) state.session = outcome.session
    scheduleFlush(ctx)
    return false
  }
  if (call === undefined) return false
  switch (outcome.kind) {
    case 'early':
      for (const [later, laterCall] of state.pending) if (later >= outcome.next) laterCall.isSent = false
      scheduleFlush(ctx)
      return false
    case 'full':
      call.isSent = false // the next tick sends the call again
      return false
    case 'expired':
      renewSession(ctx, number, call.open === 0)
      return false
    case 'done':
      recordAnswerLatency(state, 'writes', call)
      state.writtenAt = state.answeredAt
      deliverAnswer(ctx, call, outcome.reply)
      call.arrived?.resolve()
      state.isStallLogged = false
      break
    default:
      if (call.key === undefined) fail(ctx, call)
      else rejectInDoubt(ctx, call)
  }
  state.pending.delete(number)
  return false
}
function handleReadResponse(ctx: ProxyContext, number: number, outcome: Outcome<Sealed>): boolean {
  const { reading } = ctx.state
  const read = reading.get(number)
  if (read === undefined) return false
  if (outcome.kind !== 'read' || (read.isProbe && !takeProbe(ctx, unseal(ctx, outcome.reply) as CallResult))) {
    read.isSent = false
    return false
  }
  reading.delete(number)
  if (read.isProbe) {
    scheduleFlush(ctx)
    return false
  }
  if (!read.isStale) recordAnswerLatency(ctx.state, 'reads', read)
  deliverAnswer(ctx, read, outcome.reply, read.isStale ? outcome.age : undefined)
  return false
}
function recordAnswerLatency(state: ProxyState, kind: CallKind, { startedAt }: WaitingCall): void {
  state.answeredAt = state.lastContactAt
  state.window.answered(kind, state.answeredAt - startedAt)
}
/** Passes an answer to its caller, or starts waiting for a deferred reply. `age` is set for stale reads. */
export function deliverAnswer(
  ctx: ProxyContext,
  waiting: WaitingCall & Partial<PendingWrite>,
  sealed: Sealed,
  age?: number,
): void {
  const answer = unseal(ctx, sealed) as CallResult
  if (waiting.key?.isTell === true && !('error' in answer)) waiting.reply?.resolve(undefined)
  else if ('late' in answer) {
    ctx.state.deferred.set(answer.late, waiting)
    ctx.state.leader?.tell.waits([answer.late])
  } else if ('error' in answer) rejectCall(ctx, waiting, answer.error)
  else waiting.reply?.resolve(age === undefined ? answer.value : { value: answer.value, age })
}

/**
 * Handles an expired session: renumbers the unapplied calls for a new session, and fails those that may have been
 * applied. `isSure` means that call number `from` is known not to be applied, and so no later call is.
 */
export function renewSession(ctx: ProxyContext, from: number, isSure: boolean): void {
  const { state } = ctx
  const { pending } = state
  const all = [...pending]
  pending.clear()
  state.session = 0
  state.next = 1
  for (const [number, call] of all) {
    const isLost = call.open && !(isSure && number >= from)
    if (isLost && call.isNumbered !== true) fail(ctx, call)
    else pending.set(state.next++, Object.assign(call, { isSent: false, open: call.open && 0 }))
  }
  scheduleFlush(ctx)
}
/** Rejects a repeated call with an idempotency key, when it is unknown whether the first attempt ran. */
function rejectInDoubt(ctx: ProxyContext, call: PendingWrite): void {
  const message = `${ctx.state.group}: this call is a repeat, and it is not known whether the first one ran`
  rejectCall(ctx, call, new Refusal('in-doubt', undefined, { message, ran: 'unknown' }))
}
