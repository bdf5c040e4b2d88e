// For hosts that run thousands of keys, each as a group of its own, as in `sharded(replicated(…))`.
//
// Invariant: all of this is local to one thread, and sends no message of its own.
import type { AnyBehavior } from '../../api/behavior.ts'
import type { AnyRef, Ref } from '../../api/ref.ts'
import type { Address } from '../../core/actors/address.ts'
import type { RoutedCall } from '../../core/actors/call.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import { ActorRef } from '../../core/actors/ref.ts'
import { type BehaviorValue, source } from '../../core/behaviors/definition.ts'
import { nameKey } from '../../core/behaviors/protocol.ts'
import { receiver, type Sends } from '../host.ts'
import { perThread } from '../per-thread.ts'
import { isGone, isPlaceGone } from '../routing/routing.ts'

/** The spawn options that `sharded` gives to the host of a key, beside those of `HostOptions`. */
export interface KeyHostOptions {
  /** After how many ms without a call the key may leave memory. */
  readonly idle?: number
  /** The host calls this if the spawn has to wait for nodes that are down, so that other keys are opened meanwhile. */
  readonly onStalled?: () => void
  /**
   * A `readonly` call to the key `self`. A host that knows this option starts nothing, and resolves with
   * `{ answer }` instead of a ref. The answer comes from a new state, and is undefined if the key may exist.
   */
  readonly read?: { readonly call: RoutedCall; readonly sender: AnyRef | undefined; readonly self: AnyRef } | undefined
}

/** The options of the hosts that this thread has spawned, by name. `GROUP/` stands for all keys of a sharded group. */
export const spawnedHostOptions: (by: Sends) => Map<string, unknown> = perThread(() => new Map<string, unknown>())

/** Records the options of the host of a sharded group's keys, which the host otherwise sees only when a key is called. */
export function noteKeyHost(by: Sends, group: string, host: AnyBehavior): void {
  const from = (host as unknown as BehaviorValue)[source]
  if ('inner' in from) spawnedHostOptions(by).set(`${group}/`, from.options[0])
}

/** By the group of a key: the actor that forwards this thread's messages to it. */
const forwarders = new WeakMap<object, Address>()

/** Records that `host` runs one key of a sharded group, and that the calling actor forwards messages to it. */
export function forwardsToKey(ctx: Sends, host: AnyRef): void {
  const routed: unknown = host
  if (routed instanceof RoutedRef) forwarders.set(routed.group, receiver(ctx).cell!.address)
}
/** In a group's proxy: returns the actor that has last called `forwardsToKey` for the group. It may have stopped. */
export function keyForwarderOf(ctx: Sends): AnyRef | undefined {
  const { cell } = receiver(ctx)
  const address = forwarders.get(cell!.extra!.group!)
  return address && new ActorRef(address, cell)
}

/** Returns this process's number for the thread on which an actor was last seen, on any node. */
export function threadIdOf(by: Sends, ref: AnyRef): number {
  return receiver(by).core.routes.threadIdOf((ref as unknown as ActorRef).address)
}

const LOOKUP_CACHE_MS = 250
const lookupsOf = perThread(() => ({ until: 0, found: new Map<string, Address>() }))

/** Like `lookup`, for an actor that every key needs. It may return one that has just stopped on another thread. */
export async function cachedLookup<B extends AnyBehavior>(by: Sends, b: B, name: string): Promise<Ref<B> | undefined> {
  const { core, cell } = receiver(by)
  const [cache, key, now] = [lookupsOf(by), nameKey(b.name, name), core.platform.now()]
  if (now >= cache.until) Object.assign(cache, { until: now + LOOKUP_CACHE_MS, found: new Map() })
  const address = cache.found.get(key)
  const cached = address && (new ActorRef(address, cell) as unknown as AnyRef)
  if (cached !== undefined && !isGone(by, cached) && !isPlaceGone(by, cached)) return cached as Ref<B>
  const ref = await by.lookup(b, name)
  if (ref !== undefined) cache.found.set(key, (ref as unknown as ActorRef).address)
  return ref
}
