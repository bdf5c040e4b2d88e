// The feed service of one thread: the built-in feed handlers of every actor, the listener actor for code outside
// actors, and the periodic renewal that detects lost messages.
//
// Invariants:
// - The handlers are not part of a behavior's protocol. A node that lacks them answers with UnknownMethod.
// - Each thread has one listener, spawned for the first subscription that needs it. The listener never moves.
// - No timer runs while there are no subscriptions.
import { ActorRef } from '../actors/ref.ts'
import { type BehaviorValue, type Handler, source } from '../behaviors/definition.ts'
import { Cell } from '../turns/cell.ts'
import type { Context } from '../context/context.ts'
import { ActorStopped, InvalidCall, SystemClosed, UnknownMethod } from '../errors.ts'
import { FOLLOW, GONE, HEARD, UNFOLLOW } from '../behaviors/built-in.ts'
import { Feed, type FeedData, type FeedUpdateWire, type FollowRequestWire, isPoolMember, LISTENER } from './feed.ts'
import type { Identity } from '../actors/caller.ts'
import { Following, type FeedUpdate } from './following.ts'
import { follow, receiveUpdate, type SubscriptionData, unsubscribeAll } from './actor-subscriptions.ts'
import type { SubscriptionWire } from '../turns/actor-feed.ts'
import type { Asker } from '../actors/ask.ts'
import { tryConfirmSubscription } from './confirmation.ts'
import { Audience } from './audience.ts'
import type { ResumePoint } from './history.ts'
import { scopeOwner } from '../turns/scope-owner.ts'
import type { Method } from '../behaviors/protocol.ts'
import { addTraits } from '../behaviors/traits.ts'
import { type FeedThread, threadOf, ROUTER_TOKEN } from './thread.ts'

/**
 * The interval at which subscribers to an actor's events renew their subscriptions, to recover lost events and
 * messages.
 */
const RENEW_INTERVAL_MS = 10_000
/** The time from the loss of a thread or node until subscribers renew their event subscriptions. */
const RENEW_AFTER_LOSS_MS = 250
/** The delay before a request to unsubscribe from an actor's events is sent again after a failure. */
const UNFOLLOW_RETRY_MS = 2_000
/** The maximum number of attempts to tell an actor that a subscriber to its events has unsubscribed. */
const UNFOLLOW_TRIES = 150

const handlers: Record<string, Handler> = {
  [FOLLOW](ctx, ref, token, request) {
    const [context, cell] = contextAndCell(ctx)
    Feed.of(context, cell).follow(context, ref as ActorRef, token as number, request as FollowRequestWire)
  },
  [UNFOLLOW](ctx, ref, token) {
    ;(contextAndCell(ctx)[1].extra?.feed as Feed | undefined)?.unfollow(ref as ActorRef, token as number)
  },
  [GONE](ctx, ended) {
    ;(contextAndCell(ctx)[1].extra?.feed as Feed | undefined)?.gone((ended as { actor: string }).actor)
  },
  [HEARD](ctx, token, update) {
    const [context, cell] = contextAndCell(ctx)
    if (token === ROUTER_TOKEN) Feed.of(context, cell).relay(context.turn, update as FeedUpdateWire)
    else threadOf(cell).feeds.heard(cell, token as number | string, update as FeedUpdateWire, context.sender)
  },
}
const contextAndCell = (ctx: unknown): [Context, Cell] => [ctx as Context, (ctx as Context)[scopeOwner]()]

/**
 * The behavior of the hidden actor that receives other actors' events for code outside actors. It has only built-in
 * handlers.
 */
const listener: BehaviorValue = {
  name: LISTENER,
  version: 1,
  state: () => undefined,
  handlers: {},
  supervision: { onFault: 'resume' }, // an error from a program's callback must not stop the listener
  [source]: { url: '', name: LISTENER },
}
addTraits({ ...listener[source], handlers: [], traits: { label: 'event listener', internal: true } })

export class ThreadFeeds {
  readonly #core: FeedThread
  readonly #followings = new Map<number, Following>()
  /** The subscriptions of this thread's actors, by the id of their publisher. */
  readonly #audiences = new Map<string, Audience>()
  #lastToken = 0
  #listener: ActorRef | undefined
  #methods: readonly Method[] | undefined
  #cancel: (() => void) | undefined
  #due = Infinity
  #isAfterLoss = false
  /** The numeric id of the built-in method `~follow`, which subscribes to a feed. -1 until a behavior is loaded. */
  followMethodId = -1

