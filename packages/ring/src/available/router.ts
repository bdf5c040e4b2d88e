// Routes the messages for the keys of an available group.
//
//   message for a key ─▶ the first reachable owner of its shard ─▶ the key's actor there
//
// Invariants:
// - Messages for a shard keep going to the same node until the preferred owner has caught up with it. So callers do not
//   see an older state when a node comes back.
// - Events are not replicated. A node that has run calls tells the next one that serves their shard, whose pages and
//   programs may have missed events.
// - A key's followers are named to its preferred owner before calls go there, and hear both copies for a while.
// - A stop takes the way of the calls, so it overtakes none of its sender's messages.
import {
  ActorStopped,
  after,
  type AnyBehavior,
  type Context,
  type Later,
  NodeLost,
  type Ref,
  select,
  SystemClosed,
} from '@troupe/actors'
import { detached, readCall, remainingTime, slotOf, rulesOf, sites, writeCall } from '@troupe/actors/hosting'
import {
  clock,
  FLUSH,
  type SerializedSubscriber,
  type LastingScope,
  supports,
  type TimerData,
} from '@troupe/actors/internal'
import { deferReply } from '../sharding/deferred-reply.ts'
import type { Replica } from './protocol/replica.ts'
import type { Reach } from './protocol/replicator.ts'
import { copyOf, covers, type VersionVector } from '../mergeable/version-vector.ts'
import type { Envelopes } from './envelope.ts'
import type { KeyActors } from './key-actors.ts'
import type { AvailableSettings } from './settings.ts'

/** The call by which a replica host forwards a message to the host on another node. */
export interface RoutedCalls {
  run(hops: number, key: string, method: string, ...args: unknown[]): unknown
  stopKey(key: string, drain: boolean): void
}
/** The router's view of the replica host on its node: settings, local replicas, and the hosts on other nodes. */
export interface RouterHost {
  readonly node: string
  /** The replica host itself, on whichever thread it runs. */
  readonly self: Ref<RoutedCalls>
  readonly settings: AvailableSettings
  readonly envelopes: Envelopes
  reach(shard: number): Reach
  copyOf(shard: number): Replica<object> | undefined
  /** Returns the replica host on a node, or undefined if the node is unreachable. */
  hostAt(node: string): Ref<RoutedCalls> | undefined
  /** Returns the node that has a shard's data, while this one is new to the shard and lacks them. */
  sourceOf(key: string): string | undefined
  /** Whether another node is leaving the cluster, so that its replicas are about to stop. */
  isLeaving(node: string): boolean
  /** Whether this node's replicas have stopped, so that no call can run here. */
  hasStopped(): boolean
  /** Whether an upgrade is moving the host, or has moved it away from this router. */
  isMoving(): boolean
}
/** What a router takes to another thread. It knows no peer's status there at first, and would choose its own node. */
export interface MovedRoutes {
  readonly routes: ReadonlyMap<number, string>
  readonly served: ReadonlyMap<number, string>
  readonly pending: ReadonlyMap<number, PendingRoute>
  readonly seenTells: readonly [current: Set<string>, previous: Set<string>]
}
interface PendingRoute {
  readonly to: string
  readonly seen: VersionVector
}
/** A readonly or idempotent call in flight to another node, which is retried if that node is lost or closes. */
interface Call {
  readonly key: string
  readonly method: string
  readonly args: readonly unknown[]
  readonly reply: Later<unknown>
  readonly until: number
  to: string
  tries: number
  /** The nodes that have refused the call, as they were closing. */
  refusedBy?: string[]
}

/**
 * How many times a message may be forwarded between nodes. This ends loops when nodes disagree on a shard's first
 * owner.
 */
