// Feeds as one thread has them: the handlers that each actor has for them, an actor that listens for whoever is none,
// and the look now and then whether something has been lost.
//
// Invariants: the handlers are no part of a behavior's protocol: an earlier release that lacks them says so. There is
// one listener a thread, from the first program that follows something on; it does not move. Nothing runs here while
// nobody follows.
import { ActorRef } from '../actors/ref.ts'
import { type BehaviorValue, type Handler, source } from '../behaviors/definition.ts'
import { Cell } from '../turns/cell.ts'
import type { Context } from '../context/context.ts'
import { ActorStopped, InvalidCall, SystemClosed, UnknownMethod } from '../errors.ts'
import { FOLLOW, GONE, HEARD, UNFOLLOW } from '../behaviors/built-in.ts'
import { Feed, type FeedData, LISTENER, type News, type Wish } from './feed.ts'
import { Following, type Heard } from './following.ts'
import { follow, hear, type HearingData, renew, stopHearing } from './hearing.ts'
import type { Hearing } from '../turns/followed.ts'
import type { After } from './history.ts'
import { host } from '../context/scope.ts'
import type { Method } from '../behaviors/protocol.ts'
import { type FeedThread, threadOf } from './thread.ts'

/** ms after which those who follow ask again; and where a thread or node was lost. */
const [RENEW, SOON] = [10_000, 250]
/** How long a follower keeps trying to tell an actor that it has left. */
const [UNFOLLOW_RETRY_MS, UNFOLLOW_TRIES] = [2_000, 150]

const handlers: Record<string, Handler> = {
  [FOLLOW](ctx, ref, token, wish) {
    const [own, cell] = inside(ctx)
    Feed.of(own, cell).follow(own, ref as ActorRef, token as number, wish as Wish)
  },
  [UNFOLLOW](ctx, ref, token) {
    ;(inside(ctx)[1].extra?.feed as Feed | undefined)?.unfollow(ref as ActorRef, token as number)
  },
  [GONE](ctx, ended) {
    ;(inside(ctx)[1].extra?.feed as Feed | undefined)?.gone((ended as { actor: string }).actor)
  },
  [HEARD](ctx, token, news) {
    const [own, cell] = inside(ctx)
    threadOf(cell).feeds.heard(cell, token as number, news as News, own.sender)
  },
}
const inside = (ctx: unknown): [Context, Cell] => [ctx as Context, (ctx as Context)[host]()]

/** An actor that does nothing of its own. */
const listener: BehaviorValue = {
  name: LISTENER,
  version: 1,
  state: () => undefined,
  handlers: {},
  supervision: { onFault: 'resume' }, // what a program's listener throws is no reason to stop
  [source]: { url: '', name: LISTENER },
}

export class Feeds {
  readonly #core: FeedThread
  readonly #followings = new Map<number, Following>()
  /** Actors here that follow others. */
  readonly #hearing = new Set<Cell>()
  #made = 0
  #listener: ActorRef | undefined
  #methods: readonly Method[] | undefined
  #cancel: (() => void) | undefined
  #due = Infinity

  constructor(core: FeedThread) {
    this.#core = core
  }

