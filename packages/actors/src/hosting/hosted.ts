// Hosting is wrapping: a behavior with what hosts it, as a value that `system.spawn` takes, and what packages need to
// make such values: refs with a route, and behaviors that are made of others.
//
// Refs of a group know its name only. On each thread an actor is the way to it, its *gateway* (core/groups/groups.ts),
// which a package brings: it finds the group's actors, and can name *routers*, to which messages then go straight.
// Routers spawn the actor of a key as their child, and forward to it.
import {
  type BehaviorValue,
  checkParts,
  define,
  remake,
  remaking,
  source,
  type Wrap,
} from '../core/behaviors/definition.ts'
import type { ActorRef } from '../core/actors/ref.ts'
import type { Context as CoreContext } from '../core/context/context.ts'
import { InvalidCall, inWords } from '../core/errors.ts'
import { receiver, type Sends } from './host.ts'
import { type HostedValue, isHosted, opening } from '../core/context/opening.ts'
import type { Protocol } from '../core/behaviors/protocol.ts'
import { KeyedRefs, ROUTE, RoutedRef } from '../core/actors/keyed-ref.ts'
import { HostKeyRef } from '../core/actors/host-key-ref.ts'
import { Intake } from '../core/turns/intake.ts'
import { groupOf } from '../core/groups/groups.ts'
import { type AnyBehavior, type Behavior, checkDefinition, type Definition, type InitOf } from '../api/behavior.ts'
import type { RootSpawnOptions, Scope, SpawnArgs, SpawnOptions } from '../api/scope.ts'
import type { AnyRef, Ref } from '../api/ref.ts'

/** A behavior together with what hosts it, such as `sharded(…)`. `system.spawn` takes it. */
export interface Hosted<Handle> {
  readonly '~handle': Handle
}
/** What `system.spawn` gives: a ref for a behavior, a handle for a group. */
export type HandleOf<T> =
  T extends Hosted<infer Handle>
    ? Handle
    : T extends Behavior<infer I, infer S, infer H>
      ? Ref<Behavior<I, S, H>>
      : never

/** What spawning T takes besides. */
export type SpawnOf<T> = T extends Hosted<unknown> ? [options?: SpawnOptions] : SpawnArgs<InitOf<T>, RootSpawnOptions>

/** The handle of a sharded group. It is plain data, like a ref. */
export interface Keyed<B> {
  /**
   * The ref of the actor with this key. It costs no message. Throws InvalidCall if the key is not a well-formed string.
   */
  at(key: string): Ref<B>
}

/** What a router must handle. */
export interface Router {
  /** A message for the actor of a key: forwarded to it, by `ctx.forward`. */
  route(key: string, method: string, ...args: unknown[]): unknown
  /** Ends the actor of a key, if there is one; after its mailbox with `drain`. */
  stopKey(key: string, drain: boolean): unknown
  /**
   * A message that may come again (`tellOnce`): of those `from` somebody numbers only grow. It answers when the message
   * cannot be lost any more. Without this handler all come by `route`.
   */
  routeOnce?(key: string, from: string, number: number, method: string, ...args: unknown[]): unknown
}

/** The system that a hosted behavior is opened in. */
export interface Opener extends Pick<Scope, 'lookup'> {
  spawn<T extends AnyBehavior | Hosted<unknown>>(what: T, ...args: SpawnOf<T>): Promise<HandleOf<T>>
}

/** Says how to open a hosted behavior: `open` runs where it is spawned, and what it gives is the handle. */
export function hosted<Handle>(open: (system: Opener, options: SpawnOptions) => Promise<Handle>): Hosted<Handle> {
  if (typeof open !== 'function') throw new InvalidCall('hosted: pass the function that opens it')
  const value: HostedValue = {
    [opening]: (system, options = {}) => open(system as unknown as Opener, options as SpawnOptions),
  }
  return Object.freeze(value) as unknown as Hosted<Handle>
}
/** How one is opened that is the actor of a key: its handlers are to see that as `ctx.key`. */
export interface HostOptions extends SpawnOptions {
  readonly key?: string | undefined
}
/** The names given to `hostedAs`. */
const hostNames = new Set<string>()
/** What opens one: in `system`, with the init, and the options of the spawn, whose `name` is the group's. */
type OpenOne<Options> = (
  system: Opener,
  inner: AnyBehavior,
  options: Options,
  init: unknown,
  spawned: HostOptions,
) => Promise<AnyRef>
/**
 * The same for a host that gives a ref, at module level: `const host = hostedAs(import.meta, 'host', open)`.
 * `host(counter, options)` is a behavior to `system.spawn`, and to hosts around it, which open it by `openHosted`; it
 * is data, like what wrappers make. It cannot be wrapped: wrap what is in it.
 */
