// A ref of a group: it leads to the actor of a key, wherever the group has that. And all keys of a group as one value.
//
// Invariants: both are plain data, made without a message, and hold no address: only the group's name and the key, by
// which two refs are equal. A message is a call of `route`, of a router or of this thread's gateway
// (core/groups/groups.ts), sent in the sender's own turn like any other, so sender, call chain, deadline and order are
// those of a plain send; who gets it forwards it. All refs of a hosted key's actor take one path from a thread.
import { ActorRef, type AskLimits, type Receiver } from './ref.ts'
import type { Address } from './address.ts'
import type { From } from './ask.ts'
import { listed, speaker } from './caller.ts'
import { calledAs, handlerIn, ONCE } from '../behaviors/built-in.ts'
import { type ActorId, InvalidCall, isLoss, NotSendable, SystemClosed } from '../errors.ts'
import type { LiveActor } from './live-actor.ts'
import type { Protocol } from '../behaviors/protocol.ts'
import { Alarm } from '../timers.ts'
import { travel, type TravelKind } from '../values/copy.ts'
import { ASKED, MANY_ARGUMENTS, METHOD_SHIFT } from '../frames/message.ts'
import type { ActorThread } from './thread.ts'

/** ms between the two attempts of an ask. */
const AGAIN = 20

/** What routers are called with: (key, method, ...args), and (key, drain). */
export const ROUTE = 'route'
export const STOP_KEY = 'stopKey'
/** (key, from, number, method, ...args) */
export const ROUTE_ONCE = 'routeOnce'

/** A call that may be made again, also through other nodes. */
export interface CallKey {
  /** Nobody else gives it to another call. */
  readonly key: string
  /**
   * ms: so long ago at most it was made first. Undefined: it is new. Infinity: it may have run where nobody remembers
   * it, so it is answered if it is known, and not run.
   */
  readonly age: number | undefined
  /** A hash of the arguments. A call that has the key of another one, with another digest, is refused. */
  readonly digest?: string | undefined
  /** The handler sees a tell. The ask is answered, without a value, once the call is certain to run. */
  readonly isTell?: boolean
}
const remembering = new Set<string>()
/**
 * At module level: actors remember what has run under a key, which are reached through gateways of this name, or whose
 * host is called so. Their gateways take calls of `~once` (built-in.ts), and refuse one with the code `in-doubt` if it
 * may have run, and its answer is not known.
 */
export function remembersCalls(name: string): void {
  remembering.add(name)
}

/** A group, as refs of its actors know it. */
export interface KeyedGroup {
  readonly core: ActorThread
  readonly name: string
  /** What its gateways are. */
  readonly protocol: Protocol
  /** Whom to send to what is for a key. */
  way(key: string): Address
  /** The key as users know it, of what is routed by this one; undefined if they know none. */
  userKey(key: string): string | undefined
  /** Refs of this protocol lead to its keys. */
  hasRefsOf(protocol: Protocol): void
  /** The group through which messages for its one actor must go, as that is also the actor of a key there. */
  outer(protocol: Protocol): KeyedGroup | undefined
}

/** The first actor on the way of a key's messages. */
class RouterRef extends ActorRef {
  readonly #via: RoutedRef
  constructor(address: Address, via: RoutedRef, limits: AskLimits | undefined) {
    super(address, via.owner, limits)
    this.#via = via
  }
  override get via(): RoutedRef {
    return this.#via
  }
}

export class RoutedRef extends ActorRef {
  /** What can be asked of the actor that it leads to. */
  readonly protocol: Protocol
  readonly group: KeyedGroup
  readonly key: string
  #tells: object | undefined = undefined
  #asks: object | undefined = undefined

  constructor(group: KeyedGroup, protocol: Protocol, key: string, owner: LiveActor | undefined, limits?: AskLimits) {
    super(group.core.systemOf(group.core.platform.thread), owner, limits)
    this.protocol = protocol
    this.group = group
    this.key = key
  }

