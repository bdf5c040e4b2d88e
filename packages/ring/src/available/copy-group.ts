// What a node has of a group of copies: its copies of shards, the actors of their keys, and the ways to the hosts on
// other nodes.
//
//   message for a key ─▶ the first owner of its shard that can be reached ─▶ the key's actor there
//
// Invariants: who owns a shard follows from the members, which all nodes tell each other. Messages for a shard go on to
// where they went before, until another owner has all that was there: so nobody sees less than before when a node comes
// back. A node that is gone stays a member for GIVEN_UP ms, as it may come back with its disk.
import {
  after,
  type AnyBehavior,
  type AnyRef,
  type Context,
  InvalidCall,
  type Later,
  type Ref,
  select,
  settled,
} from '@troupe/actors'
import {
  behaviorNamed,
  clock,
  handlerOf,
  isGone,
  keyed,
  lasting,
  patience,
  seal,
  type Sealed,
  type Site,
  sites,
  slotOf,
} from '@troupe/actors/hosting'
import { Copy } from '../copies/copy.ts'
import { Members, type MemberTable } from '../copies/members.ts'
import { type AnswerPart, type Legacy, type Message, noCopy } from '../copies/messages.ts'
import type { Reach } from '../copies/spread.ts'
import { Heard, Summaries, type Summary } from '../copies/summary.ts'
import type { UntypedRef } from '../hosting/keyed-actor.ts'
import { common, copyOf, covers, type Seen, without } from '../mergeable/seen.ts'
import { copiedActor, type CopyHost, SESSION, STATED } from './copied-actor.ts'
import { CopyStore } from './copy-store.ts'
import { copyWay } from './gateway.ts'
import { giveTo, type Heir, inherits, type ShardLegacy } from './legacy.ts'
import { LayeredState } from './layered-state.ts'
import { type CopySettings, HOST, hostOn } from './settings.ts'

/** What hosts say to each other. */
export interface HostCalls extends Heir {
  /** One has found another: who it is, and who it knows. It answers once, behind all that its copies have to say. */
  meet(id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll: boolean): void
  hear(from: string, shard: number, message: Message): void
  /** What all copies of a node have. Earlier releases do not know this, and hear of one shard at a time. */
  hearAll(from: string, summary: Summary): void
  run(hops: number, key: string, method: string, ...args: unknown[]): unknown
}
export type GroupContext = Context<unknown, 'ended' | 'changed' | 'merged' | 'broken'>

interface Peer {
  /** Of the life of its node. */
  readonly id: string
  readonly ref: Ref<HostCalls>
  /** It has answered. */
  hasMet: boolean
  /** It knows summaries. */
  readonly hearsAll: boolean
}
interface Child {
  readonly ref: UntypedRef
  used: number
}
/** A call that may be made again, and is on its way to another node. */
interface Call {
  readonly key: string
  readonly method: string
  readonly args: readonly unknown[]
  readonly reply: Later<unknown>
  readonly until: number
  to: string
  tries: number
}
/** How one node is with the group. */
export interface Owner {
  /** The name of the node. */
  readonly node: string
  /** How many shards it owns. */
  readonly shards: number
  /** How many changes of these it lacks, as far as this node knows. */
  readonly behind: number
  /** ms since it was last heard; Infinity: it has not been. */
  readonly silent: number
}

/** Of a process that is in no cluster. */
const ALONE = '(alone)'
/** ms */
const GIVEN_UP = 600_000
/** ms for which others are waited for when a host begins. */
const MEETING = 3_000
/** ms that a message takes at most, as a rule. */
const ON_ITS_WAY = 200
/** ms for which others may take to have what only this node has, as it ends. */
const LAST = 3_000
/** Keys in one message. */
const CHUNK = 50
/** Bytes */
const STAND_IN = 2 ** 30
/** How often a message is passed on, at most: two nodes may differ in who is first. */
const HOPS = 2

