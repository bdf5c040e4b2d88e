// Refuses the asks that are too many for an actor or for its whole thread, and counts all refusals of that thread.
//
// Invariants:
// - Only users' asks are refused, and before their turn. The sender of a tell could not try again.
// - Nothing here runs until an ask has waited for LONG_WAIT_SHARE of its time.
import type { Asker } from '../../actors/ask.ts'
import { readCall, type RoutedCall, routedCall } from '../../actors/call.ts'
import { inMessage } from '../../actors/display-names.ts'
import { ROUTE } from '../../actors/keyed-ref.ts'
import { JOIN } from '../../behaviors/built-in.ts'
import type { Protocol } from '../../behaviors/protocol.ts'
import { isEssential, traitsOf } from '../../behaviors/traits.ts'
import { hasCause, MailboxFull, OVERLOAD, TroupeError } from '../../errors.ts'
import { METHOD_SHIFT } from '../../frames/message.ts'
import type { Cell } from '../cell.ts'
import type { TurnThread } from '../thread.ts'
import type { Turn } from '../turn.ts'
import { Backlog } from './backlog.ts'
import { Congestion, LONG_WAIT_SHARE, type Waiter } from './congestion.ts'

/** What there was too little of: memory, or the time of one of the others. */
export type Shortage = 'actor' | 'thread' | 'offload' | 'lock' | 'replicas' | 'store' | 'door' | 'memory'

export const isOverload = (error: unknown): error is TroupeError =>
  error instanceof TroupeError && error.cause === OVERLOAD
/** True for a refusal, and for an error in which code has wrapped refusals, as `Promise.any` does. */
export const isCausedByOverload = (error: unknown): boolean =>
  hasCause(error, cause => isOverload(cause) || (cause instanceof AggregateError && hasOnlyRefusals(cause)))
const hasOnlyRefusals = ({ errors }: AggregateError): boolean =>
  errors.length > 0 && errors.every(error => hasCause(error, isOverload))

/** How often the asks that wait for the thread are counted. That visits each actor that is ready. */
const RECOUNT_MS = 100
/** How long a shortage is reported after the last refusal. */
const REPORTED_MS = 10_000

export class Shedder {
  readonly refusals: Partial<Record<Shortage, number>> = {}
  readonly backlog: Backlog
  readonly #core: TurnThread
  readonly #threadCongestion: Congestion
  /** The asks to actors that wait for the thread, as last counted, less those taken since. */
  #readyAsks = 0
  #countedAt = -Infinity
  #served = 0
  #latest: Shortage | undefined = undefined
  #latestAt = -Infinity

  constructor(core: TurnThread) {
    this.#core = core
    this.backlog = new Backlog(core)
    this.#threadCongestion = new Congestion(core)
  }

