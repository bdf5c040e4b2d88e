// Keeps a turn's deferred reply from leaving before that turn is stored. Its receiver could answer at once, and the
// caller would then rely on a turn that a fault or a crash can still take back.
//
// Invariants:
// - During its turn, a call that would send the reply throws. Timers and pipes wait for the commit (admission.ts).
// - Other code that sends it before the commit is reported. A throw would depend on the speed of the store.
// - A value is searched only while its sender has such a reply.
import type { Asker } from '../core/actors/ask.ts'
import { DeferredReply } from '../core/actors/deferred-reply.ts'
import type { LiveActor } from '../core/actors/live-actor.ts'
import { InvalidCall } from '../core/errors.ts'
import type { Platform } from '../core/platform.ts'
import { isCodec, serializerOf } from '../core/values/sendable.ts'
import type { Activation } from './activation.ts'
import { runningOrigin } from './origin.ts'

const ADVICE = 'pass it in a tell, or give it in a handler that ctx.pipe calls with the result'

/** Checks a value that `call` sends at once, through a ref, a channel or a scope of `owner`. Throws InvalidCall. */
export function checkEarlyReply(platform: Platform, owner: LiveActor | undefined, call: string, value: unknown): void {
  const holder = owner?.extra?.transactions as Activation | undefined
  const running = runningOrigin(platform)?.activation
  // An actor's own asks wait until its ended turns are stored.
  if (holder !== undefined) check(holder, call, value, call === 'ask')
  if (running !== undefined && running !== holder) check(running, call, value, false)
}

function check(activation: Activation, call: string, value: unknown, waitsForStore: boolean): void {
  const { transactions, admission, core, cell, group } = activation
  const turn = transactions.open?.turn
  if (turn?.fate === 'later' && turn.asker !== undefined && holdsReply(value, [turn.asker])) {
    const text = `${activation.id}: ${call}: the reply of ctx.later() could be given before this turn is stored; ${ADVICE}`
    throw new InvalidCall(text, { actor: activation.id })
  }
  if (waitsForStore || !admission.unstoredReplies?.size || !holdsReply(value, admission.unstoredReplies)) return
  const text = `'${group}' has passed the reply of ctx.later() to ${call} before its turn was stored`
  core.stateChecks.warnOnce(cell, `${text}, so a crash could undo an answered call; ${ADVICE}`)
}

function holdsReply(value: unknown, askers: Iterable<Asker>): boolean {
  // A set visits what is added while it is iterated, and each object once.
  const parts = new Set([value])
  for (const part of parts) {
    for (const child of childrenOf(part)) parts.add(child)
    if (!(part instanceof DeferredReply)) continue
    const [thread, number] = DeferredReply.parts(part)
    for (const asker of askers) {
      const own = asker.handle()
      if (thread === own.thread && number === own.number) return true
    }
  }
  return false
}

function childrenOf(value: unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return []
  const serializer = serializerOf(value)
  if (serializer !== undefined) return isCodec(serializer) ? [serializer.pack(value, undefined)] : []
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return value
  const fields: unknown[] = Object.values(value)
  return value instanceof Error ? [...fields, value.cause] : fields
}
