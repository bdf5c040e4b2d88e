// A tell from outside. Its caller gets the 202 only when the actor's mailbox has taken the message.
//
// Invariants: a message that is turned away, as by a full mailbox, is reported to its caller. A caller who waits for
// each 202 has its tells handled in order, also if they pass different gateways. The 202 does not wait for the handler.
// Only an ask learns of its rejection, so a message that might be turned away travels as one. Nobody reads the
// reply.
import { randomUUID } from 'node:crypto'
import { type CallKey, RoutedRef } from '../core/actors/keyed-ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import { Expired, TroupeError } from '../core/errors.ts'
import type { Core } from '../core/thread/core.ts'
import { hasActor, hasCensus } from '../hosting/census.ts'
import type { Visit } from './entrance.ts'
import { discardReply } from './streamed-reply.ts'

/** How long the message may wait in the mailbox before it becomes a dead letter. */
const MAILBOX_TIMEOUT_MS = 3_600_000
/** How long to wait for a rejection from a group that cannot confirm a message. */
const UNCONFIRMED_WAIT_MS = 250

export interface Tell {
  readonly args: readonly unknown[]
  readonly key: CallKey | undefined
  /** Settles when a file in pieces has arrived. The request must stay open until then. */
  readonly upload: Promise<void> | undefined
  readonly timeoutMs: number
}

type Methods<Result> = Record<string, (...args: readonly unknown[]) => Result>

/** Resolves when the actor has the message. Rejects if it was turned away, or if that is not known in time. */
export async function deliver(core: Core, { ref, shown, who }: Visit, tell: Tell): Promise<void> {
  const { name, isRead } = shown!
  const { args, timeoutMs } = tell
  if (ref instanceof RoutedRef && ref.remembers && !isRead && core.sites.keyedFor > 0) {
    const key: CallKey = { ...(tell.key ?? { key: randomUUID(), age: undefined }), isTell: true }
    const to = ref.with({ deadline: timeoutMs, caller: who }) as RoutedRef
    return await to.askUnder(key, name, args).then(discardReply, unlessItRan)
  }
  if (tell.upload === undefined && isCertainToAccept(core, ref))
    return (ref.with({ caller: who }).tell as Methods<void>)[name]!(...args)
  const to = ref.with({ deadline: MAILBOX_TIMEOUT_MS, caller: who })
  const handled = (to.ask as Methods<Promise<unknown>>)[name]!(...args).then(discardReply, unlessItRan)
  await Promise.race([handled, Promise.all([arrival(core, ref, timeoutMs), tell.upload])])
}

/** Follows the message with a question on the same way. A rejection of the message comes back before its answer. */
async function arrival(core: Core, ref: ActorRef, timeoutMs: number): Promise<void> {
  try {
    if (ref instanceof RoutedRef) await (hasCensus(ref) ? hasActor(ref, timeoutMs) : core.sleep(UNCONFIRMED_WAIT_MS))
    else if (ref.address.cell === undefined) await core.calls.flush(ref.address, core.platform.now() + timeoutMs)
  } catch {
    throw new Expired('the actor has not confirmed the message', { ran: 'unknown' })
  }
}
/** Whether the actor is on this thread, and nothing can make it turn a message away. */
function isCertainToAccept(core: Core, ref: ActorRef): boolean {
  const cell = ref instanceof RoutedRef || ref.address.cell === undefined ? undefined : core.directory.at(ref.address)
  if (cell?.status !== 'running' || cell.extra?.draining === true) return false
  return !cell.mailbox?.count && !cell.extra?.aside?.count
}

/** Who tells does not learn how the handler has ended. */
function unlessItRan(error: unknown): void {
  if (!(error instanceof TroupeError) || error.ran !== 'yes') throw error
}
