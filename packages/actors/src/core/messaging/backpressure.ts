// Refuses a program's tells and asks in their sender, once waiting messages have used up the budget of the process
// (core/message-budget.ts). Only there can a tell be refused without being lost.
//
// Invariants:
// - Only senders to actors with a backlog are refused at first, so the handlers that work it off can still call others.
// - A router counts as having the backlog of the actor that it has forwarded to.
// - A refusal in a handler would waste the accepted message that it handles. So handlers have a reserve, and other code is
//   refused before that is used, also at the actors that feed a backlog.
// - Troupe's own messages, and those that only pass through this thread, are never refused.
import type { Address } from '../actors/address.ts'
import { routedCall } from '../actors/call.ts'
import { ROUTE } from '../actors/keyed-ref.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import { handlerIn } from '../behaviors/built-in.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { isEssential, traitsOf } from '../behaviors/traits.ts'
import { type ActorId, MailboxFull, OVERLOAD, type TroupeError } from '../errors.ts'
import { inMessage } from '../actors/display-names.ts'
import { FEEDS_BACKLOG, HAS_BACKLOG, IS_TIGHT, NO_BACKLOG, TIGHT_SHARE } from '../message-budget.ts'
import type { Cell } from '../turns/cell.ts'
import type { MessagingThread } from './thread.ts'

/** How often a thread checks whether a backlog is gone. */
const CHECK_INTERVAL_MS = 20
/** `ready()` waits while this share of the budget is used, so that the tells that follow it have room. */
const READY_SHARE = 0.95
/** Each limit is higher by this share of the budget for a handler. */
const HANDLER_RESERVE = 0.1
const ADVICE =
  'too many messages wait in this process, so this one was not sent. ' +
  'In a loop, write: if (i % 1000 === 0) await ref.ready(). For more room, set messageMemory in createSystem'

const isHandler = (sender: LiveActor | undefined): sender is Cell =>
  sender !== undefined && (sender as Cell).extra?.run === undefined
const isRouted = ({ protocol }: Address, method: string): boolean => protocol.routesKeys && method === ROUTE

/** False for Troupe's own handlers, and for those that keep or end a lease. */
const isRefusable = (protocol: Protocol, handler: string): boolean =>
  !handler.startsWith('~') && !traitsOf(protocol)?.expendable?.includes(handler) && !isEssential(protocol, handler)

export class Backpressure {
  readonly #core: MessagingThread
  /** The actors of this thread that are marked, each with the function that gives its pressure now. */
  readonly #marked = new Map<Address, () => number>()

  constructor(core: MessagingThread) {
    this.#core = core
  }

  /** Returns the error for a message that must not be sent now. */
  refusalOf(to: Address, owner: LiveActor | undefined, method: number, argument: unknown): TroupeError | undefined {
    if (isHandler(owner)) this.#mark(owner.address, () => Math.min(FEEDS_BACKLOG, this.#pressureOf(to)))
    if (!this.#isFull(to, owner)) return undefined
    const { platform, failures, groups } = this.#core
    const name = platform.methods.text(method)
    const handler = this.#userHandlerOf(to, owner, name, argument)
    if (handler === undefined) return undefined
    const group = isRouted(to, name) ? groups.groupOf(to) : undefined
    const actor = (group?.name ?? to.id) as ActorId
    const about = { actor, method: handler, ran: 'no' as const, cause: OVERLOAD }
    return failures.makeThrottled(() => new MailboxFull(`${inMessage(actor, handler)}: ${ADVICE}`, about))
  }
  /** Resolves when messages for the actor are no longer refused. */
  async untilRoom(to: Address, owner: LiveActor | undefined): Promise<void> {
    const core = this.#core
    while (this.#isFull(core.routes.of(to), owner, READY_SHARE) && !core.phase.isStoppingAll)
      await new Promise<void>(done => core.later(CHECK_INTERVAL_MS, done))
  }
  #isFull(to: Address, sender: LiveActor | undefined, maxShare = 1): boolean {
    const [reserve, refusedAt] = isHandler(sender) ? [HANDLER_RESERVE, HAS_BACKLOG] : [0, FEEDS_BACKLOG]
    const share = this.#core.platform.budget.measure() - reserve
    return share >= maxShare || (share >= TIGHT_SHARE && this.#pressureOf(to) >= refusedAt)
  }
  /** An actor has a backlog if many messages wait in its mailbox, or on this thread for their way to it. */
  #pressureOf(to: Address): number {
    const { platform, routes, limits } = this.#core
    if (to.cell === undefined) {
      const waiting = (to.route?.heldBytes ?? 0) + (platform.backlogTo?.(routes.threadIdOf(to)) ?? 0)
      if (waiting > limits.paced.bytes) return HAS_BACKLOG
    }
    return platform.budget.pressureOf(to)
  }
  /** Returns the handler that a message calls, or undefined if the message must not be refused. */
  #userHandlerOf(to: Address, owner: LiveActor | undefined, method: string, argument: unknown): string | undefined {
    // All replicas of a replicated actor must run its turn alike.
    if (owner?.extra?.recorded !== undefined || (owner && traitsOf(owner.address.protocol)?.internal)) return undefined
    const { protocol } = to
    const traits = traitsOf(protocol)
    const isPool = traits?.router === true && !protocol.routesKeys
    if (traits?.internal === true && !isRouted(to, method) && !isPool) return undefined
    if (!isRouted(to, method)) return isRefusable(protocol, handlerIn(method)) ? handlerIn(method) : undefined
    const routed = argument as [key: string, ...call: unknown[]]
    const { handler } = routedCall(routed)
    const ofKeys = this.#core.groups.groupOf(to)?.refsProtocol ?? protocol
    return isRefusable(ofKeys, handler) && !isEssential(protocol, routed[0]) ? handler : undefined
  }

  /** Called while the budget is tight, for an actor whose mailbox is beyond its paced limits. */
  noteBacklog(cell: Cell): void {
    this.#mark(cell.address, () => (cell.hasBacklog ? HAS_BACKLOG : NO_BACKLOG))
  }
  /** Called while the budget is tight, for each message that `router` forwards. */
  noteForward(router: Address, to: Address): void {
    this.#mark(router, () => this.#pressureOf(to))
  }
  /** Marks an actor, unless it has as high a pressure already. */
  #mark(actor: Address, pressureNow: () => number): void {
    const { budget } = this.#core.platform
    const pressure = pressureNow()
    if (pressure <= (this.#marked.get(actor)?.() ?? NO_BACKLOG)) return
    if (this.#marked.size === 0) this.#core.later(CHECK_INTERVAL_MS, () => this.#check())
    this.#marked.set(actor, pressureNow)
    budget.mark(actor, pressure)
    budget.publishMarkCount(this.#marked.size)
  }
  #check(): void {
    const { budget } = this.#core.platform
    for (const [actor, pressureNow] of this.#marked) {
      if (budget.words[IS_TIGHT] !== 0 && pressureNow() !== NO_BACKLOG) continue
      this.#marked.delete(actor)
      budget.mark(actor, NO_BACKLOG)
    }
    // A mark may have been cleared for another actor that shares it.
    for (const [actor, pressureNow] of this.#marked) budget.mark(actor, pressureNow())
    budget.publishMarkCount(this.#marked.size)
    if (this.#marked.size > 0) this.#core.later(CHECK_INTERVAL_MS, () => this.#check())
  }
}
