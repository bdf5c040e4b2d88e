// Gives the waiting messages of a key's actor back to its router, if that has not asked for the end. A key outlives its
// actors, so the messages go to the next one.
//
// Invariants:
// - The router holds the key's later messages from the same step on, so the key's messages keep their order.
// - An actor that has taken no message gives none back, nor does one that a fault ends. Either could repeat for ever.
// - What the actor has sent to itself ends with it.
import { Address } from '../actors/address.ts'
import { argumentList } from '../actors/caller.ts'
import { ROUTE } from '../actors/keyed-ref.ts'
import { hasCaller, ONCE } from '../behaviors/built-in.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Parcel } from '../frames/frame.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, ONE_ARGUMENT, PARCEL } from '../frames/message.ts'
import type { Cell } from '../turns/cell.ts'
import type { Mailbox, TakenMessage } from '../turns/queues/mailbox.ts'
import { threadOf } from './thread.ts'

/** Makes a router on this thread hold the messages for this actor's key. Returns it, unless it held them already. */
export function holdAtRouter(cell: Cell): Cell | undefined {
  const key = cell.extra?.as?.key
  if (key === undefined || cell.parent === undefined) return undefined
  const { directory, routes, phase } = threadOf(cell)
  const router = directory.at(routes.of(cell.parent))
  if (router?.status !== 'running' || phase.isStopping || phase.isRetired) return undefined
  return traitsOf(router.address.protocol)?.holdKey?.(router.state as never, key, cell.address.id) ? router : undefined
}

/** Called as a key's actor begins to stop. What stays in its queues becomes dead letters. */
export function returnToRouter(cell: Cell, why: 'stopped' | 'faulted'): void {
  const router = holdAtRouter(cell)
  const { core, extra, mailbox } = cell
  if (router === undefined || why === 'faulted' || !extra!.hasTakenMessage) return
  const routed = [extra!.interleavedQueue, mailbox].flatMap(queue =>
    queue === undefined ? [] : takeRouted(cell, queue),
  )
  if (routed.length === 0) return
  threadOf(cell).closeStages.accepted.hasReturned = true
  const queue = (router.extra!.interleavedQueue ??= core.newMailbox())
  for (const [message, bytes, trace] of routed.toReversed()) queue.unshift(message, bytes, trace)
  core.scheduler.enqueue(router)
}

type Routed = [message: TakenMessage, bytes: number, trace: unknown]

/** Empties a queue, and returns the calls of others in the form in which the router has received them. */
function takeRouted(cell: Cell, queue: Mailbox): Routed[] {
  const { core, address, extra } = cell
  const { methods, codec } = core.platform
  const routed: Routed[] = []
  while (queue.count > 0) {
    const [message, { bytes }] = [{} as TakenMessage, queue]
    queue.take(message)
    const { head, from, argument } = message
    const method = methods.text(head >> METHOD_SHIFT)
    const isCall = !method.startsWith('~') || method === ONCE || hasCaller(method)
    if (!isCall || (from instanceof Address ? from : from?.sender)?.equals(address) === true) {
      core.undeliverable(address, head, from, 'stopped', argument)
      continue
    }
    try {
      const parcel = (head & PARCEL) === 0 ? undefined : (argument as Parcel)
      const value = parcel === undefined ? argument : codec.decode(parcel.bytes, parcel.start, parcel.end, cell)
      message.argument = [extra!.as!.key, method, ...argumentList(head & (ONE_ARGUMENT | MANY_ARGUMENTS), value)]
      message.head = (methods.intern(ROUTE) << METHOD_SHIFT) | MANY_ARGUMENTS | (head & ASKED)
      routed.push([message, bytes - queue.bytes, queue.takenTrace])
    } catch {
      core.undeliverable(address, head, from, 'unreadable')
    }
  }
  return routed
}
