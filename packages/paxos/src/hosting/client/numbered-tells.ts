// How a group proxy queues the numbered tells of other groups, which it never abandons.
//
// A group has replicas before it has a state, and for long if `state()` throws. In that time it acknowledges a numbered
// tell without applying it. Resending would not help, as a later tell may have been applied by then.
//
// Invariant: a numbered tell goes to a group only after a read has shown that the group has a state.
import { clock, seal } from '@troupe/actors/internal'
import { addWrite, type ProxyContext, type NumberedBatch, type WaitingCall } from './calls.ts'
import type { CallResult, Command } from '../machine/command.ts'
import { isNotBegun } from '../group-errors.ts'

/**
 * A read that checks whether the group's state has been initialized. No behavior has this handler, so the read runs no
 * user code.
 */
const PROBE: Command = ['call', '~probe', [], undefined, true]

export function enqueueNumbered(ctx: ProxyContext, batch: NumberedBatch): void {
  const { state } = ctx
  if (state.early === undefined) return enqueue(ctx, batch)
  if (state.early.push(batch) > 1) return
  const read = { ...withoutCaller(ctx), isStale: false, isSent: false, isQueued: true, tries: 0 }
  state.reading.set(++state.reads, { ...read, query: seal(ctx, PROBE), position: state.writes, isProbe: true })
}
/**
 * Handles the answer to the read that checks whether the group's state is initialized. If it is, releases the waiting
 * tells; if not, returns false so that the read is repeated.
 */
export function takeProbe(ctx: ProxyContext, answer: CallResult): boolean {
  if ('error' in answer && isNotBegun(answer.error)) return false
  for (const batch of ctx.state.early!) enqueue(ctx, batch)
  ctx.state.early = undefined
  return true
}
function enqueue(ctx: ProxyContext, { commands, arrived }: NumberedBatch): void {
  const { state } = ctx
  const call = { ...withoutCaller(ctx), isSent: false, isNumbered: true }
  for (const [at, command] of commands.entries()) {
    const isLast = at === commands.length - 1
    addWrite(state, { ...call, command, position: state.writes++, arrived: isLast ? arrived : undefined })
  }
}
function withoutCaller(ctx: ProxyContext): WaitingCall {
  return { reply: undefined, startedAt: clock(ctx), until: Infinity, sender: undefined }
}