  /** What each actor has besides its own handlers. */
  get methods(): readonly Method[] {
    return (this.#methods ??= Object.entries(handlers).map(([name, handler]) => {
      const id = this.#core.platform.methods.intern(name)
      return { id, name, handler, interleave: false, readonly: true, limit: undefined, hasCaller: false }
    }))
  }
  /** The number of one of them. */
  methodNamed(name: string): number | undefined {
    return Object.hasOwn(handlers, name) ? this.#core.platform.methods.intern(name) : undefined
  }
  refOf(cell: Cell): ActorRef {
    return new ActorRef(cell.address, cell)
  }

  /**
   * An actor says something to those who follow it: they hear it once its turn has ended well, and `store` has it, if
   * it is to last. Throws NotSendable or InvalidCall.
   */
  say(ctx: Context, name: string, data: unknown, store?: ActorRef): void {
    const cell = ctx[host]()
    const { turn } = ctx
    if (ctx.isReading) {
      const { id } = cell.address
      throw new InvalidCall(`${id}: a readonly handler changes nothing, so it cannot emit '${name}'`, { actor: id })
    }
    const hasTurn = turn !== undefined || cell.extra?.recorded !== undefined
    if (!hasTurn && store !== undefined) {
      const { id } = cell.address
      throw new InvalidCall(`${id}: '${name}' is durable: emit it in a handler, which ends once it is stored`, {
        actor: id,
      })
    }
    const feed = Feed.of(ctx, cell)
    feed.say(turn, name, data, store, cell.extra?.recorded && ctx.now())
    if (hasTurn) return
    // code that goes on behind its turn
    feed.keep(undefined, false)
    feed.speak()
  }

  // ── programs ──────────────────────────────────────────────────────────────────────────────────────────────────

  /** Follows an actor for a program, from the last `first` events on; it has to `begin`. Throws SystemClosed. */
  follow(to: ActorRef, first: After, heard: (news: Heard) => void, failed: (error: Error) => void): Following {
    const token = ++this.#made
    const following = new Following({ to, self: this.#listens(), token }, first, heard, failed)
    this.#followings.set(token, following)
    this.#renewIn(RENEW)
    return following
  }
  end(following: Following): void {
    if (this.#followings.delete(following.token)) this.#unfollow(following, UNFOLLOW_TRIES)
  }
  /** A lost message would leave the follower's pages present for ever, so it is repeated until the actor has it. */
  #unfollow(following: Following, tries: number): void {
    following.end().catch((error: unknown) => {
      const isFinal = error instanceof ActorStopped || error instanceof UnknownMethod || this.#core.closing
      if (!isFinal && tries > 1) this.#core.later(UNFOLLOW_RETRY_MS, () => this.#unfollow(following, tries - 1))
    })
  }
  #listens(): ActorRef {
    const core = this.#core
    if (core.closing) throw new SystemClosed('the system is closed, so nobody can be followed')
    if (this.#listener?.address.cell !== undefined) return this.#listener
    const loaded = core.behaviors.load(listener)
    const address = core.directory.next(loaded.protocol, core.platform.thread)
    const cell = new Cell(core, address, 'placed', undefined, undefined)
    cell.pinned = true
    core.spawning.place(cell, loaded)
    core.directory.add(cell)
    return (this.#listener = new ActorRef(address, undefined))
  }

  // ── actors ────────────────────────────────────────────────────────────────────────────────────────────────────

  heard(cell: Cell, token: number, news: News, sender: ActorRef | undefined): void {
    if (cell.address !== this.#listener?.address) return hear(cell, token, news, sender)
    const following = this.#followings.get(token)
    if (following !== undefined) following.take(news)
    else sender?.tellUnknown(UNFOLLOW, [this.#listener, token])
  }
  /** An actor follows another one. Throws where it has no such handler. */
  followBy(cell: Cell, hearing: Hearing): void {
    const recorded = cell.extra?.recorded
    if (recorded !== undefined)
      throw recorded.refused('event.follow', 'each replica would follow; let another actor do that, and tell this one')
    const args = hearing.args.map(one => cell.core.copyFor(one, cell))
    follow(cell, { ...hearing, args })
  }
  /** An actor here follows another one. */
  hears(cell: Cell): void {
    this.#hearing.add(cell)
    this.#renewIn(RENEW)
  }
  /** Its life is over, and with it what it has begun to follow. */
  stopHearing(cell: Cell): void {
    ;(cell.extra?.feed as Feed | undefined)?.lifeEnded()
    if (cell.extra?.hears !== undefined) stopHearing(cell)
  }
  /** An actor has come, with what it has said and whom it follows. */
  take(cell: Cell, [feed, hears]: readonly [FeedData | undefined, readonly HearingData[]], isOld: boolean): void {
    if (feed !== undefined) cell.more.feed = Feed.from(cell, feed, isOld)
    if (hears.length === 0) return
    cell.more.hears = new Map(hears)
    this.hears(cell)
  }

  // ── what was lost ─────────────────────────────────────────────────────────────────────────────────────────────

  /** A thread or a node is lost: who was followed there may go on elsewhere. */
  lost(): void {
    if (this.#followings.size + this.#hearing.size > 0) this.#renewIn(SOON)
  }
  #renewIn(ms: number): void {
    const due = this.#core.platform.now() + ms
    if (due >= this.#due || this.#core.closing) return
    this.#cancel?.()
    this.#due = due
    this.#cancel = this.#core.later(ms, () => this.#renew())
  }
  #renew(): void {
    this.#due = Infinity
    this.#cancel = undefined
    if (this.#core.closing) return
    for (const following of this.#followings.values()) following.renew()
    for (const cell of this.#hearing) {
      const { status, extra } = cell
      if (status === 'moved' || status === 'stopped' || extra?.hears === undefined) this.#hearing.delete(cell)
      else if (status === 'running') renew(cell)
    }
    if (this.#followings.size + this.#hearing.size > 0) this.#renewIn(RENEW)
  }
}