  override get id(): ActorId {
    return idOf(this.group, this.key)
  }
  get userKey(): string | undefined {
    return this.group.userKey(this.key)
  }
  override get tell(): object {
    return (this.#tells ??= new this.protocol.Tells(speaker(this)))
  }
  override get ask(): object {
    return (this.#asks ??= new this.protocol.Asks(speaker(this)))
  }
  override get actor(): Address {
    throw this.#wrong(
      'watch',
      'the actor ends and starts again as messages need it; let it tell you what you want to know',
    )
  }
  override bound(owner: LiveActor | undefined, limits = this.limits): RoutedRef {
    return new RoutedRef(this.group, this.protocol, this.key, owner, limits)
  }
  /**
   * The way of a message whose arguments begin with the key. `ctx.self` of a hosted key leads straight to its host, and
   * would overtake what was sent through `group.at(key)`: so it takes that way too, under that key. Gateways are a part
   * of that way.
   */
  #wayOf(args: unknown[]): Address {
    const { group, key, owner } = this
    const outer = key === '' && owner?.extra?.group === undefined ? group.outer(this.protocol) : undefined
    if (outer === undefined) return group.way(key)
    return outer.way((args[0] = group.name.slice(outer.name.length + 1)))
  }
  /** Where there is room on the way: the actor's own mailbox is not looked at. */
  override ready(): Promise<void> {
    return new ActorRef(this.#wayOf([this.key]), this.owner, this.limits).ready()
  }
  override move(): Promise<void> {
    return Promise.reject(this.#wrong('move', 'the group decides where its actors run'))
  }
  /** Of the actor that has the key now, if there is one; the next message makes it anew. */
  override stop({ drain = false }: { drain?: boolean } = {}): Promise<void> {
    return this.#own?.stop({ drain }) ?? (this.#ask(STOP_KEY, 'stop', [this.key, drain]) as Promise<void>)
  }
  #wrong(method: string, why: string): InvalidCall {
    return new InvalidCall(`${this.id}: ${method} does not work for an actor of a group: ${why}`, {
      actor: this.id,
      method,
    })
  }

  /**
   * Held by the very actor that it leads to: then there is no way to go, on which others could be faster. A callback may
   * hold it for longer than that actor lives, and then means the next one of the key.
   */
  get #own(): ActorRef | undefined {
    const { owner, group, key } = this
    const as = owner?.extra?.as
    if (as?.group !== group || as.key !== key || owner!.isLeaving) return undefined
    owner!.extra!.hasCalledItself = true
    return new RouterRef(owner!.address, this, this.limits)
  }
  override sendTell(method: number, shape: number, argument: unknown): void {
    const recorded = this.owner?.extra?.recorded
    if (recorded !== undefined) return recorded.tell(this, this.#nameOf(method), listed(shape, argument))
    const own = this.#own
    if (own !== undefined) own.sendTell(method, shape, argument)
    else this.#tell(this.#nameOf(method), listed(shape, argument))
  }
  override sendAsk(method: number, name: string, shape: number, argument: unknown): Promise<unknown> {
    const own = this.#own
    if (own !== undefined) return own.sendAsk(method, name, shape, argument)
    const args = listed(shape, argument)
    return this.protocol.idempotent.has(name) ? this.#askAgain(name, args) : this.#askKey(name, args)
  }
  /**
   * What may have been told before, with a number that only grows `from` there. Settles once whoever routes it has
   * answered.
   */
  async tellOnce(from: string, number: number, method: string, args: readonly unknown[]): Promise<void> {
    if (!this.group.protocol.methods.has(ROUTE_ONCE)) return this.#tell(method, args)
    await this.#ask(ROUTE_ONCE, method, [this.key, from, number, method, ...args], { deadline: Infinity })
  }
  override tellUnknown(name: string, args: readonly unknown[]): void {
    const recorded = this.owner?.extra?.recorded
    if (recorded !== undefined) return recorded.tell(this, name, args)
    this.#tell(name, args)
  }
  override askUnknown(name: string, args: readonly unknown[]): Promise<unknown> {
    return this.protocol.idempotent.has(handlerIn(name)) ? this.#askAgain(name, args) : this.#askKey(name, args)
  }
  /** Whether its actor knows again what has run under a key. */
  get remembers(): boolean {
    const { name } = this.protocol
    return remembering.has(this.group.protocol.name) || remembering.has(name.slice(0, Math.max(0, name.indexOf('('))))
  }
  /** Runs once under its key: if it has run, this gives the same answer. */
  askUnder(key: CallKey, name: string, args: readonly unknown[]): Promise<unknown> {
    return this.#ask(ROUTE, name, [this.key, ONCE, key, ...this.#called(name, args)])
  }
  #called(name: string, args: readonly unknown[]): unknown[] {
    const caller = this.limits?.caller
    return caller === undefined ? [name, ...args] : [calledAs(name), caller, ...args]
  }
  override sendForward(owner: LiveActor, from: From, asked: boolean, name: string, args: readonly unknown[]): void {
    const { core } = this.group
    const head = (core.platform.methods.intern(ROUTE) << METHOD_SHIFT) | MANY_ARGUMENTS | (asked ? ASKED : 0)
    const routed = [this.key, name, ...args]
    core.forward(this.#wayOf(routed), owner, head, from, routed)
  }
  #tell(name: string, args: readonly unknown[]): void {
    const { core } = this.group
    const routed = [this.key, name, ...args]
    core.tell(this.#wayOf(routed), this.owner, core.platform.methods.intern(ROUTE), MANY_ARGUMENTS, routed)
  }
  #askKey(name: string, args: readonly unknown[], limits?: AskLimits): Promise<unknown> {
    return this.#ask(ROUTE, name, [this.key, name, ...args], limits)
  }
  /**
   * Where nobody can know whether it was handled, as a thread or node is lost, it is asked again: whoever has the key
   * then answers. Once: what was under way in two losses may be what causes them.
   */
  async #askAgain(name: string, args: readonly unknown[]): Promise<unknown> {
    const { core } = this.group
    const { deadline = core.limits.askDeadline } = this.limits ?? {}
    const until = core.platform.now() + deadline
    // the caller may change its own meanwhile
    const kept = args.every(isPrimitive) ? args : (core.copyFor(args, undefined, this.id) as unknown[])
    try {
      return await this.#askKey(name, kept, this.limits)
    } catch (error) {
      if (!isLoss(error)) throw error
      await new Promise<void>(done => core.timers.set(new Alarm(done), core.platform.now() + AGAIN))
      const left = until - core.platform.now()
      if (left <= 0) throw error
      return await this.#askKey(name, kept, { ...this.limits, deadline: left })
    }
  }
  /** `name`: what errors call it. */
  #ask(method: string, name: string, args: unknown[], limits = this.limits): Promise<unknown> {
    const { core } = this.group
    if (core.over)
      return Promise.reject(new SystemClosed(`${this.id}.${name}: the system is closed`, { actor: this.id }))
    const by = new RouterRef(method === STOP_KEY ? this.group.way(this.key) : this.#wayOf(args), this, limits)
    return core.ask(by, core.platform.methods.intern(method), name, MANY_ARGUMENTS, args)
  }
  #nameOf(method: number): string {
    return this.group.core.platform.methods.text(method)
  }
}

