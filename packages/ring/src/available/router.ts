// Where a message for a key goes.
//
//   message for a key ─▶ the first owner of its shard that can be reached ─▶ the key's actor there
//
// Invariant: messages for a shard go on to where they went before, until another owner has all that was there. So nobody
// sees less than before when a node comes back.
import type { AnyBehavior, Context, Later, Ref } from '@troupe/actors'
import { clock, handlerOf, lasting, type LastingScope, patience, slotOf } from '@troupe/actors/hosting'
import type { Copy } from './protocol/copy.ts'
import type { Reach } from './protocol/spread.ts'
import { copyOf, covers, type Seen } from '../mergeable/seen.ts'
import { type Envelopes, type HandlerRules, SESSION, STATED } from './envelope.ts'
import type { KeyActors } from './key-actors.ts'
import type { CopySettings } from './settings.ts'

/** What the host on another node handles. */
export interface RoutedCalls {
  run(hops: number, key: string, method: string, ...args: unknown[]): unknown
}
/** What a router needs of the host on its node. */
export interface RouterHost {
  readonly node: string
  readonly settings: CopySettings
  readonly envelopes: Envelopes
  reach(shard: number): Reach
  copyOf(shard: number): Copy<object> | undefined
  /** Undefined for a node that cannot be reached. */
  hostAt(node: string): Ref<RoutedCalls> | undefined
  /** Whether another node is leaving the cluster, so that its host is about to stop. */
  isLeaving(node: string): boolean
}
/** A call that may be made again, and is on its way to another node. */
interface Call {
  readonly key: string
  readonly method: string
  /** The same without what says that a caller comes first. */
  readonly called: string
  readonly args: readonly unknown[]
  readonly reply: Later<unknown>
  readonly until: number
  to: string
  tries: number
}

/** How often a message is passed on, at most: two nodes may differ in who is first. */
const HOPS = 2

export class Router {
  readonly #scope: LastingScope
  readonly #host: RouterHost
  readonly #inner: AnyBehavior
  readonly #actors: KeyActors
  /** Where messages for a shard go; and what the next owner has to have before they go there. */
  readonly #ways = new Map<number, string>()
  readonly #next = new Map<number, { readonly to: string; readonly seen: Seen }>()
  readonly #calls = new Set<Call>()

  constructor(scope: LastingScope, host: RouterHost, inner: AnyBehavior, actors: KeyActors) {
    this.#scope = scope
    this.#host = host
    this.#inner = inner
    this.#actors = actors
  }
  /** Nodes have come, gone, or cannot be heard. */
  changed(): void {
    for (let shard = 0; shard < this.#host.settings.shards; shard++) this.#choose(shard)
    for (const call of this.#calls)
      if (call.to !== this.#host.node && this.#host.hostAt(call.to) === undefined) this.#callAgain(call)
  }
  /** Another node has said what it has of a shard. */
  heard(shard: number): void {
    if (this.#next.has(shard)) this.#choose(shard)
  }

  #seenAt(node: string, shard: number): Seen {
    const copy = this.#host.copyOf(shard)
    return (node === this.#host.node ? copy?.kept : copy?.heardOf(node)?.seen) ?? new Map()
  }
  /** Where messages for a shard go from now on. */
  #choose(shard: number): string {
    const { nodes, owners } = this.#host.reach(shard)
    const able = nodes.slice(0, Math.max(1, owners))
    const first = able.find(node => !this.#host.isLeaving(node)) ?? able[0]!
    const now = this.#ways.get(shard)
    // who owns nothing of it does not know who is behind: whom it asks does
    if (now === first || this.#host.copyOf(shard) === undefined) return this.#go(shard, first)
    // The next owner knows sooner than this node when it has caught up, and passes messages on until then.
    if (now !== undefined && first !== this.#host.node && this.#host.isLeaving(now)) return this.#go(shard, first)
    if (now === undefined || !able.includes(now)) {
      const all = able.map(node => this.#seenAt(node, shard))
      const best = able.find((_, at) => all.every(seen => covers(all[at]!, seen)))
      return this.#go(shard, best ?? able.find((_, at) => all[at]!.size > 0) ?? first)
    }
    const next = this.#next.get(shard)
    if (next?.to !== first) this.#next.set(shard, { to: first, seen: copyOf(this.#seenAt(now, shard)) })
    return covers(this.#seenAt(first, shard), this.#next.get(shard)!.seen) ? this.#go(shard, first) : now
  }
  #go(shard: number, to: string): string {
    this.#next.delete(shard)
    this.#ways.set(shard, to)
    return to
  }
  #where(key: string, method: string): string {
    if (this.#host.settings.copies === Infinity && this.#rules(method)?.readonly === true) return this.#host.node
    const shard = slotOf(key, this.#host.settings.shards)
    const isSwitching = this.#next.size > 0 && this.#next.has(shard)
    return (isSwitching ? undefined : this.#ways.get(shard)) ?? this.#choose(shard)
  }
  #rules(method: string): HandlerRules | undefined {
    return (this.#inner as { options?: Record<string, HandlerRules> }).options?.[method]
  }

  route(ctx: Context, hops: number, key: string, method: string, args: readonly unknown[]): void | Later<unknown> {
    const called = handlerOf(ctx, method, false)
    const own = called === method ? args : args.slice(1) // who calls comes first
    const handler = called === STATED ? (own[0] as string) : called === SESSION ? (own[1] as string) : called
    const to = hops >= HOPS ? this.#host.node : this.#where(key, handler)
    const peer = to === this.#host.node ? undefined : this.#host.hostAt(to)
    if (peer === undefined) return this.#actors.forward(ctx, key, ...this.#host.envelopes.wrap(method, called, args))
    const { readonly, idempotent } = this.#rules(handler) ?? {}
    const ms = patience(ctx)
    if (ms === Infinity || (readonly !== true && idempotent !== true))
      return ctx.forward(peer, 'run', hops + 1, key, method, ...args)
    // it may run twice: so it need not wait for a node that is lost meanwhile
    const reply = ctx.later<unknown>()
    const call: Call = { key, method, called, args, reply, until: clock(ctx) + ms, to, tries: 0 }
    this.#calls.add(call)
    this.#ask(
      call,
      lasting(peer)
        .with({ deadline: ms })
        .ask.run(hops + 1, key, method, ...args),
    )
    return reply
  }
  #callAgain(call: Call): void {
    const ms = call.until - clock(this.#scope)
    if (ms <= 0) return void this.#calls.delete(call)
    const { key, method, args } = call
    call.to = this.#choose(slotOf(key, this.#host.settings.shards))
    const peer = call.to === this.#host.node ? undefined : this.#host.hostAt(call.to)
    if (peer !== undefined)
      this.#ask(
        call,
        lasting(peer)
          .with({ deadline: ms })
          .ask.run(HOPS, key, method, ...args),
      )
    else {
      const [name, own] = this.#host.envelopes.wrap(method, call.called, args)
      this.#actors.send(key, actor => this.#ask(call, lasting(actor).with({ deadline: ms }).ask[name]!(...own)))
    }
  }
  /** The first answer counts; a failure only of the last try. */
  #ask(call: Call, asked: Promise<unknown>): void {
    const tries = ++call.tries
    asked.then(
      value => this.#calls.delete(call) && call.reply.resolve(value),
      (error: Error) => call.tries === tries && this.#calls.delete(call) && call.reply.reject(error),
    )
  }
}
