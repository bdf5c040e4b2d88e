// Reports the tells that a group proxy cannot deliver. No caller waits for a tell, so each becomes a dead letter.
import { deadLetter } from '@troupe/actors/hosting'
import { unseal } from '@troupe/actors/internal'
import { Refusal } from '@troupe/actors'
import type { ProxyContext, PendingWrite } from './calls.ts'
import type { Command } from '../machine/command.ts'
import { isNotBegun } from '../group-errors.ts'

/** Reports a tell that the proxy has abandoned, with the error that an ask would get. */
export function reportGivenUp(ctx: ProxyContext, call: Partial<PendingWrite>, { message }: Error): void {
  report(ctx, call, 'expired', { detail: message, ran: call.open === undefined ? 'no' : 'unknown' })
}
/** Reports a tell that is still pending when the proxy stops. */
export function reportStopped(ctx: ProxyContext, call: PendingWrite): void {
  const detail = `${ctx.state.group}: its sender's system has closed; it is not known whether the call will be applied`
  report(ctx, call, 'stopped', call.open === undefined ? undefined : { detail, ran: 'unknown' })
}
/**
 * Passes the group's rejection to an ask. Reports a tell that it rejected with NotBegun, or for its key. The leader
 * reports all other errors of tells.
 */
export function rejectCall(ctx: ProxyContext, call: Partial<PendingWrite>, error: Error): void {
  if (call.reply !== undefined) call.reply.reject(error)
  else if (isNotBegun(error)) report(ctx, call, 'lost', { detail: error.message, ran: 'no' })
  else if (call.key !== undefined && error instanceof Refusal && error.ran !== 'yes')
    report(ctx, call, 'lost', { detail: error.message, ran: error.ran })
}

/** True for a queued tell that is lost if this replica group's client ends. Senders repeat numbered tells. */
export const isPendingTell = ({ reply, command, isNumbered }: Partial<PendingWrite>): boolean =>
  reply === undefined && command !== undefined && isNumbered !== true

type Letter = Parameters<typeof deadLetter>
function report(ctx: ProxyContext, call: Partial<PendingWrite>, reason: Letter[3], givenUp: Letter[4]): void {
  if (!isPendingTell(call)) return
  const command = unseal(ctx, call.command!) as Command
  if (command[0] === 'call') deadLetter(ctx, ctx.state.group, command[1], reason, givenUp)
}
