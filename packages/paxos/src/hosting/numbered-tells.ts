// How a gateway takes the tells of other groups, which it never gives up.
//
// A group has replicas before it has a state, and for long if `state()` throws. In that time it confirms a numbered tell
// without applying it. To send that tell again would not help, as a later one may have been applied by then.
//
// Invariant: a numbered tell goes to a group only after a read has shown that the group has a state.
import { clock, seal } from '@troupe/actors/hosting'
import type { GatewayContext, NumberedBatch } from './calls.ts'
import type { Answer, Command } from './command.ts'
import { isNotBegun } from './group-errors.ts'

/** No behavior has this handler, so the read runs none. */
const PROBE: Command = ['call', '~probe', [], undefined, true]

export function enqueueNumbered(ctx: GatewayContext, batch: NumberedBatch): void {
  const { state } = ctx
  if (state.early === undefined) return enqueue(ctx, batch)
  if (state.early.push(batch) > 1) return
  const read = { reply: undefined, since: clock(ctx), until: Infinity, isStale: false, isSent: false, tries: 0 }
  state.reading.set(++state.reads, { ...read, query: seal(ctx, PROBE), next: state.next, isProbe: true })
}
/** Takes the answer to the read. Returns false if the read must be made again. */
export function takeProbe(ctx: GatewayContext, answer: Answer): boolean {
  if ('error' in answer && isNotBegun(answer.error)) return false
  for (const batch of ctx.state.early!) enqueue(ctx, batch)
  ctx.state.early = undefined
  return true
}
function enqueue(ctx: GatewayContext, { commands, arrived }: NumberedBatch): void {
  const { state } = ctx
  const call = { reply: undefined, since: clock(ctx), until: Infinity, isSent: false, isNumbered: true }
  for (const [at, command] of commands.entries())
    state.pending.set(state.next++, { ...call, command, arrived: at === commands.length - 1 ? arrived : undefined })
}
