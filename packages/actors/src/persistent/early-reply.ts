// Refuses to let a turn's deferred reply leave during that turn. Its receiver could answer before the commit, and the
// caller would then rely on a turn that a fault or a crash can still take back.
//
// Invariant: a value is searched only in a turn that has called `ctx.later()` for an ask.
import { DeferredReply } from '../core/actors/deferred-reply.ts'
import { type ActorId, InvalidCall } from '../core/errors.ts'
import type { Turn } from '../core/turns/turn.ts'

/** Throws InvalidCall if `value`, which `call` sends at once, holds the turn's deferred reply. */
export function refuseEarlyReply(actor: ActorId, { asker }: Turn, call: string, value: unknown): void {
  if (asker === undefined) return
  const own = asker.handle()
  // A set visits what is added while it is iterated, and each object once.
  const parts = new Set([value])
  for (const part of parts) {
    for (const child of childrenOf(part)) parts.add(child)
    if (!(part instanceof DeferredReply)) continue
    const [thread, number] = DeferredReply.parts(part)
    if (thread !== own.thread || number !== own.number) continue
    const advice = 'pass it in a tell, or give it in a handler that ctx.pipe calls with the result'
    const text = `${actor}: ${call}: the reply of ctx.later() could be given before this turn is stored; ${advice}`
    throw new InvalidCall(text, { actor })
  }
}

function childrenOf(value: unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return value
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null ? Object.values(value) : []
}