export function hostedAs<Options>(
  meta: ImportMeta,
  name: string,
  open: OpenOne<Options>,
): <B extends AnyBehavior>(inner: B, options: Options) => B {
  const wrap: Wrap = (inner, options) => {
    if (isHosted(inner)) {
      const what = inner.name === undefined ? 'this' : `'${inner.name}'`
      throw new InvalidCall(
        `${name}(…): ${what} has a host already: pass the behavior itself. For one actor a key write sharded(${name}(…))`,
      )
    }
    if (inner?.[source] === undefined)
      throw new InvalidCall(`${name}(…): the first argument must be a behavior, made by behavior() or a wrapper`)
    const value: HostedValue & BehaviorValue = {
      ...inner,
      name: `${name}(${inner.name})`,
      [source]: { url: meta.url, name, options: [options], inner: inner[source] },
      [remake]: remaking(wrap, inner),
      [opening]: (system, init, spawned = {}) => {
        return open(system as unknown as Opener, inner as never, options as Options, init, spawned as HostOptions)
      },
    }
    return Object.freeze(value)
  }
  define('wrapper', meta.url, name, wrap)
  hostNames.add(name)
  return wrap as never
}
/** Opens what `hostedAs` has made, in the name of an actor; undefined for any other behavior, which is spawned. */
export function openHosted(
  by: Sends,
  b: AnyBehavior,
  init: unknown,
  options: HostOptions,
): Promise<AnyRef> | undefined {
  const value = b as unknown as Partial<HostedValue>
  return value[opening]?.(by as never, init, options) as Promise<AnyRef> | undefined
}

/**
 * The ref of another key in the group that a ref is of: hosts have keys of their own. For a key of
 * `sharded(replicated(…))` that group is the key's host. Throws InvalidCall for a ref that is of no group.
 */
export function withKey(ref: AnyRef, key: string): AnyRef {
  const routed: unknown = ref
  if (routed instanceof RoutedRef) {
    const [layer, inner] = routed.protocol.name.split('(')
    if (inner !== undefined && hostNames.has(layer!)) return new HostKeyRef(routed, key)
    return new RoutedRef(routed.group, routed.protocol, key, routed.owner, routed.limits)
  }
  throw new InvalidCall(`${ref?.id ?? inWords(ref)} is not a ref of a sharded or replicated behavior`)
}

/**
 * The handle of a group, whose gateways are actors of the behavior `gateway`. Each thread has one from its first
 * message to the group on, with the group's name as its init. It gets what nobody has named a router for, and forwards
 * it, or answers. That is all that refs say of a group, so they are good as long as there is somebody whom gateways can
 * find by that name. Throws InvalidCall.
 */
export function keyed<B extends AnyBehavior>(
  by: Sends,
  behavior: B,
  gateway: Behavior<[group: string], unknown, unknown>,
  group: string,
): Keyed<B> {
  if (typeof group !== 'string' || group === '' || !group.isWellFormed()) {
    throw new InvalidCall('keyed: a group has a name, a string that is not empty')
  }
  const { core, cell } = receiver(by)
  const protocolOf = (value: AnyBehavior): Protocol => core.behaviors.protocolOf(value as unknown as BehaviorValue)
  const gateways = core.groups.get(protocolOf(gateway), group)
  return new KeyedRefs(gateways, protocolOf(behavior), cell) as unknown as Keyed<B>
}