  /** What was short, if a call has been refused in the last few seconds. */
  get shortage(): Shortage | undefined {
    return this.#core.platform.now() - this.#latestAt < REPORTED_MS ? this.#latest : undefined
  }
  count(shortage: Shortage, refusals = 1): void {
    this.refusals[shortage] = (this.refusals[shortage] ?? 0) + refusals
    this.#latest = shortage
    this.#latestAt = this.#core.platform.now()
  }
  /** Returns the `cause` of an expiry that happens now. Without a backlog it is a fault, as of a slow handler or a deadlock. */
  causeOfExpiry(): string | undefined {
    return this.backlog.exists ? OVERLOAD : undefined
  }
  /** Fails an ask that is in no queue any more. */
  refuse(asker: Pick<Asker, 'fail'>, shortage: Shortage, makeError: () => TroupeError): void {
    this.count(shortage)
    asker.fail(this.#core.failures.makeThrottled(makeError))
  }

  /** Judges an ask that has waited long, just before its turn. Returns true if it is refused. */
  shedsQueued(cell: Cell, { head, from, argument }: Turn): boolean {
    const asker = from as Asker
    const { platform, scheduler } = this.#core
    if (!takesUserCalls(cell)) return false
    const now = platform.now()
    const size = cell.mailbox?.count ?? 0
    if (size > 0) this.backlog.note(now - asker.startedAt, now)
    if (asker.until <= now && size > 0) cell.ensureExtra().congestion ??= new Congestion(this.#core)
    const isActorBehind =
      cell.extra?.congestion?.refusesQueued(waiterOf(cell, head, asker, argument), now, size, cell.turns) === true
    // If the thread has been idle meanwhile, the ask has waited for something else, such as its actor or the store.
    const hasWaitedForThread = now - scheduler.busySince >= LONG_WAIT_SHARE * (asker.until - asker.startedAt)
    const isThreadBehind =
      hasWaitedForThread && this.#threadCongestion.refusesQueued(asker, now, this.#takeReadyAsk(now), this.#served)
    // After quick refusals the scheduler reads the clock seldom, so it would not see how long the next asks have waited.
    if (this.#threadCongestion.isOn(now) || cell.extra?.congestion?.isOn(now) === true) scheduler.expectLongTurn()
    if (asker.until <= now || asker.settled) return false
    const shortage = isActorBehind ? 'actor' : 'thread'
    if ((isActorBehind || isThreadBehind) && this.#sheds(cell, head, asker, argument, shortage)) return true
    this.#served = (this.#served + 1) | 0
    return false
  }

  /** Makes an ask that has waited long count as expired in the mailbox, if it expires during the turn that now starts. */
  watchEnd(cell: Cell, turn: Turn): void {
    if (!takesUserCalls(cell)) return
    const [asker, leftAt] = [turn.asker!, this.#core.platform.now()]
    turn.onLateEnd = now => {
      if (!cell.mailbox?.count) return
      ;(cell.ensureExtra().congestion ??= new Congestion(this.#core)).noteExpiry(asker, now, leftAt)
    }
  }

  /** Returns how many other asks wait for the thread. They are spread over many mailboxes, so this counts seldom. */
  #takeReadyAsk(now: number): number {
    const { scheduler } = this.#core
    if (scheduler.ready === 0) return (this.#readyAsks = 0)
    if (now - this.#countedAt < RECOUNT_MS) return (this.#readyAsks = Math.max(1, this.#readyAsks - 1))
    this.#countedAt = now
    this.#readyAsks = 0
    for (const { mailbox } of scheduler.waiting()) this.#readyAsks += mailbox?.asks ?? 0
    return this.#readyAsks
  }

  #sheds(cell: Cell, head: number, asker: Asker, argument: unknown, shortage: 'actor' | 'thread'): boolean {
    const call =
      refusableCall(cell, head, asker, argument) ?? (shortage === 'actor' ? laterJoin(cell, head, argument) : undefined)
    if (call === undefined) return false
    const { id } = cell.address
    const text = `${inMessage(id, call.handler)}: the ${shortage} is overloaded; try again later`
    this.refuse(asker, shortage, () => new MailboxFull(text, { actor: id, method: call.handler, cause: OVERLOAD }))
    return true
  }
}

/** Returns the call in an actor's message, if it may be refused. */
export function refusableCall(cell: Cell, head: number, asker: Asker, argument: unknown): RoutedCall | undefined {
  const call = callIn(cell, head, argument)
  const protocol = cell.extra?.group?.refsProtocol ?? cell.loaded!.protocol
  return call !== undefined && isRefusable(protocol, idOf(cell), call, asker) ? call : undefined
}

/** Returns the call of a transaction that holds another actor already. Only an actor with too many of those refuses it. */
function laterJoin(cell: Cell, head: number, argument: unknown): RoutedCall | undefined {
  const call = callIn(cell, head, argument)
  return call?.handler === JOIN && !isFirstJoin(idOf(cell), call.args) ? call : undefined
}
/** A later join is work that has begun, even if no actor has sent it. */
function waiterOf(cell: Cell, head: number, asker: Asker, argument: unknown): Waiter {
  if (laterJoin(cell, head, argument) === undefined) return asker
  return { startedAt: asker.startedAt, until: asker.until, sender: JOIN }
}

const idOf = ({ extra, address }: Cell): string => extra?.as?.id ?? address.id
const isFirstJoin = (id: string, [ids]: readonly unknown[]): boolean =>
  (ids as readonly string[] | undefined)?.[0] === id

/** Of Troupe's own actors, only a proxy with an `intake` does. Others pass a call on, to a queue that judges it. */
const takesUserCalls = ({ extra, loaded }: Cell): boolean =>
  (extra?.group !== undefined && extra.intake !== undefined) || traitsOf(loaded!.protocol)?.internal !== true

function callIn(cell: Cell, head: number, argument: unknown): RoutedCall | undefined {
  const method = cell.loaded?.methods[head >> METHOD_SHIFT]
  if (method === undefined || !takesUserCalls(cell)) return undefined
  const args = Array.isArray(argument) ? argument : []
  if (cell.extra?.group === undefined) return readCall(method.name, args)
  return method.name === ROUTE && !isEssential(cell.loaded!.protocol, args[0] as string) ? routedCall(args) : undefined
}

/** False for a call to the actor `id` that continues work of Troupe's, or keeps a lease. */
function isRefusable(protocol: Protocol, id: string, { handler, args, key }: RoutedCall, asker: Asker): boolean {
  // A transaction has begun once it holds its first actor.
  if (handler === JOIN) return isFirstJoin(id, args)
  if (handler === '' || handler.startsWith('~') || (key?.isTell === true && asker.sender !== undefined)) return false
  return !isEssential(protocol, handler)
}
