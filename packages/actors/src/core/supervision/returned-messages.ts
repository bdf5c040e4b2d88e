// Gives the waiting messages of a key's actor back to its router, if the actor ends of its own accord. A key outlives its
// actors, so the messages go to the next one. A `stop()` that is under way goes on with that one.
//
// Invariants:
// - The router holds the key's later messages before any return, so the key's messages keep their order. A router that is
//   moving or elsewhere is asked for that. It confirms with a `stop()`, which arrives behind all that it has forwarded.
// - An actor that has taken no message gives none back, nor does one that a fault ends. Either could repeat for ever.
// - What the actor has sent to itself ends with it.
import { Address } from '../actors/address.ts'
import { argumentList } from '../actors/caller.ts'
import { fenceTo } from '../actors/gate.ts'
import { ROUTE } from '../actors/keyed-ref.ts'
import { ActorRef } from '../actors/ref.ts'
import {
  KEY_ACTOR_STOPPING,
  FLUSH,
  hasCaller,
  HEARD,
  ONCE,
  RETURNED_MESSAGE_METHOD,
  WAKE,
} from '../behaviors/built-in.ts'
import { traitsOf } from '../behaviors/traits.ts'
import type { Parcel } from '../frames/frame.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT, ONE_ARGUMENT, PARCEL } from '../frames/message.ts'
import type { Cell } from '../turns/cell.ts'
import type { Extra } from '../turns/extra.ts'
import type { Mailbox, TakenMessage } from '../turns/queues/mailbox.ts'
import { DEFAULT_WORK_LIMIT_MS } from './settling.ts'
import { threadOf } from './thread.ts'

function localRouterOf(cell: Cell): Cell | undefined {
  if (cell.extra?.as === undefined || cell.parent === undefined) return undefined
  const { directory, routes, phase } = threadOf(cell)
  const router = directory.at(routes.of(cell.parent))
  return router?.status !== 'running' || phase.isStopping || phase.isRetired ? undefined : router
}

/** Makes a local router hold back messages for this stopping actor's key. False if it already does, or cannot. */
export function askRouterToPauseDelivery(cell: Cell, router = localRouterOf(cell)): boolean {
  const holdKey = router && traitsOf(router.address.protocol)?.holdKey
  return holdKey?.(router!.state as never, cell.extra!.as!.key, cell.address.id) === true
}

/** Records that a key's actor stops by its own decision, so a concurrent `ref.stop()` does not drop its messages. */
export function markSelfInitiatedStop(cell: Cell): NonNullable<Extra['stop']> {
  const stop = cell.extra!.ensureStop()
  stop.isEarly ||= !stop.isImmediate
  return stop
}

const isSelfInitiatedStop = ({ stop, hasRequestedOwnStop }: Extra): boolean =>
  stop?.isEarly === true || hasRequestedOwnStop

/** True if a key's actor must delay its stop until its router holds back new messages. `stop` is then called later. */
export function deferStopUntilDeliveryPaused(cell: Cell, stop: () => void): boolean {
  const { core, address, parent } = cell
  const extra = cell.extra!
  if (extra.stop === undefined || parent === undefined || core.phase.isStopping || core.phase.isRetired) return false
  if (extra.stop.requestToPauseDelivery !== undefined) return extra.stop.requestToPauseDelivery.status === 'asked'
  if (!isSelfInitiatedStop(extra) || traitsOf(parent.protocol)?.holdKey === undefined) return false
  // Just after the actor or its router has moved, messages between them may still be passing through the old thread.
  const router = localRouterOf(cell)
  if (router !== undefined && address.cell !== undefined && fenceTo(router, address) === undefined) return false
  const { promise: confirmed, resolve: confirm } = Promise.withResolvers<boolean>()
  extra.stop.requestToPauseDelivery = { status: 'asked', confirm }
  const request = [extra.as!.key, FLUSH, KEY_ACTOR_STOPPING, address.id]
  // Ask the router to hold back new messages for this key. A router of release 0.8.0 cannot, and replies undefined.
  new ActorRef(parent, undefined, { deadline: DEFAULT_WORK_LIMIT_MS }).askUnknown(ROUTE, request).then(
    isHeld => isHeld === true || confirm(false),
    () => confirm(false),
  )
  void confirmed.then(isHeld => {
    extra.stop!.requestToPauseDelivery!.status = isHeld ? 'held' : 'failed'
    stop()
  })
  return true
}