const MAX_HOPS = 2
/** The hop count of a message that a shard's new owner passes to the node with its data. One more hop may follow. */
const TO_SOURCE = MAX_HOPS + 1
/** The method by which a node reports that it has run calls for the key's shard. */
const SERVED = '~served'
/** The internal method by which one node tells another who subscribes to a key. */
const SHARE_SUBSCRIBERS_METHOD = '~followers'
/** The internal method by which one node passes a key's timers to another. It is routed like an ordinary call. */
const HAND_OVER_TIMERS_METHOD = '~timers'
/** The internal method that stops a key's actors. It is routed like an ordinary call. */
export const STOP_KEY_METHOD = '~stop'
/** How the id of an actor that follows for gateways begins. Its reads go where its subscriptions go. */
const LISTENER = '~listener#'
/** How often a router that its host has left behind checks the nodes of its remaining calls. */
const REMAINING_CALLS_POLL_MS = 100
/** How many tells from replicated actors a node remembers to detect duplicates. A new leader resends only a few. */
const REMEMBERED_TELL_COUNT = 16_384

export class Router {
  readonly #scope: LastingScope
  readonly #host: RouterHost
  readonly #inner: AnyBehavior
  readonly #actors: KeyActors
  /**
   * The node that each shard's messages go to. `#pendingRoutes` has the preferred owner that will take over, and the
   * changes that it must have first.
   */
  readonly #routes = new Map<number, string>()
  readonly #pendingRoutes = new Map<number, PendingRoute>()
  readonly #calls = new Set<Call>()
  /** The shards for which this node has run calls that are not readonly, or was told of some, each with one of its keys. */
  readonly #served = new Map<number, string>()
  /**
   * The shards that this node began to serve while it reached all nodes, so their subscribers get all events here. A
   * shard that moves away stays listed until a heartbeat interval has passed without a call, which the value tracks.
   */
  readonly #exclusivelyServedShards = new Map<number, 'called' | 'quiet'>()
  #canReachAllNodes = false
  /** The ids of recent tells from replicated actors, to detect duplicates. Their numbers may arrive out of order. */
  #seenTells: MovedRoutes['seenTells'] = [new Set(), new Set()]