/** The handler that the arguments of a `route` are for. */
export function routedTo([, method, , once]: readonly unknown[]): unknown {
  return method === ONCE ? once : method
}
/** A group of one actor has the key ''. */
function idOf({ name }: KeyedGroup, key: string): ActorId {
  return (key === '' ? name : `${name}/${key}`) as ActorId
}
function isPrimitive(value: unknown): boolean {
  return value === null || (typeof value !== 'object' && typeof value !== 'function')
}
function ownGroup(group: KeyedGroup, core: unknown): KeyedGroup {
  if (group.core === core) return group
  throw new NotSendable('', 'a ref of another system')
}

/** The protocols of the actor and of the group's gateways, then group and key. */
export const routedTravel: TravelKind<RoutedRef> = {
  tag: 'routed ref',
  wire: ['protocol', 'protocol', 'text', 'text'],
  copy(ref, to) {
    ownGroup(ref.group, (to as Receiver).core)
    return ref.bound((to as Receiver).cell, undefined)
  },
  pack({ group, protocol, key }, from) {
    ownGroup(group, from)
    return [protocol.number, group.protocol.number, group.name, key]
  },
  unpack(plain, to) {
    const [protocol, gateways, name, key] = plain as [number, number, string, string]
    const { core, cell } = to as Receiver
    const group = core.groups.get(core.behaviors.protocol(gateways), name)
    const ref = new RoutedRef(group, core.behaviors.protocol(protocol), key, cell)
    group.hasRefsOf(ref.protocol)
    return ref
  },
}
Object.defineProperty(RoutedRef.prototype, travel, { value: routedTravel })

/** All keys of a group. */
export class KeyedRefs {
  readonly group: KeyedGroup
  readonly protocol: Protocol
  readonly #owner: LiveActor | undefined
  constructor(group: KeyedGroup, protocol: Protocol, owner: LiveActor | undefined) {
    this.group = group
    this.protocol = protocol
    this.#owner = owner
    group.hasRefsOf(protocol)
  }

  /** The ref of a key. Costs no message. Throws InvalidCall where it is no string that can be told apart everywhere. */
  at(key: string): RoutedRef {
    if (typeof key !== 'string' || !key.isWellFormed()) {
      throw new InvalidCall(`${this.group.name}: a key must be a well-formed string (isWellFormed())`)
    }
    return new RoutedRef(this.group, this.protocol, key, this.#owner)
  }
  toString(): string {
    return `Keyed(${this.group.name})`
  }
  declare readonly [travel]: TravelKind<KeyedRefs>
}

export const keyedTravel: TravelKind<KeyedRefs> = {
  tag: 'keyed refs',
  wire: ['protocol', 'protocol', 'text'],
  copy({ group, protocol }, to) {
    const { core, cell } = to as Receiver
    return new KeyedRefs(ownGroup(group, core), protocol, cell)
  },
  pack({ group, protocol }, from) {
    return [protocol.number, ownGroup(group, from).protocol.number, group.name]
  },
  unpack(plain, to) {
    const [protocol, gateways, name] = plain as [number, number, string]
    const { core, cell } = to as Receiver
    return new KeyedRefs(
      core.groups.get(core.behaviors.protocol(gateways), name),
      core.behaviors.protocol(protocol),
      cell,
    )
  },
}
Object.defineProperty(KeyedRefs.prototype, travel, { value: keyedTravel })