/** Gives a stopping actor's queued messages back to its router, for the key's next actor. The rest are dead letters. */
export function returnMessagesToRouter(cell: Cell, why: 'stopped' | 'faulted'): void {
  const extra = cell.extra!
  const { as, stop, transactions, hasDequeuedAnyMessage, interleavedQueue } = extra
  const router = localRouterOf(cell)
  const { holdKey, takeBackMail } = (cell.parent && traitsOf(cell.parent.protocol)) ?? {}
  const isReached = router !== undefined || stop?.requestToPauseDelivery?.status === 'held'
  const isUnasked = askRouterToPauseDelivery(cell, router)
  const keepsMail =
    why !== 'faulted' && (isUnasked || (isReached && isSelfInitiatedStop(extra) && !!(holdKey ?? takeBackMail)))
  const work = transactions?.takeWorkForNextActivation(keepsMail)
  if (!keepsMail || (!hasDequeuedAnyMessage && work === undefined)) return
  // Only calls that the router can route are returned to it. Events are returned only if their subscriptions continue.
  const isKept = (method: string): boolean =>
    method === HEARD ? work !== undefined : takeBackMail !== undefined || isUserCall(method)
  const routed = [interleavedQueue, cell.mailbox].flatMap(queue =>
    queue ? dequeueRoutedCalls(cell, queue, isKept) : [],
  )
  if (work !== undefined) {
    const argument = [as!.key, WAKE, cell.core.copyFor(work, cell.core)]
    routed.unshift([{ head: routeMessageHeader(cell), from: undefined, argument }, 0, undefined])
  }
  if (routed.length === 0) return
  threadOf(cell).closeStages.accepted.hasReturned = true
  if (router === undefined) return sendToRemoteRouter(cell, routed)
  if (takeBackMail === undefined) return requeueAtLocalRouter(router, as!.key, routed)
  const mail = routed.map(([message]) => createRedelivery(router, message))
  takeBackMail(router.state as never, as!.key, cell.address.id, mail)
}
const isUserCall = (method: string): boolean => !method.startsWith('~') || method === ONCE || hasCaller(method)
const routeMessageHeader = ({ core }: Cell): number =>
  (core.platform.methods.intern(ROUTE) << METHOD_SHIFT) | MANY_ARGUMENTS

function requeueAtLocalRouter(router: Cell, key: string, routed: readonly RoutedMessage[]): void {
  const { core, extra } = router
  extra!.parked?.release(key) // a stop and the messages behind it must be parked again, after these
  const queue = (extra!.interleavedQueue ??= core.newMailbox())
  for (const [message, bytes, trace] of routed.toReversed()) queue.unshift(message, bytes, trace)
  core.scheduler.enqueue(router)
}
/** Sends a stopping actor's queued messages back to its router on another thread, ahead of the notice of its end. */
function sendToRemoteRouter(cell: Cell, routed: readonly RoutedMessage[]): void {
  const { core, address, parent, extra } = cell
  const send = (): void => {
    for (const [{ head, from, argument }] of routed) {
      const [key, ...call] = argument as unknown[]
      core.forward(parent!, cell, head, from, [key, RETURNED_MESSAGE_METHOD, address.id, ...call])
    }
  }
  if (extra!.transactions === undefined) send()
  else extra!.transactions.bypass(send)
}
function createRedelivery(router: Cell, { head, from, argument }: TakenMessage): (to: unknown) => void {
  const [, method, ...args] = argument as [key: string, method: string, ...args: unknown[]]
  return to => (to as ActorRef).sendForward(router, from, (head & ASKED) !== 0, method, args)
}

type RoutedMessage = [message: TakenMessage, bytes: number, trace: unknown]

/** Empties a stopping actor's queue, and returns the calls of other senders in the form that its router accepts. */
function dequeueRoutedCalls(cell: Cell, queue: Mailbox, isKept: (method: string) => boolean): RoutedMessage[] {
  const { core, address, extra } = cell
  const { methods, codec } = core.platform
  const routed: RoutedMessage[] = []
  while (queue.count > 0) {
    const [message, { bytes }] = [{} as TakenMessage, queue]
    queue.take(message)
    const { head, from, argument } = message
    const method = methods.text(head >> METHOD_SHIFT)
    if (!isKept(method) || (from instanceof Address ? from : from?.sender)?.equals(address) === true) {
      core.undeliverable(address, head, from, 'stopped', argument)
      continue
    }
    try {
      const parcel = (head & PARCEL) === 0 ? undefined : (argument as Parcel)
      const value = parcel === undefined ? argument : codec.decode(parcel.bytes, parcel.start, parcel.end, cell)
      message.argument = [extra!.as!.key, method, ...argumentList(head & (ONE_ARGUMENT | MANY_ARGUMENTS), value)]
      message.head = routeMessageHeader(cell) | (head & ASKED)
      routed.push([message, bytes - queue.bytes, queue.takenTrace])
    } catch {
      core.undeliverable(address, head, from, 'unreadable')
    }
  }
  return routed
}
