// The tells that a gateway cannot deliver. Nobody waits for a tell, so each of them is a dead letter.
//
// Invariant: `ran` is 'unknown' for a tell that may have reached a replica and has no answer.
import { deadLetter, unseal } from '@troupe/actors/hosting'
import type { GatewayContext, Pending } from './calls.ts'
import type { Command } from './command.ts'
import { isNotBegun } from './group-errors.ts'

/** The gateway gives a call up, with the error that an ask gets. */
export function reportGivenUp(ctx: GatewayContext, call: Partial<Pending>, { message }: Error): void {
  report(ctx, call, 'expired', { detail: message, ran: call.open === undefined ? 'no' : 'unknown' })
}
/** The gateway stops. */
export function reportStopped(ctx: GatewayContext, call: Pending): void {
  const detail = `${ctx.state.group}: its sender's system has closed; it is not known whether the call will be applied`
  report(ctx, call, 'stopped', call.open === undefined ? undefined : { detail, ran: 'unknown' })
}
/** The group has answered with an error. The leader reports all errors but this one. */
export function reportRejected(ctx: GatewayContext, call: Partial<Pending>, error: Error): void {
  if (isNotBegun(error)) report(ctx, call, 'lost', { detail: error.message, ran: 'no' })
}

type Letter = Parameters<typeof deadLetter>
function report(ctx: GatewayContext, call: Partial<Pending>, reason: Letter[3], givenUp: Letter[4]): void {
  if (call.reply !== undefined || call.command === undefined || call.isNumbered === true) return
  const command = unseal(ctx, call.command) as Command
  if (command[0] === 'call') deadLetter(ctx, ctx.state.group, command[1], reason, givenUp)
}