/**
 * By a gateway, in any of its turns: messages for a key go straight from here to the router of its slot, one of these,
 * and no more to this gateway, but where there is none, or it has ended. Gives whether that is so now: not while
 * messages wait here, which would be overtaken.
 */
export function direct(ctx: Sends, routers: readonly (AnyRef | undefined)[]): boolean {
  const { cell } = receiver(ctx)
  const group = cell?.extra?.group
  if (group === undefined) throw new InvalidCall('direct: only a gateway, which keyed() has made, names routers')
  // A gateway asks after each message, so with a backlog this must not cost a pass over all routers.
  if (cell!.mailbox?.count) return false
  const ways = routers.map(router => {
    if (router === undefined) return undefined
    return (router as unknown) instanceof RoutedRef
      ? groupOf((router as unknown as RoutedRef).group)
      : (router as unknown as ActorRef).address
  })
  return groupOf(group).route(cell!, ways)
}

/**
 * By a gateway, in any of its turns, while more calls come than its group can answer. After `limit(most)`, asks of `route`
 * with so many messages ahead of them in its mailbox fail with `MailboxFull`. `refused`:
 * how many messages have found no room there.
 */
export function intake(ctx: Sends): { limit(most: number): void; readonly refused: number } {
  const { core, cell } = receiver(ctx)
  if (cell?.extra?.group === undefined) throw new InvalidCall('intake: only a gateway, which keyed() has made, has one')
  return (cell.extra.intake ??= new Intake(cell, core.platform.methods.intern(ROUTE)))
}

export { expendable } from '../core/actors/dead-letters.ts'

/** The slot that a key has, of so many: the same everywhere. */
export { slotOf } from '../core/groups/groups.ts'

/** ms for which whoever has asked this turn's message still waits; Infinity where nobody does. */
export function patience(ctx: Sends): number {
  return (ctx as unknown as CoreContext).patience
}

/**
 * Declares a behavior that is made of another one, which it may spawn:
 * `const shard = composed(import.meta, 'shard', (inner, options) => ({ state, handlers }))`, at module level.
 * `shard(counter, options)` is then a behavior named `shard(counter)`, that is data (name, options, inner), so it can
 * be spawned anywhere. The options must be able to travel, and are not to be changed. Its version is that of the
 * behavior in it, so without an `upgrade` it has no newer one.
 */
export function composed<Options, B extends AnyBehavior>(
  meta: ImportMeta,
  name: string,
  make: (inner: AnyBehavior, options: Options) => Made<B>,
): (inner: AnyBehavior, options: Options) => B {
  // a thread makes a table of methods for each value, and hosts compose the same behavior again for each of their keys
  const withoutOptions = new WeakMap<BehaviorValue, BehaviorValue>()
  const wrap: Wrap = (inner, options) => {
    if (inner?.[source] === undefined) {
      throw new InvalidCall(`${name}(…): the first argument must be a behavior, made by behavior() or a wrapper`)
    }
    if (options !== undefined) return compose(inner, options)
    if (!withoutOptions.has(inner)) withoutOptions.set(inner, compose(inner, undefined))
    return withoutOptions.get(inner)!
  }
  const compose = (inner: BehaviorValue, options: unknown): BehaviorValue => {
    const definition = make(inner, options as Options)
    checkParts(`composed '${name}'`, definition, PARTS)
    const own = `${name}(${inner.name})`
    checkDefinition('composed', meta, { ...definition, name: own })
    const from = { url: meta.url, name, options: [options], inner: inner[source] }
    return Object.freeze({
      ...definition,
      name: own,
      version: inner.version,
      [source]: from,
      [remake]: remaking(wrap, inner),
    }) as unknown as BehaviorValue
  }
  define('wrapper', meta.url, name, wrap)
  return wrap as unknown as (inner: AnyBehavior, options: Options) => B
}
type Made<B> =
  B extends Behavior<infer I, infer S, infer H>
    ? Omit<Definition<I, S, keyof H & string, H>, 'name' | 'version' | 'merge'>
    : never
const PARTS = [
  'state',
  'handlers',
  'started',
  'stopping',
  'snapshot',
  'restore',
  'upgrade',
  'options',
  'mailbox',
  'supervision',
  'checkpoint',
]
