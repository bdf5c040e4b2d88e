// Lets a router of a `keyedHost` run a call with an idempotency key once.
//
// Invariant: the records are plain data, so they move with the router. They end with it, as the states of its keys do.
import type { Context, Later } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import type { CallKey, RoutedCall } from '../../core/actors/call.ts'
import { decideRepeat } from '../../core/actors/repeat.ts'
import type { Context as CoreContext } from '../../core/context/context.ts'
import { messageOf, type TroupeError } from '../../core/errors.ts'
import { detached } from '../detached.ts'
import { deadLetter } from '../routing/dead-letter.ts'

const OUTCOME_RETENTION_MS = 300_000

type Outcome = { readonly value: unknown } | { readonly error: TroupeError }
interface IdempotentCallRecord {
  readonly at: number
  readonly digest: string | undefined
  outcome?: Outcome
  /** The repeated asks with the same idempotency key, which wait for the first call's outcome. */
  readonly waiting: Later<unknown>[]
}
export interface IdempotentCallTable {
  /** The first call of each actor, handler and idempotency key, the oldest first. */
  readonly calls: Map<string, IdempotentCallRecord>
}
type RouterContext = Context<IdempotentCallTable>

const idempotentCallIdOf = (actorId: string, { handler, key }: RoutedCall): string =>
  JSON.stringify([actorId, handler, key!.key])

/** True if the router has already forwarded a call with the same actor, handler and idempotency key. */
export function isRepeatedCall({ calls }: IdempotentCallTable, actorId: string, call: RoutedCall): boolean {
  return call.key !== undefined && calls.has(idempotentCallIdOf(actorId, call))
}

/** Runs a call once per idempotency key; a repeat gets the first outcome, which the `settled` handler must record. */
export function runCallOnce(
  ctx: RouterContext,
  actorId: string,
  actor: Ref<Record<string, (...args: unknown[]) => unknown>>,
  call: RoutedCall,
  key: CallKey,
): Later<unknown> {
  const [{ calls }, now, reply] = [ctx.state, ctx.elapsed(), ctx.later<unknown>()]
  for (const [old, { at, outcome }] of calls) {
    if (now - at <= OUTCOME_RETENTION_MS || outcome === undefined) break
    calls.delete(old)
  }
  const id = idempotentCallIdOf(actorId, call)
  const isTell = (ctx as unknown as CoreContext).turn!.asker === undefined
  const known = calls.get(id)
  const first = known && { digest: known.digest, hasReply: true }
  const decision = decideRepeat(key, { first, remembersMs: Math.min(now, OUTCOME_RETENTION_MS) })
  if (decision.action === 'refuse') {
    if (isTell) reportFailedTell(ctx, id, decision.error)
    reply.reject(decision.error)
  } else if (decision.action === 'replay') {
    if (decision.warning !== undefined) ctx.log.warn(decision.warning)
    if (known!.outcome === undefined) known!.waiting.push(reply)
    else replyWithOutcome(reply, known!.outcome)
  } else {
    // The ask must outlive its caller, as a retry may need the reply after the first caller has given up.
    const asked = detached(actor).with({ caller: call.caller, deadline: OUTCOME_RETENTION_MS }).ask[call.handler]!(
      ...call.args,
    )
    calls.set(id, { at: now, digest: key.digest ?? key.softDigest, waiting: [reply] })
    const outcome = asked.then(
      value => ({ value }),
      (error: unknown) => ({ error }),
    )
    ctx.pipe(outcome, 'settled', id, isTell)
  }
  return reply
}

export function recordCallOutcome(ctx: RouterContext, id: string, isTell: boolean, outcome: Outcome): void {
  const first = ctx.state.calls.get(id)!
  first.outcome = outcome
  for (const reply of first.waiting.splice(0)) replyWithOutcome(reply, outcome)
  if (!('error' in outcome)) return
  if (outcome.error.ran === 'no') ctx.state.calls.delete(id)
  if (isTell) reportFailedTell(ctx, id, outcome.error)
}
function replyWithOutcome(reply: Later<unknown>, outcome: Outcome): void {
  if ('error' in outcome) reply.reject(outcome.error)
  else reply.resolve(outcome.value)
}
function reportFailedTell(ctx: RouterContext, id: string, error: TroupeError): void {
  const [actorId, handler] = JSON.parse(id) as [string, string]
  if (error.ran !== 'yes') deadLetter(ctx, actorId, handler, 'lost', { detail: messageOf(error), ran: error.ran })
}