export class CopyGroup implements CopyHost {
  readonly settings: CopySettings
  readonly node: string
  #ctx: GroupContext
  readonly #inner: AnyBehavior
  readonly states: LayeredState
  readonly #store: CopyStore
  readonly #members: Members
  readonly #copies = new Map<number, Copy<object>>()
  /** Bytes that have come for shards that it does not own, since each has a copy here. */
  readonly #standIn = new Map<number, number>()
  readonly #children = new Map<string, Child>()
  readonly #peers = new Map<string, Peer>()
  readonly #summaries: Summaries
  readonly #heard = new Map<string, Heard>()
  #sites: readonly Site[] = []
  /** Since when each member is gone. */
  readonly #gone = new Map<string, number>()
  /** Where messages for a shard go; and what the next owner has to have before they go there. */
  readonly #ways = new Map<number, string>()
  readonly #next = new Map<number, { readonly to: string; readonly seen: Seen }>()
  readonly #calls = new Set<Call>()
  #merged = new Set<string>()
  readonly #began: number
  readonly #life: string
  #births = 0
  #isFew = false
  #isOver = false

  static async open(ctx: GroupContext, settings: CopySettings): Promise<CopyGroup> {
    const inner = await behaviorNamed(ctx, settings.behavior)
    const states = new LayeredState(settings.group, inner, settings.init)
    const broken = (error: Error): void =>
      (ctx.self as unknown as Ref<{ broken(why: string): void }>).tell.broken(error.message)
    const store = await CopyStore.open(ctx, settings.group, settings.isDurable, broken)
    return new CopyGroup(ctx, settings, inner, states, store)
  }
  private constructor(
    ctx: GroupContext,
    settings: CopySettings,
    inner: AnyBehavior,
    states: LayeredState,
    store: CopyStore,
  ) {
    this.#ctx = ctx
    this.settings = settings
    this.#inner = inner
    this.states = states
    this.#store = store
    this.#members = new Members(settings.copies, store.loadMembers())
    this.#life = Math.floor(ctx.random() * 2 ** 40).toString(36)
    this.#summaries = new Summaries(this.#life)
    this.#began = clock(ctx)
    this.#sites = sites(ctx, 'changed')
    const { name, zone } = this.#sites[0]!
    this.node = nameOf(name)
    this.#members.set(this.node, true, zone)
    this.#remember()
    for (const shard of store.shards) this.#copyAt(shard)
    for (let shard = 0; shard < settings.shards; shard++) if (this.#owns(shard)) this.#copyAt(shard)
  }

  // ── how it ends ────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * `ctx`: that of the hook. `isForGood`: its node ends, or this group does here; else another host goes on with what is
   * on the disk.
   */
  async close(ctx: GroupContext, isForGood: boolean): Promise<void> {
    this.#ctx = ctx
    if (isForGood && !this.#isOver) await this.#handOver()
    await this.#store.close()
  }
  async #handOver(): Promise<void> {
    const heirs = new Set(this.#sites.filter(inherits).map(({ name }) => nameOf(name)))
    const given = this.#legacies(name => heirs.has(name) && this.#peerAt(name) !== undefined).flatMap(legacy => {
      const copy = this.#copies.get(legacy.shard)!
      return legacy.owners.map(owner => giveTo(this.#peerAt(owner)!.ref, this.#life, legacy, seen => copy.legacy(seen)))
    })
    await select({ given: settled(Promise.allSettled(given)), later: after(LAST) })
  }
  /** The others have declared this node down: no turn begins any more, and what they lack is given. */
  async leave(): Promise<Sealed | undefined> {
    this.#isOver = true
    await Promise.all([...this.#children.values()].map(({ ref }) => ref.stop()))
    const legacies = this.#legacies(() => true)
    return legacies.length === 0 ? undefined : seal(this.#ctx, legacies)
  }
  get isOver(): boolean {
    return this.#isOver
  }
  get life(): string {
    return this.#life
  }
  /** What others lack, as far as this node has heard; they are owners, or else the first that may be. */
  #legacies(isHeir: (name: string) => boolean): ShardLegacy[] {
    return [...this.#copies].flatMap(([shard, copy]) => {
      const [first, ...others] = this.#members.listOf(shard).filter(name => name !== this.node && isHeir(name))
      if (first === undefined) return []
      const owners = [first, ...others.filter(name => this.#members.ownersOf(shard).includes(name))]
      const left = copy.legacy(common(owners.map(owner => copy.heardOf(owner)?.seen ?? new Map())))
      return left === undefined ? [] : [{ shard, owners, left }]
    })
  }
  inherit(from: string, shard: number, part: Legacy & AnswerPart, kept: (seen: Seen) => void): void {
    this.#copyAt(shard).inherit(from, part, kept)
  }
  #remember(): void {
    this.#store.keepMembers(this.#members.table)
  }

  // ── copies ─────────────────────────────────────────────────────────────────────────────────────────────────────

  get least(): number {
    return this.settings.least
  }
  get read(): number {
    return this.settings.read ?? 1
  }
  shardOf(key: string): number {
    return slotOf(key, this.settings.shards)
  }
  copyOf(key: string): Copy<object> {
    return this.#copyAt(this.shardOf(key))
  }
  withinReach(key: string): number {
    return this.#reach(this.shardOf(key)).nodes.length
  }
  #owns(shard: number): boolean {
    return this.#members.ownersOf(shard).includes(this.node)
  }
  #copyAt(shard: number): Copy<object> {
    const known = this.#copies.get(shard)
    if (known !== undefined) return known
    const ctx = this.#ctx
    const { merged, write } = this.settings
    const copy = new Copy<object>({
      make: () => this.states.make(),
      node: this.node,
      life: `${this.node}.${this.#life}${(++this.#births).toString(36)}`,
      owners: this.#members.ownersOf(shard),
      reach: this.#reach(shard),
      write,
      hands: {
        send: (to, message) => this.#peerAt(to)?.ref.tell.hear(this.node, shard, message),
        keep: (entries, whole) => {
          if (!this.#owns(shard)) this.#standIn.set(shard, this.#standInFor(shard) + seal(ctx, entries).bytes.length)
          this.#store.keep(shard, entries, whole, () => copy.keptAll())
        },
        ...(merged !== undefined && { merged: (keys: readonly string[]) => this.#tellMerged(keys) }),
      },
      now: () => clock(ctx),
      time: () => ctx.now(),
      chunk: CHUNK,
      patience: ON_ITS_WAY,
      saved: this.#store.load(shard),
      isFull: () => this.#isFull,
    })
    this.#copies.set(shard, copy)
    return copy
  }

  #standInFor(shard: number): number {
    return this.#standIn.get(shard) ?? 0
  }
  /** It keeps no more for nodes that are gone. */
  get #isFull(): boolean {
    let bytes = 0
    for (const one of this.#standIn.values()) bytes += one
    return bytes >= (this.settings.standIn ?? STAND_IN)
  }

  // ── who is there ───────────────────────────────────────────────────────────────────────────────────────────────

  /** The host on a node that can be reached. */
  #peerAt(name: string): Peer | undefined {
    const peer = this.#peers.get(name)
    const site = this.#sites.find(one => nameOf(one.name) === name)
    const isThere =
      peer !== undefined && site?.id === peer.id && site.state !== 'suspect' && !isGone(this.#ctx, peer.ref)
    return isThere ? peer : undefined
  }
  #reach(shard: number): Reach {
    const isThere = (name: string): boolean => name === this.node || this.#peerAt(name) !== undefined
    const owners = this.#members.ownersOf(shard)
    const near = owners.filter(isThere)
    const others = this.#members.listOf(shard).slice(owners.length).filter(isThere)
    return { nodes: [...near, ...others], owners: near.length, isWhole: this.#members.names.every(isThere) }
  }
  /** Nodes have come, gone, or cannot be heard. */
  changed(): void {
    this.#sites = sites(this.#ctx)
    for (const [shard, copy] of this.#copies) copy.reaches(this.#members.ownersOf(shard), this.#reach(shard))
    for (let shard = 0; shard < this.settings.shards; shard++) {
      if (this.#owns(shard)) this.#copyAt(shard)
      this.#choose(shard)
    }
    for (const call of this.#calls)
      if (call.to !== this.node && this.#peerAt(call.to) === undefined) this.#callAgain(call)
    this.#warn()
  }
  #warn(): void {
    const { write, group } = this.settings
    const wanted = Math.min(write, this.#members.names.length)
    const isFew = [...this.#copies.keys()].some(shard => this.#reach(shard).nodes.length < wanted)
    if (isFew === this.#isFew) return
    this.#isFew = isFew
    if (isFew)
      this.#ctx.log.warn(`${group}: fewer than ${wanted} nodes can be reached: changes are kept by those that can`)
    else this.#ctx.log.info(`${group}: enough nodes can be reached again`)
  }
  /** Looks for the hosts that it does not know yet. */
  async seek(): Promise<void> {
    const unknown = this.#sites.filter(
      ({ self, state, id, name }) => !self && state !== 'suspect' && this.#peers.get(nameOf(name))?.id !== id,
    )
    await Promise.all(
      unknown.map(async ({ id, name }) => {
        const found = await this.#ctx
          .lookup({ name: HOST } as never, hostOn(id, this.settings.group))
          .catch(() => undefined)
        if (found === undefined || this.#peers.get(nameOf(name))?.id === id) return
        const ref = found as unknown as Ref<HostCalls>
        this.#peers.set(nameOf(name), { id, ref, hasMet: false, hearsAll: false })
        this.#greet(ref, false)
      }),
    )
  }
  #greet(ref: Ref<HostCalls>, isAnswer: boolean): void {
    ref.tell.meet(this.#sites[0]!.id, this.node, this.#members.table, isAnswer, true)
  }
  meet(ref: Ref<HostCalls>, id: string, name: string, members: MemberTable, isAnswer: boolean, hearsAll = false): void {
    const known = this.#peers.get(name)
    this.#peers.set(name, { id, ref, hasMet: isAnswer || (known?.id === id && known.hasMet), hearsAll })
    this.#learn(members)
    this.changed()
    if (isAnswer) return
    this.#summaries.forget(name)
    this.#announce([name])
    this.#greet(ref, true)
  }
  /** Whether it knows what the others have, as far as there are any. */
  get isReady(): boolean {
    if (clock(this.#ctx) - this.#began > MEETING) return true
    return this.#sites.every(
      ({ self, state, name }) => self || state === 'suspect' || this.#peers.get(nameOf(name))?.hasMet === true,
    )
  }
  #learn(members: MemberTable): void {
    let isNew = this.#members.merge(members)
    // who is here is a member, whatever others have decided meanwhile
    isNew = this.#members.set(this.node, true, this.#sites[0]!.zone) || isNew
    if (isNew) this.#remember()
  }
  hear(from: string, shard: number, message: Message): void {
    // who owns nothing of it has no copy, unless somebody needs it
    const copy = this.#owns(shard) || message.is === 'change' ? this.#copyAt(shard) : this.#copies.get(shard)
    if (copy !== undefined) copy.receive(from, message)
    else if (message.is === 'has' && message.asks === true)
      this.#peerAt(from)?.ref.tell.hear(this.node, shard, noCopy(message))
    if (message.is === 'has' && this.#next.has(shard)) this.#choose(shard)
  }
  hearAll(from: string, summary: Summary): void {
    const heard = this.#heard.get(from) ?? new Heard()
    this.#heard.set(from, heard)
    const words = heard.take(summary)
    if (words === undefined) {
      const peer = this.#peerAt(from)
      if (peer !== undefined) this.#greet(peer.ref, false) // so it says all again
      return
    }
    const { at, of } = summary
    // all copies here have one clock
    const echo = of === this.#life ? summary.echo : undefined
    for (const [shard, word] of words)
      this.hear(from, shard, { is: 'has', ...word, at, echo, of: this.#copies.get(shard)?.life })
  }
  /** Tells these nodes what is on the disk here. */
  #announce(names: readonly string[]): void {
    const peers = names.flatMap(name => {
      const peer = this.#peerAt(name)
      return peer === undefined ? [] : [{ name, ...peer }]
    })
    const byShard = peers.flatMap(({ name, hearsAll }) => (hearsAll ? [] : [name]))
    for (const copy of this.#copies.values()) copy.announce(byShard)
    this.#summaries.take(new Map([...this.#copies].map(([shard, copy]) => [shard, copy.word])))
    const now = clock(this.#ctx)
    for (const { name, ref, hearsAll } of peers)
      if (hearsAll) ref.tell.hearAll(this.node, this.#summaries.next(name, now, this.#heard.get(name)))
  }

  // ── from time to time ──────────────────────────────────────────────────────────────────────────────────────────

  async beat(round: number): Promise<void> {
    this.#dropGone()
    this.#announce(this.#members.names)
    for (const [shard, copy] of this.#copies) {
      if (round % 10 === 0) copy.tidy()
      if (!copy.isOver) continue
      this.#copies.delete(shard)
      this.#standIn.delete(shard)
      this.#store.forget(shard)
    }
    this.#endIdle()
    await this.seek()
  }
  #dropGone(): void {
    const now = clock(this.#ctx)
    const here = new Set(this.#sites.map(({ name }) => nameOf(name)))
    for (const name of this.#members.names) {
      if (here.has(name)) this.#gone.delete(name)
      else if (!this.#gone.has(name)) this.#gone.set(name, now)
      else if (now - this.#gone.get(name)! > GIVEN_UP) this.#drop(name)
    }
  }
  #drop(name: string): void {
    this.#gone.delete(name)
    this.#heard.delete(name)
    if (!this.#members.set(name, false)) return
    this.#remember()
    for (const { ref } of this.#peers.values()) this.#greet(ref, true)
    this.changed()
  }
  /** A node will not come back. */
  replace(name: string): void {
    if (!this.#members.names.includes(name))
      throw new InvalidCall(
        `${this.settings.group}: there is no node '${name}'; there are ${this.#members.names.join(', ')}`,
      )
    if (name === this.node || this.#peerAt(name) !== undefined)
      throw new InvalidCall(`${this.settings.group}: node '${name}' is running: only one that is gone can be replaced`)
    this.#drop(name)
  }
  owners(): Owner[] {
    return this.#members.names.map(node => {
      const own = Array.from({ length: this.settings.shards }, (_, shard) => shard).filter(shard =>
        this.#members.ownersOf(shard).includes(node),
      )
      let behind = 0
      let heardAt = node === this.node ? Infinity : -Infinity
      for (const shard of own) {
        const copy = this.#copies.get(shard)
        const heard = copy?.heardOf(node)
        heardAt = Math.max(heardAt, heard?.heardAt ?? -Infinity)
        if (copy !== undefined && node !== this.node) behind += lacking(heard?.seen ?? new Map(), copy.seen)
      }
      return {
        node,
        shards: own.length,
        behind,
        silent: heardAt === Infinity ? 0 : Math.round(clock(this.#ctx) - heardAt),
      }
    })
  }

  // ── the way of a message ───────────────────────────────────────────────────────────────────────────────────────

  #seenAt(node: string, shard: number): Seen {
    const copy = this.#copies.get(shard)
    return (node === this.node ? copy?.kept : copy?.heardOf(node)?.seen) ?? new Map()
  }
  /** Where messages for a shard go from now on. */
  #choose(shard: number): string {
    const { nodes, owners } = this.#reach(shard)
    const able = nodes.slice(0, Math.max(1, owners))
    const [first] = able as [string]
    const now = this.#ways.get(shard)
    // who owns nothing of it does not know who is behind: whom it asks does
    if (now === first || !this.#copies.has(shard)) return this.#go(shard, first)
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
    if (this.settings.copies === Infinity && this.#rules(method)?.readonly === true) return this.node
    const shard = this.shardOf(key)
    return this.#ways.get(shard) ?? this.#choose(shard)
  }
  #rules(method: string): { readonly readonly?: boolean; readonly idempotent?: boolean } | undefined {
    return (this.#inner as { options?: Record<string, { readonly?: boolean; idempotent?: boolean }> }).options?.[method]
  }

  route(ctx: GroupContext, hops: number, key: string, method: string, args: readonly unknown[]): void | Later<unknown> {
    const called = handlerOf(ctx, method, false)
    const own = called === method ? args : args.slice(1) // who calls comes first
    const handler = called === STATED ? (own[0] as string) : called === SESSION ? (own[1] as string) : called
    const to = hops >= HOPS ? this.node : this.#where(key, handler)
    const peer = to === this.node ? undefined : this.#peerAt(to)
    if (peer === undefined) return ctx.forward(this.#child(key), method, ...args)
    const { readonly, idempotent } = this.#rules(handler) ?? {}
    const ms = patience(ctx)
    if (ms === Infinity || (readonly !== true && idempotent !== true))
      return ctx.forward(peer.ref, 'run', hops + 1, key, method, ...args)
    // it may run twice: so it need not wait for a node that is lost meanwhile
    const reply = ctx.later<unknown>()
    const call: Call = { key, method, args, reply, until: clock(ctx) + ms, to, tries: 0 }
    this.#calls.add(call)
    this.#ask(
      call,
      lasting(peer.ref)
        .with({ deadline: ms })
        .ask.run(hops + 1, key, method, ...args),
    )
    return reply
  }
  #callAgain(call: Call): void {
    const ms = call.until - clock(this.#ctx)
    if (ms <= 0) return void this.#calls.delete(call)
    const { key, method, args } = call
    call.to = this.#choose(this.shardOf(key))
    const peer = call.to === this.node ? undefined : this.#peerAt(call.to)
    if (peer !== undefined)
      this.#ask(
        call,
        lasting(peer.ref)
          .with({ deadline: ms })
          .ask.run(HOPS, key, method, ...args),
      )
    else this.#ask(call, lasting(this.#child(key)).with({ deadline: ms }).ask[method]!(...args))
  }
  /** The first answer counts; a failure only of the last try. */
  #ask(call: Call, asked: Promise<unknown>): void {
    const tries = ++call.tries
    asked.then(
      value => this.#calls.delete(call) && call.reply.resolve(value),
      (error: Error) => call.tries === tries && this.#calls.delete(call) && call.reply.reject(error),
    )
  }

  // ── actors of keys ─────────────────────────────────────────────────────────────────────────────────────────────

  #child(key: string): UntypedRef {
    const known = this.#children.get(key)
    if (known !== undefined && !isGone(this.#ctx, known.ref)) {
      known.used = clock(this.#ctx)
      return known.ref
    }
    const as = keyed(this.#ctx, this.#inner, copyWay, this.settings.group).at(key) as AnyRef
    const ref = this.#ctx.spawn(copiedActor(this.#inner, undefined), undefined, {
      as,
      pinned: true,
    }) as unknown as UntypedRef
    this.#children.set(key, { ref, used: clock(this.#ctx) })
    this.#ctx.watch(ref, 'ended', key, ref.id)
    return ref
  }
  ended(key: string, id: string): void {
    if (this.#children.get(key)?.ref.id === id) this.#children.delete(key)
  }
  /** Its state stays. */
  async stop(key: string, drain: boolean): Promise<void> {
    await this.#children.get(key)?.ref.stop({ drain })
  }
  #endIdle(): void {
    const before = clock(this.#ctx) - this.settings.idle
    for (const { ref, used } of this.#children.values())
      if (used < before) void ref.stop({ drain: true }).catch(() => {})
  }
  #tellMerged(keys: readonly string[]): void {
    if (this.#merged.size === 0) (this.#ctx.self as unknown as Ref<{ merged(): void }>).tell.merged()
    for (const key of keys) this.#merged.add(key)
  }
  merged(): void {
    const keys = this.#merged
    this.#merged = new Set()
    for (const key of keys) this.#child(key).tell[this.settings.merged!]!()
  }
}

const nameOf = (name: string): string => (name === '' ? ALONE : name)

/** How many changes are in `all` and not in `seen`. */
function lacking(seen: Seen, all: Seen): number {
  let count = 0
  for (const ranges of without(all, seen).values())
    for (let at = 0; at < ranges.length; at += 2) count += ranges[at + 1]! - ranges[at]! + 1
  return count
}