  constructor(scope: LastingScope, host: RouterHost, inner: AnyBehavior, actors: KeyActors) {
    this.#scope = scope
    this.#host = host
    this.#inner = inner
    this.#actors = actors
  }
  pack(): MovedRoutes {
    return { routes: this.#routes, served: this.#served, pending: this.#pendingRoutes, seenTells: this.#seenTells }
  }
  /**
   * Watches the calls that are still in flight when the host moves. Their replies stay on this thread, where nothing
   * calls `changed` any more.
   */
  async watchRemainingCalls(): Promise<void> {
    while (this.#calls.size > 0) {
      await select({ polled: after(REMAINING_CALLS_POLL_MS) }) // first, as the host's `stopping` hook cannot ask the host
      const reachable = sites(this.#scope).filter(({ self, state }) => self || state !== 'suspect')
      for (const call of this.#calls) if (!reachable.some(({ name }) => name === call.to)) this.#returnToHost(call)
    }
  }
  /** Call this once the replicas exist. */
  unpack({ routes, served, pending, seenTells }: MovedRoutes): void {
    this.#seenTells = seenTells
    for (const [shard, to] of routes) this.#routes.set(shard, to)
    for (const [shard, key] of served) this.#served.set(shard, key)
    for (const [shard, route] of pending) this.#pendingRoutes.set(shard, route)
    this.changed() // a node may have gone during the move
  }
  /** Updates the routes and retries calls, after nodes have joined, left or become unreachable. */
  changed(): void {
    this.#canReachAllNodes = sites(this.#scope).every(({ state }) => state !== 'suspect')
    for (let shard = 0; shard < this.#host.settings.shards; shard++) this.#choose(shard)
    for (const call of this.#calls)
      if (call.to !== this.#host.node && this.#host.hostAt(call.to) === undefined) this.#retry(call)
    this.sendSubscribersToServingNodes()
    this.reportServed()
  }
  /** Sends the subscribers of this node's keys to the nodes that serve those keys, or are about to. */
  sendSubscribersToServingNodes(): void {
    const hosts = this.#hostsSupportingHandover()
    if (hosts.size === 0) return
    const heirOf = (shard: number): Ref<RoutedCalls> | undefined => hosts.get(this.#preferredOwnerOf(shard))
    for (const [heir, key, followers] of this.#actors.subscribersToShareWithReplica(heirOf, shard =>
      this.#exclusivelyServedShards.has(shard),
    ))
      heir.tell.run(MAX_HOPS, key, SHARE_SUBSCRIBERS_METHOD, followers)
  }
  /** At each heartbeat, redirects HTTP and program subscribers to a key's new node, once its calls stop coming here. */
  redirectSubscribersOfMovedKeys(): void {
    for (const [shard, activity] of this.#exclusivelyServedShards) {
      if (this.#routes.get(shard) === this.#host.node) continue
      if (activity === 'called') this.#exclusivelyServedShards.set(shard, 'quiet')
      else this.#exclusivelyServedShards.delete(shard)
    }
    this.#actors.redirectListeners(
      shard => !this.#exclusivelyServedShards.has(shard) && this.isShardServedByOtherNode(shard),
    )
  }
  /** Passes the timers that handlers have set here to the nodes that serve their keys now. */
  handOverTimers(): void {
    const [hosts, { shards }] = [this.#hostsSupportingHandover(), this.#host.settings]
    const heirOf = (shard: number): Ref<RoutedCalls> | undefined => hosts.get(this.#routes.get(shard)!)
    const displaced = new Set(this.#shardsServedElsewhere().filter(shard => heirOf(shard) !== undefined))
    if (displaced.size === 0) return
    for (const [key, timers] of this.#actors.takeTimersForHandover(displaced))
      heirOf(slotOf(key, shards))!.tell.run(MAX_HOPS, key, HAND_OVER_TIMERS_METHOD, timers)
  }
  /** Returns the hosts of the other nodes whose release can take over subscribers and timers, by node. */
  #hostsSupportingHandover(): Map<string, Ref<RoutedCalls> | undefined> {
    const able = sites(this.#scope).filter(({ self, release }) => !self && supports(release, 'keyHandover'))
    return new Map(able.map(({ name }) => [name, this.#host.hostAt(name)]))
  }
  #preferredOwnerOf(shard: number): string {
    return this.#pendingRoutes.get(shard)?.to ?? this.#routes.get(shard) ?? this.#host.node
  }
  /** Reports the shards that this node has run calls for to the nodes that serve them now. */
  reportServed(): void {
    for (const [shard, key] of this.#served) {
      const to = this.#routes.get(shard) ?? this.#host.node
      const peer = to === this.#host.node ? undefined : this.#host.hostAt(to)
      if (peer === undefined) continue
      this.#served.delete(shard)
      peer.tell.run(MAX_HOPS, key, SERVED, this.#exclusivelyServedShards.has(shard))
    }
  }
  /** A partition can end link by link, so the sender may not have reached the node that serves. The report is passed on. */
  #handleMissedEventsReport(key: string, isHandover: boolean): void {
    const shard = slotOf(key, this.#host.settings.shards)
    this.#actors.reportMissed(shard, isHandover)
    if (!isHandover) this.#served.set(shard, key)
  }
  /**
   * Called when another node has reported its status for a shard. Redirects the shard's messages to its preferred owner
   * if that has now caught up.
   */
  heard(shard: number): void {
    if (!this.#pendingRoutes.has(shard)) return
    this.#choose(shard)
    if (!this.#pendingRoutes.has(shard)) this.reportServed() // its pages may have been dismissed here
  }

  /** Lets the goroutines that `started` has begun follow their keys, once another node serves those. */
  handOverGoroutines(): void {
    const { shards } = this.#host.settings
    const displaced = new Set(this.#shardsServedElsewhere())
    if (displaced.size === 0) return
    for (const key of this.#actors.endDisplaced(displaced))
      this.#host.hostAt(this.#routes.get(slotOf(key, shards))!)!.tell.run(MAX_HOPS, key, FLUSH)
  }
  /** True if this node passes the shard's messages on to another. */
  isShardServedByOtherNode(shard: number): boolean {
    const to = this.#routes.get(shard)
    return to !== undefined && to !== this.#host.node && this.#host.hostAt(to) !== undefined
  }
  #shardsServedElsewhere(): number[] {
    return Array.from({ length: this.#host.settings.shards }, (_, shard) => shard).filter(shard =>
      this.#isDisplaced(shard),
    )
  }
  #isDisplaced(shard: number): boolean {
    if (this.#actors.countIn(shard) === 0 || !this.isShardServedByOtherNode(shard)) return false
    const { node, settings } = this.#host
    if (this.#preferredOwnerOf(shard) === node) return false
    // `merged` and local reads run on every owner
    if (settings.merged === undefined && settings.copies !== Infinity) return true
    const { nodes, owners } = this.#host.reach(shard)
    return !nodes.slice(0, owners).includes(node)
  }

  #seenAt(node: string, shard: number): VersionVector {
    const replica = this.#host.copyOf(shard)
    return (node === this.#host.node ? replica?.kept : replica?.peerStatus(node)?.seen) ?? new Map()
  }
  /** Chooses and returns the node that a shard's messages go to from now on. */
  #choose(shard: number): string {
    const { nodes, owners } = this.#host.reach(shard)
    const candidates = nodes.slice(0, Math.max(1, owners))
    const first = candidates.find(node => !this.#host.isLeaving(node)) ?? candidates[0] ?? this.#host.node
    const current = this.#routes.get(shard)
    // a node without a replica cannot tell which owner is behind, but the first owner can
    if (current === first || this.#host.copyOf(shard) === undefined) return this.#setRoute(shard, first)
    // A node that has just started serves its shard at once: until it has the data, it forwards calls to one that has.
    if (current === undefined && first === this.#host.node) return this.#setRoute(shard, first)
    // The current node is leaving, so switch now: the next owner itself passes messages on until it has caught up.
    if (current !== undefined && first !== this.#host.node && this.#host.isLeaving(current))
      return this.#setRoute(shard, first)
    if (current === undefined || (current !== this.#host.node && this.#host.hostAt(current) === undefined)) {
      const all = candidates.map(node => this.#seenAt(node, shard))
      const best = candidates.find((_, at) => all.every(seen => covers(all[at]!, seen)))
      this.#setRoute(shard, best ?? candidates.find((_, at) => all[at]!.size > 0) ?? first)
      return this.#choose(shard) // again, so that the first owner takes over once it has caught up
    }
    const next = this.#pendingRoutes.get(shard)
    if (next?.to !== first) this.#pendingRoutes.set(shard, { to: first, seen: copyOf(this.#seenAt(current, shard)) })
    return covers(this.#seenAt(first, shard), this.#pendingRoutes.get(shard)!.seen)
      ? this.#setRoute(shard, first)
      : current
  }
  #setRoute(shard: number, to: string): string {
    this.#pendingRoutes.delete(shard)
    this.#routes.set(shard, to)
    if (to === this.#host.node && this.#canReachAllNodes) this.#exclusivelyServedShards.set(shard, 'called')
    return to
  }
  #destinationOf(ctx: Context, key: string, method: string): string {
    const isLocalRead = this.#host.settings.copies === Infinity && rulesOf(this.#inner, method)?.readonly === true
    const shard = slotOf(key, this.#host.settings.shards)
    // a node that has resigned gets no more changes, so its replica is stale
    if (isLocalRead && this.#host.copyOf(shard)?.isOwner && ctx.sender?.id.startsWith(LISTENER) !== true)
      return this.#host.node
    const isSwitching = this.#pendingRoutes.size > 0 && this.#pendingRoutes.has(shard)
    return (isSwitching ? undefined : this.#routes.get(shard)) ?? this.#choose(shard)
  }

  route(ctx: Context, hops: number, key: string, method: string, args: readonly unknown[]): void | Later<unknown> {
    if (method === SERVED) return this.#handleMissedEventsReport(key, args[0] === true)
    if (method === SHARE_SUBSCRIBERS_METHOD)
      return this.#actors.acceptSubscribersFromReplica(key, args[0] as SerializedSubscriber[])
    const builtIn = method.startsWith('~') ? readCall(method, args) : undefined
    const handler = builtIn?.handler ?? method
    const owner = hops >= MAX_HOPS ? this.#nodeForMessageAtHopLimit(hops, key) : this.#destinationOf(ctx, key, handler)
    const source = owner === this.#host.node && hops < TO_SOURCE ? this.#host.sourceOf(key) : undefined
    const to = source ?? owner
    const nextHops = source === undefined ? hops + 1 : TO_SOURCE
    const peer = to === this.#host.node ? undefined : this.#host.hostAt(to)
    if (method === STOP_KEY_METHOD)
      return this.#stopKeyAndForward(ctx, key, args[0] as boolean, to, nextHops, hops === 0)
    const { readonly, idempotent } = rulesOf(this.#inner, handler) ?? {}
    if (peer === undefined) {
      if (method === HAND_OVER_TIMERS_METHOD) return this.#actors.acceptTimersFromReplica(key, args[0] as TimerData[])
      if (this.#actors.deferMessageIfKeyNotReady(ctx, key)) return
      if (builtIn?.key?.isTell === true) {
        if (!this.#recordTellIfNotDuplicate(builtIn.key.key)) return
        ;[method, ...args] = writeCall({ ...builtIn, key: undefined })
      }
      if (readonly !== true && !handler.startsWith('~')) this.#noteCall(key)
      return this.#actors.forward(ctx, key, ...this.#host.envelopes.wrap(method, args))
    }
    const ms = remainingTime(ctx)
    if (ms === Infinity || (readonly !== true && idempotent !== true))
      return ctx.forward(peer, 'run', nextHops, key, method, ...args)
    // a readonly or idempotent call is safe to run twice, so it is tracked and retried elsewhere if the node is lost
    const reply = ctx.later<unknown>()
    const call: Call = { key, method, args, reply, until: clock(ctx) + ms, to, tries: 0 }
    this.#calls.add(call)
    this.#askPeer(call, peer, nextHops, ms)
    return reply
  }
  /**
   * Chooses the node for a message at its hop limit: this one, unless the shard's new owner has sent it here for the
   * data while another node serves the shard and has its subscribers. During a leave, that node may lack the data.
   */
  #nodeForMessageAtHopLimit(hops: number, key: string): string {
    const shard = slotOf(key, this.#host.settings.shards)
    if (hops !== TO_SOURCE || this.#exclusivelyServedShards.has(shard) || !this.#host.copyOf(shard))
      return this.#host.node
    return sites(this.#scope).every(({ state }) => state === 'up') ? this.#choose(shard) : this.#host.node
  }
  /** Records a tell from a replicated actor. Returns false if this node has seen it before. */
  #recordTellIfNotDuplicate(id: string): boolean {
    const [current, previous] = this.#seenTells
    if (current.has(id) || previous.has(id)) return false
    if (current.add(id).size >= REMEMBERED_TELL_COUNT) this.#seenTells = [new Set(), current]
    return true
  }
  #noteCall(key: string): void {
    const shard = slotOf(key, this.#host.settings.shards)
    this.#served.set(shard, key)
    if (this.#exclusivelyServedShards.get(shard) === 'quiet') this.#exclusivelyServedShards.set(shard, 'called')
  }
  /**
   * Stops the key's actor here, and forwards the stop request to the node `to`. The first node to get it also sends it
   * to all others, as one that has served the key before may still have some of the sender's messages.
   */
  #stopKeyAndForward(
    ctx: Context,
    key: string,
    drain: boolean,
    to: string,
    hops: number,
    isFirst: boolean,
  ): void | Later<unknown> {
    if (this.#actors.deferMessageIfKeyNotReady(ctx, key)) return
    const stops = sites(this.#scope).map(async ({ name, self, release }) => {
      if (self) return await this.#actors.stop(key, drain)
      const peer = isFirst || name === to ? this.#host.hostAt(name) : undefined
      if (peer === undefined) return
      const { ask } = detached(peer).with({ deadline: Infinity })
      const isRouted = supports(release, 'keyHandover')
      const stopped = isRouted
        ? ask.run(name === to ? hops : Infinity, key, STOP_KEY_METHOD, drain)
        : ask.stopKey(key, drain)
      await (name === to ? stopped : stopped.catch(() => {})) // an actor whose node has ended is stopped
    })
    return deferReply<unknown>(
      ctx,
      Promise.all(stops).then(() => {}),
    )
  }
  #retry(call: Call, to = this.#choose(slotOf(call.key, this.#host.settings.shards))): void {
    const ms = call.until - clock(this.#scope)
    if (ms <= 0) return void this.#calls.delete(call)
    call.to = to
    const peer = call.to === this.#host.node ? undefined : this.#host.hostAt(call.to)
    if (peer !== undefined) return this.#askPeer(call, peer, MAX_HOPS, ms)
    if (this.#host.isMoving()) return this.#returnToHost(call) // a key that started now would be left behind
    const [method, args] = this.#host.envelopes.wrap(call.method, call.args)
    this.#actors.send(call.key, actor => this.#ask(call, detached(actor).with({ deadline: ms }).ask[method]!(...args)))
  }
  /** Lets the moving host route a call again when it has arrived. */
  #returnToHost(call: Call): void {
    const ms = call.until - clock(this.#scope)
    if (ms <= 0) return void this.#calls.delete(call)
    call.to = this.#host.node
    this.#askPeer(call, this.#host.self, 0, ms)
  }
  #askPeer(call: Call, peer: Ref<RoutedCalls>, hops: number, ms: number): void {
    const { ask } = detached(peer).with({ deadline: ms })
    this.#ask(call, ask.run(hops, call.key, call.method, ...call.args))
  }
  /**
   * Tracks one attempt of a call. The first reply of any attempt wins, but only the latest attempt can fail the call.
   */
  #ask(call: Call, asked: Promise<unknown>): void {
    const tries = ++call.tries
    asked.then(
      value => this.#calls.delete(call) && call.reply.resolve(value),
      (error: Error) => call.tries === tries && this.#calls.has(call) && this.#fail(call, error),
    )
  }
  /** A node that closes without leaving gives no notice, so its refusal sends the call on to the next owner. */
  #fail(call: Call, error: Error): void {
    const isRefusal = (error instanceof ActorStopped || error instanceof SystemClosed) && error.ran === 'no'
    const next = isRefusal && !this.#host.hasStopped() ? this.#nextAfterRefusal(call) : undefined
    const isPeerGone = call.to !== this.#host.node && (isRefusal || error instanceof NodeLost)
    try {
      if (next !== undefined) this.#retry(call, next)
      else if (isPeerGone && this.#host.isMoving()) this.#returnToHost(call)
      else this.#reject(call, error)
    } catch (refusal) {
      this.#reject(call, refusal as Error) // outside of a turn, nobody else would answer the caller
    }
  }
  #nextAfterRefusal(call: Call): string | undefined {
    const refusedBy = (call.refusedBy ??= [])
    refusedBy.push(call.to)
    const { nodes, owners } = this.#host.reach(slotOf(call.key, this.#host.settings.shards))
    return nodes.slice(0, owners).find(node => !refusedBy.includes(node))
  }
  #reject(call: Call, error: Error): void {
    this.#calls.delete(call)
    call.reply.reject(error)
  }
}
