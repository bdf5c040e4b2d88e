// What the author of a host gives to `keyedHost`, and what the host's actors share.
import type { AnyBehavior, Behavior, Context } from '../../api/behavior.ts'
import type { Ref } from '../../api/ref.ts'
import type { Place } from '../../api/scope.ts'
import { readCall, type RoutedCall } from '../../core/actors/call.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import type { Context as CoreContext } from '../../core/context/context.ts'
import { ActorFault, messageOf, Refusal } from '../../core/errors.ts'
import { receiver, type Sends } from '../host.ts'
import type { Router } from '../hosted.ts'
import type { BehaviorNames } from '../recording/recorded.ts'
import { deadLetter } from '../routing/dead-letter.ts'
import type { Site } from '../routing/routing.ts'

/** The second argument of `keyedHost`. Its functions are synchronous, and run on any thread of any node. */
export interface KeyedHost<Options> {
  /** The host's name. Its actors' behaviors are named after it. @default required */
  readonly name: string
  /** Names the routers of a group. The actor of a key runs on the thread of its router. @default required */
  readonly routers: (options: Options) => readonly string[]
  /**
   * Names the router of a key, always the same one. A key without a router is turned away.
   * @default a hash of the key chooses the router
   */
  readonly routerOf?: (key: string, options: Options) => string | undefined
  /**
   * Says where a router runs, given the nodes that can run it. It is called again when those change, and the router
   * then moves with its keys. While that node or thread does not exist, the default applies.
   * @default a hash of the router's name chooses the node and the thread
   */
  readonly place?: (router: string, nodes: readonly Site[], options: Options) => Place | undefined
  /**
   * Runs in the router before each call, and throws a Refusal to turn it away. `awake` has the router's keys that have
   * an actor. @default all calls are admitted
   */
  readonly admit?: (key: string, call: RoutedCall, awake: AwakeKeys, options: Options) => void
  /** Whether routers keep the outcomes of calls with an idempotency key for 5 minutes. @default false */
  readonly idempotencyKeys?: boolean
}
type AwakeKeys = Pick<ReadonlySet<string>, 'has' | 'size'>

/** The settings that a keyed group was spawned with, as plain data. */
export interface GroupSettings {
  readonly group: string
  readonly behavior: string
  readonly names: BehaviorNames
  readonly routers: readonly string[]
  readonly options: { readonly init?: unknown }
}
/** The actors that forward calls to a group's keys, ordered as `settings.routers`. Undefined until each is spawned. */
export interface RouterTable {
  readonly settings: GroupSettings
  readonly routers: (Ref<Router> | undefined)[]
}

/** The definition passed to `keyedHost`, with the behaviors of the three internal actors that are built from it. */
export interface KeyedHostBehaviors {
  readonly definition: KeyedHost<GroupSettings['options']>
  proxy: Behavior<[group: string], unknown, unknown>
  coordinator: AnyBehavior
  router: (inner: AnyBehavior, settings: GroupSettings) => AnyBehavior
}

/** Returns this thread's forwarding actor for a group. Its `open` replies with the settings once the group runs. */
export function groupProxyOnThisThread(
  by: Sends,
  { proxy }: KeyedHostBehaviors,
  group: string,
): Ref<{ open(settings: GroupSettings): GroupSettings }> {
  const { core, cell } = receiver(by)
  const protocol = core.behaviors.protocolOf(proxy as unknown as BehaviorValue)
  return new ActorRef(core.groups.get(protocol, group).proxy, cell) as never
}

/** Refuses the call that a router is handling. An ask fails with `ran: 'no'`, and a tell becomes a dead letter. */
export function refuseCall(ctx: Context, id: string, method: string, args: unknown[], error: unknown): unknown {
  const message = messageOf(error)
  if (!(error instanceof Refusal)) ctx.log.error(`the host of ${id} has failed: ${message}`)
  if ((ctx as unknown as CoreContext).turn!.asker === undefined)
    return deadLetter(ctx, id, readCall(method, args).handler, 'lost', { detail: message, ran: 'no' })
  const reply = ctx.later<unknown>()
  reply.reject(
    error instanceof Refusal
      ? new Refusal(error.code, error.data, { message, ran: 'no' })
      : new ActorFault(`${id}: ${message}`, { cause: error, ran: 'no' }),
  )
  return reply
}
