// Refuses a program's tells and asks in their sender, once waiting messages have used up the budget of the process
// (core/message-budget.ts). Only there can a tell be refused without being lost.
//
// Invariants:
// - Only senders to actors with a backlog are refused at first, so the handlers that work it off can still call others.
// - A router counts as having the backlog of the actor that it has forwarded to, but only for that actor's key.
// - A refusal in a handler would waste the accepted message that it handles. So handlers have a reserve, and other code is
//   refused before that is used, also at the actors that feed a backlog.
// - Troupe's own messages, and those that only pass through this thread, are never refused.
import type { Address } from '../actors/address.ts'
import { routedCall } from '../actors/call.ts'
import { ROUTE } from '../actors/keyed-ref.ts'
import type { LiveActor } from '../actors/live-actor.ts'
import { ValueHasher } from '../actors/value-hash.ts'
import { handlerIn } from '../behaviors/built-in.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { isEssential, traitsOf } from '../behaviors/traits.ts'
import { type ActorId, MailboxFull, OVERLOAD, type TroupeError } from '../errors.ts'
import { inMessage } from '../actors/display-names.ts'
import {
  FEEDS_BACKLOG,
  HAS_BACKLOG,
  NEARLY_FULL_FLAG_INDEX,
  NO_BACKLOG,
  BACKPRESSURE_MEMORY_FRACTION,
} from '../message-budget.ts'
import type { Cell } from '../turns/cell.ts'
import type { MessagingThread } from './thread.ts'

/** How often a thread checks whether a receiver's backlog has cleared. */
const BACKLOG_CHECK_INTERVAL_MS = 20
/** `ref.ready()` waits while this share of the message memory is used, so that the tells after it find room. */
const MEMORY_FRACTION_TO_PAUSE_SENDERS = 0.95
/** The extra share of the message memory that sends from handlers may use, so that accepted work can finish. */
const EXTRA_MEMORY_FRACTION_FOR_HANDLERS = 0.1
const MAILBOX_FULL_ADVICE =
  'too many messages wait in this process, so this one was not sent. ' +
  'In a loop, write: if (i % 1000 === 0) await ref.ready(). For more room, set messageMemory in createSystem'

const isSentByHandler = (sender: LiveActor | undefined): sender is Cell =>
  sender !== undefined && (sender as Cell).extra?.run === undefined
const isRouted = ({ protocol }: Address, method: string): boolean => protocol.routesKeys && method === ROUTE
const routedKeyOf = (to: Address, method: string, argument: unknown): string | undefined =>
  isRouted(to, method) ? (argument as [key: string])[0] : undefined
/** Hashes an actor, or a key that it routes, to a number that is the same on all threads of a process. */
const backlogTableIdOf = ({ home, birth, serial }: Address, key?: string): number =>
  new ValueHasher(undefined).hash([home, birth, serial, key])

/** True if backpressure may refuse this handler's calls. False for internal ones, and those that keep or end leases. */
const isRefusable = (protocol: Protocol, handler: string): boolean =>
  !handler.startsWith('~') && !traitsOf(protocol)?.expendable?.includes(handler) && !isEssential(protocol, handler)

/** The bytes for one actor or key that were added to a long queue to its thread, since message memory became short. */
interface QueuedBytesForReceiver {
  readonly to: Address
  bytes: number
}

export class Backpressure {
  readonly #core: MessagingThread
  /**
   * The actors that this thread has marked as backlogged, by id, each with the function that gives its pressure now.
   */
  readonly #backlogLevelGettersByActor = new Map<number, () => number>()
  readonly #queuedBytesByReceiver = new Map<number, QueuedBytesForReceiver>()
  /** The counter to which the latest sent message will be charged, and the size of its queue before that message. */
  #lastSendAwaitingByteCount: { readonly queued: QueuedBytesForReceiver; readonly before: number } | undefined

  constructor(core: MessagingThread) {
    this.#core = core
  }