  constructor(core: FeedThread) {
    this.#core = core
  }

  /** The built-in methods for event subscriptions, which every actor has in addition to its own handlers. */
  get methods(): readonly Method[] {
    return (this.#methods ??= Object.entries(handlers).map(([name, handler]) => {
      const id = this.#core.platform.methods.intern(name)
      if (name === FOLLOW) this.followMethodId = id
      return {
        id,
        name,
        handler,
        interleave: false,
        readonly: true,
        cancellable: false,
        limit: undefined,
        hasCaller: false,
      }
    }))
  }
  /** Returns the method number of a built-in handler for event subscriptions, or undefined for any other name. */
  methodNamed(name: string): number | undefined {
    return Object.hasOwn(handlers, name) ? this.#core.platform.methods.intern(name) : undefined
  }
  tryConfirmSubscription(cell: Cell, head: number, asker: Asker, argument: unknown): boolean {
    return tryConfirmSubscription(cell, head, asker, argument)
  }
  refOf(cell: Cell): ActorRef {
    return new ActorRef(cell.address, cell)
  }

  /**
   * Emits an event from an actor. Followers receive it once the turn has succeeded and, for a durable event, once
   * `store` has saved it. Throws NotSendable or InvalidCall.
   */
  say(ctx: Context, name: string, data: unknown, store?: ActorRef): void {
    const cell = ctx[scopeOwner]()
    const { turn } = ctx
    if (ctx.isReading) {
      const { id } = cell.address
      throw new InvalidCall(`${id}: a readonly handler changes nothing, so it cannot emit '${name}'`, { actor: id })
    }
    const transactions = cell.extra?.transactions
    if (transactions !== undefined) {
      transactions.emitting(name, data, store !== undefined)
      return Feed.of(ctx, cell).emit(undefined, name, data)
    }
    const hasTurn = turn !== undefined || cell.extra?.recorded !== undefined
    if (!hasTurn && store !== undefined) {
      const { id } = cell.address
      throw new InvalidCall(`${id}: '${name}' is durable: emit it in a handler, which ends once it is stored`, {
        actor: id,
      })
    }
    const feed = Feed.of(ctx, cell)
    feed.emit(turn, name, data, store, cell.extra?.recorded && ctx.now())
    if (hasTurn) return
    // Code that runs after its turn has ended publishes at once.
    feed.commit(undefined, false)
    feed.publish()
  }
  dismiss(ctx: Context, test: (who: Identity) => boolean): void {
    const cell = ctx[scopeOwner]()
    if (cell.extra?.feed !== undefined || isPoolMember(cell)) Feed.of(ctx, cell).dismiss(ctx.turn, test)
  }

  // ── programs ──────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Creates a subscription to the events of the actor `to`, for code outside actors, starting at `first`. The caller
   * must call its `begin`. Throws SystemClosed.
   */
  follow(
    to: ActorRef,
    first: ResumePoint,
    onUpdate: (update: FeedUpdate) => void,
    onFailure: (error: Error) => void,
  ): Following {
    const token = ++this.#lastToken
    const following = new Following({ to, self: this.#ensureListener(), token }, first, onUpdate, onFailure)
    this.#followings.set(token, following)
    this.#renewIn(RENEW_INTERVAL_MS)
    return following
  }
  end(following: Following): void {
    if (this.#followings.delete(following.token)) this.#unfollow(following, UNFOLLOW_TRIES)
  }
  /**
   * Sends UNFOLLOW, and retries until it is acknowledged. If it were lost, the actor would consider the follower's
   * clients present for ever.
   */
  #unfollow(following: Following, tries: number): void {
    following.end().catch((error: unknown) => {
      const isFinal = error instanceof ActorStopped || error instanceof UnknownMethod || this.#core.phase.isStoppingAll
      if (!isFinal && tries > 1) this.#core.later(UNFOLLOW_RETRY_MS, () => this.#unfollow(following, tries - 1))
    })
  }
  #ensureListener(): ActorRef {
    const core = this.#core
    if (core.phase.isStoppingAll) throw new SystemClosed('the system is closed, so nobody can be followed')
    if (this.#listener?.address.cell !== undefined) return this.#listener
    const loaded = core.behaviors.load(listener)
    const address = core.directory.next(loaded.protocol, core.platform.thread)
    const cell = new Cell(core, address, 'placed', undefined, undefined)
    // It serves the program of this process, so a drain neither moves nor reports it.
    cell.pinned = cell.ensureExtra().resident = true
    // On a worker it counts as a proxy, which an upgrade stops with the old thread.
    if (core.platform.thread !== 0) cell.extra!.group = core.groups.get(loaded.protocol, LISTENER)
    core.spawning.place(cell, loaded)
    core.directory.add(cell)
    return (this.#listener = new ActorRef(address, undefined))
  }

  // ── actors ────────────────────────────────────────────────────────────────────────────────────────────────────

  heard(cell: Cell, token: number | string, update: FeedUpdateWire, sender: ActorRef | undefined): void {
    if (typeof token === 'string') return this.#audiences.get(token)?.probeAnswered(update.at)
    if (cell.address !== this.#listener?.address) return receiveUpdate(cell, token, update, sender)
    const following = this.#followings.get(token)
    if (following !== undefined) following.take(update)
    else sender?.tellUnknown(UNFOLLOW, [this.#listener, token])
  }
  /** Subscribes an actor to another actor's events. Throws if the subscriber has no such handler, or is replicated. */
  followBy(ctx: Context, hearing: SubscriptionWire): void {
    const cell = ctx[scopeOwner]()
    const recorded = cell.extra?.recorded
    if (recorded !== undefined)
      throw recorded.refused('event.follow', 'each replica would follow; let another actor do that, and tell this one')
    const args = hearing.args.map(arg => cell.core.copyFor(arg, cell))
    const isShared = this.#audiences.get(hearing.to.id)?.mustShare(hearing) === true
    follow(cell, { ...hearing, args, ...(isShared && { isShared }) }, ctx.turn)
  }
  /** Registers the subscription of a local actor, so that it is renewed periodically. */
  register(cell: Cell, token: number, subscription: SubscriptionWire): Audience {
    const { id } = subscription.to
    if (!this.#audiences.has(id)) this.#audiences.set(id, new Audience(this.#core))
    const audience = this.#audiences.get(id)!
    audience.add({ cell, token, subscription })
    this.#renewIn(RENEW_INTERVAL_MS)
    return audience
  }
  /** Cancels an actor's subscriptions to other actors' events, because it has stopped or restarts. */
  stopHearing(cell: Cell): void {
    ;(cell.extra?.feed as Feed | undefined)?.lifeEnded()
    if (cell.extra?.subscriptions !== undefined) unsubscribeAll(cell)
  }
  /**
   * Restores the recent events, subscribers and own subscriptions of an actor that has moved here, or was restarted
   * here after its thread was lost.
   */
  take(cell: Cell, [feed, hears]: readonly [FeedData | undefined, readonly SubscriptionData[]], isOld: boolean): void {
    if (feed !== undefined) cell.ensureExtra().feed = Feed.from(cell, feed, isOld)
    if (hears.length === 0) return
    cell.ensureExtra().subscriptions = new Map(hears)
    for (const [token, subscription] of hears) this.register(cell, token, subscription)
  }

  // ── renewal ───────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Schedules an early renewal after the loss of a thread or node, as followed actors may have been revived elsewhere.
   */
  lost(): void {
    this.#isAfterLoss = this.#audiences.size > 0
    if (this.#followings.size + this.#audiences.size > 0) this.#renewIn(RENEW_AFTER_LOSS_MS)
  }
  #renewIn(ms: number): void {
    const due = this.#core.platform.now() + ms
    if (due >= this.#due || this.#core.phase.isStoppingAll) return
    this.#cancel?.()
    this.#due = due
    this.#cancel = this.#core.later(ms, () => this.#renew())
  }
  #renew(): void {
    this.#due = Infinity
    this.#cancel = undefined
    if (this.#core.phase.isStoppingAll) return
    for (const following of this.#followings.values()) following.renew()
    for (const [id, audience] of this.#audiences) if (!audience.renew(this.#isAfterLoss)) this.#audiences.delete(id)
    this.#isAfterLoss = false
    if (this.#followings.size + this.#audiences.size > 0) this.#renewIn(RENEW_INTERVAL_MS)
  }
}
