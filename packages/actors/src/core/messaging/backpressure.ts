// Refuses a program's tells and asks in their sender, once waiting messages have used up the budget of the process
// (core/message-budget.ts). Only there can a tell be refused without being lost.
//
// Invariants:
// - Only senders to actors with a backlog are refused at first, so the handlers that work it off can still call others.
// - A router counts as having the backlog of the actor that it has forwarded to.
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
import { IS_TIGHT, TIGHT_SHARE } from '../message-budget.ts'
import type { Cell } from '../turns/cell.ts'
import type { MessagingThread } from './thread.ts'

/** How often a thread checks whether a backlog is gone. */
const CHECK_INTERVAL_MS = 20
/** `ready()` waits while this share of the budget is used, so that the tells that follow it have room. */
const READY_SHARE = 0.95
const ADVICE =
  'too many messages wait in this process, so this one was not sent. ' +
  'In a loop, write: if (i % 1000 === 0) await ref.ready(). For more room, set messageMemory in createSystem'

const isRouted = ({ protocol }: Address, method: string): boolean => protocol.routesKeys && method === ROUTE

/** False for Troupe's own handlers, and for those that keep or end a lease. */
const isRefusable = (protocol: Protocol, handler: string): boolean =>
  !handler.startsWith('~') && !traitsOf(protocol)?.expendable?.includes(handler) && !isEssential(protocol, handler)

export class Backpressure {
  readonly #core: MessagingThread
  /** The actors of this thread that are marked as having a backlog, each with the test whether it still has. */
  readonly #marked = new Map<Address, () => boolean>()

  constructor(core: MessagingThread) {
    this.#core = core
  }

  /** Returns the error for a message that must not be sent now. */
  refusalOf(to: Address, owner: LiveActor | undefined, method: number, argument: unknown): TroupeError | undefined {
    if (!this.#isFull(to)) return undefined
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
  async untilRoom(to: Address): Promise<void> {
    const core = this.#core
    while (this.#isFull(core.routes.of(to), READY_SHARE) && !core.phase.isStoppingAll)
      await new Promise<void>(done => core.later(CHECK_INTERVAL_MS, done))
  }
  #isFull(to: Address, maxShare = 1): boolean {
    const share = this.#core.platform.budget.measure()
    return share >= maxShare || (share >= TIGHT_SHARE && this.#hasBacklog(to))
  }
  /** True if many messages wait in the actor's mailbox, or on this thread for their way to it. */
  #hasBacklog(to: Address): boolean {
    const { platform, routes, limits } = this.#core
    if (platform.budget.isMarked(to)) return true
    if (to.cell !== undefined) return false
    const waiting = (to.route?.heldBytes ?? 0) + (platform.backlogTo?.(routes.threadIdOf(to)) ?? 0)
    return waiting > limits.paced.bytes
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
    if (!this.#marked.has(cell.address)) this.#mark(cell.address, () => cell.hasBacklog)
  }
  /** Called while the budget is tight, for each message that `router` forwards. */
  noteForward(router: Address, to: Address): void {
    if (!this.#marked.has(router) && this.#hasBacklog(to)) this.#mark(router, () => this.#hasBacklog(to))
  }
  #mark(actor: Address, hasBacklog: () => boolean): void {
    const { budget } = this.#core.platform
    if (this.#marked.size === 0) this.#core.later(CHECK_INTERVAL_MS, () => this.#check())
    this.#marked.set(actor, hasBacklog)
    budget.mark(actor, true)
    budget.publishMarkCount(this.#marked.size)
  }
  #check(): void {
    const { budget } = this.#core.platform
    for (const [actor, hasBacklog] of this.#marked) {
      if (budget.words[IS_TIGHT] !== 0 && hasBacklog()) continue
      this.#marked.delete(actor)
      budget.mark(actor, false)
    }
    // A mark may have been cleared for another actor that shares it.
    for (const actor of this.#marked.keys()) budget.mark(actor, true)
    budget.publishMarkCount(this.#marked.size)
    if (this.#marked.size > 0) this.#core.later(CHECK_INTERVAL_MS, () => this.#check())
  }
}