  /** Returns the error with which backpressure refuses this message, or undefined if it may be sent. */
  refusalOf(to: Address, owner: LiveActor | undefined, method: number, argument: unknown): TroupeError | undefined {
    const { platform, failures, groups } = this.#core
    const name = platform.methods.text(method)
    const key = routedKeyOf(to, name, argument)
    this.#countBytesOfPreviousSend(to, key)
    if (isSentByHandler(owner))
      this.#shareBacklogLevelWithThreads(backlogTableIdOf(owner.address), () =>
        Math.min(FEEDS_BACKLOG, this.#pressureOf(to, key)),
      )
    if (!this.#mustRefuseMessage(to, key, owner)) return undefined
    const handler = this.#refusableHandlerOf(to, owner, name, argument)
    if (handler === undefined) return undefined
    const group = isRouted(to, name) ? groups.groupOf(to) : undefined
    const actor = (group?.name ?? to.id) as ActorId
    const about = { actor, method: handler, ran: 'no' as const, cause: OVERLOAD }
    return failures.makeThrottled(() => new MailboxFull(`${inMessage(actor, handler)}: ${MAILBOX_FULL_ADVICE}`, about))
  }
  /** Resolves when backpressure no longer refuses messages for the actor. */
  async waitUntilAccepting(to: Address, owner: LiveActor | undefined, key: string | undefined): Promise<void> {
    const core = this.#core
    while (
      this.#mustRefuseMessage(core.routes.of(to), key, owner, MEMORY_FRACTION_TO_PAUSE_SENDERS) &&
      !core.phase.isStoppingAll
    )
      await new Promise<void>(done => core.later(BACKLOG_CHECK_INTERVAL_MS, done))
  }
  #mustRefuseMessage(to: Address, key: string | undefined, sender: LiveActor | undefined, maxShare = 1): boolean {
    const [reserve, refusedAt] = isSentByHandler(sender)
      ? [EXTRA_MEMORY_FRACTION_FOR_HANDLERS, HAS_BACKLOG]
      : [0, FEEDS_BACKLOG]
    const share = this.#core.platform.budget.refreshUsedMemoryFraction() - reserve
    // Refuse sends to a thread with a long queue early, so that a blocked thread cannot use up all message memory.
    if (
      share >= maxShare ||
      (share >= MEMORY_FRACTION_TO_PAUSE_SENDERS && this.#bytesQueuedFor(to) > this.#core.limits.paced.bytes)
    )
      return true
    return share >= BACKPRESSURE_MEMORY_FRACTION && this.#pressureOf(to, key) >= refusedAt
  }
  /** An actor's backpressure level. It has a backlog if many messages wait in its mailbox, or here on their way. */
  #pressureOf(to: Address, key: string | undefined): number {
    const { platform, limits } = this.#core
    const id = backlogTableIdOf(to, key)
    const waiting = Math.min(this.#queuedBytesByReceiver.get(id)?.bytes ?? 0, this.#bytesQueuedFor(to))
    if (waiting > limits.paced.bytes / 2) return HAS_BACKLOG
    return Math.max(
      platform.budget.backlogLevelOf(id),
      key === undefined ? NO_BACKLOG : this.#pressureOf(to, undefined),
    )
  }
  /** The bytes that are queued on this thread for an actor, or for other actors on that actor's thread. */
  #bytesQueuedFor(to: Address): number {
    const { platform, routes } = this.#core
    return to.cell !== undefined
      ? 0
      : (to.route?.heldBytes ?? 0) + (platform.bytesQueuedForThread?.(routes.threadIdOf(to)) ?? 0)
  }
  /** Charges the previous message by the growth of its queue, as a message's size is known only once it is sent. */
  #countBytesOfPreviousSend(to: Address, key: string | undefined): void {
    const last = this.#lastSendAwaitingByteCount
    if (last !== undefined) last.queued.bytes += Math.max(0, this.#bytesQueuedFor(last.queued.to) - last.before)
    this.#lastSendAwaitingByteCount = undefined
    const before = this.#bytesQueuedFor(to)
    if (before <= this.#core.limits.paced.bytes) return
    this.#scheduleBacklogCheck()
    const id = backlogTableIdOf(to, key)
    if (!this.#queuedBytesByReceiver.has(id)) this.#queuedBytesByReceiver.set(id, { to, bytes: 0 })
    this.#lastSendAwaitingByteCount = { queued: this.#queuedBytesByReceiver.get(id)!, before }
  }
  /** Returns the handler that a message calls, or undefined if the message must not be refused. */
  #refusableHandlerOf(
    to: Address,
    owner: LiveActor | undefined,
    method: string,
    argument: unknown,
  ): string | undefined {
    // Never refuse a send of an internal actor, or of a replicated one, whose replicas must all run the turn alike.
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

  /** Marks an actor as backlogged. Called if message memory is short, and its mailbox is over the `ready()` limit. */
  markBacklogged(cell: Cell): void {
    this.#shareBacklogLevelWithThreads(backlogTableIdOf(cell.address), () =>
      cell.hasBacklog ? HAS_BACKLOG : NO_BACKLOG,
    )
  }
  /** Passes a receiver's backpressure on to the router that forwards to it. Called while message memory is short. */
  propagateBackpressure({ address, turn }: Cell, to: Address, method: number, argument: unknown): void {
    const key = routedKeyOf(to, this.#core.platform.methods.text(method), argument)
    this.#countBytesOfPreviousSend(to, key)
    this.#shareBacklogLevelWithThreads(
      backlogTableIdOf(address, turn && routedKeyOf(address, turn.method.name, turn.argument)),
      () => this.#pressureOf(to, key),
    )
  }
  /** Publishes an actor's backpressure to all threads, unless an equal or higher level is published already. */
  #shareBacklogLevelWithThreads(actor: number, pressureNow: () => number): void {
    const { budget } = this.#core.platform
    const pressure = pressureNow()
    if (pressure <= (this.#backlogLevelGettersByActor.get(actor)?.() ?? NO_BACKLOG)) return
    this.#scheduleBacklogCheck()
    this.#backlogLevelGettersByActor.set(actor, pressureNow)
    budget.markBacklogLevel(actor, pressure)
    budget.publishBackloggedActorCount(this.#backlogLevelGettersByActor.size)
  }
  /** Starts the periodic check of backlogs, unless it is running. Call it before recording a new backlog. */
  #scheduleBacklogCheck(): void {
    if (this.#backlogLevelGettersByActor.size + this.#queuedBytesByReceiver.size === 0)
      this.#core.later(BACKLOG_CHECK_INTERVAL_MS, () => this.#checkBacklogs())
  }
  #checkBacklogs(): void {
    const { budget } = this.#core.platform
    for (const [id, { to }] of this.#queuedBytesByReceiver)
      if (budget.words[NEARLY_FULL_FLAG_INDEX] === 0 || this.#bytesQueuedFor(to) <= this.#core.limits.paced.bytes)
        this.#queuedBytesByReceiver.delete(id)
    for (const [actor, pressureNow] of this.#backlogLevelGettersByActor) {
      if (budget.words[NEARLY_FULL_FLAG_INDEX] !== 0 && pressureNow() !== NO_BACKLOG) continue
      this.#backlogLevelGettersByActor.delete(actor)
      budget.markBacklogLevel(actor, NO_BACKLOG)
    }
    // Publish all backlogs again, as an actor that hashes to the same shared-memory slot may have cleared that slot.
    for (const [actor, pressureNow] of this.#backlogLevelGettersByActor) budget.markBacklogLevel(actor, pressureNow())
    budget.publishBackloggedActorCount(this.#backlogLevelGettersByActor.size)
    if (this.#backlogLevelGettersByActor.size + this.#queuedBytesByReceiver.size > 0)
      this.#core.later(BACKLOG_CHECK_INTERVAL_MS, () => this.#checkBacklogs())
  }
}
