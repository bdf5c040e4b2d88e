// Describes the target of a ref, for hosts that send on behalf of their actors and must keep their messages in order.
import type { AnyRef } from '../../api/ref.ts'
import { RoutedRef } from '../../core/actors/keyed-ref.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { layersIn, traitsOf } from '../../core/behaviors/traits.ts'

/**
 * A tell with a sequence number, so that the receiver can drop resent copies (`tellOnce`). Only a replicated receiver
 * learns the `sender`.
 */
export type NumberedTell = readonly [number: number, method: string, args: readonly unknown[], sender?: AnyRef]
/**
 * A reserved method name by which `tellOnce` passes an array of `NumberedTell` as one unit to the proxy or router of
 * a group with the trait `tellBatches`, such as a replicated actor.
 */
export const TELL_BATCH = '~tells'

/** What a ref points to: the behavior's name, and the layers that run it (hosts), such as sharding or replication. */
export interface Target {
  /** The name of the innermost behavior: `counter` for `sharded(replicated(counter))`. */
  readonly behavior: string
  /** For a ref of a group: the name of its proxy, and that of its keys' `hostedAs` host, if any. Else empty. */
  readonly hosts: readonly string[]
  /** Set if one of these has the trait `tellBatches`. */
  readonly takesBatches?: true
}
/**
 * Returns the name of a ref's behavior and of the layers that run it, such as replication, without sending a message.
 */
export function targetOf(ref: AnyRef): Target {
  const routed = (ref as unknown) instanceof RoutedRef ? (ref as unknown as RoutedRef) : undefined
  const layers = layersIn(routed?.protocol ?? (ref as unknown as Partial<ActorRef>).address?.protocol ?? '')
  const behavior = layers.at(-1)!.name
  if (routed === undefined) return { behavior, hosts: [] }
  const { name, traits } = layers[0]!
  const isHost = layers.length > 1 && (traits === undefined || traits.isHost === true)
  const proxy = routed.group.protocol
  const takesBatches = traitsOf(proxy)?.tellBatches === true || traits?.tellBatches === true
  return { behavior, hosts: isHost ? [proxy.name, name] : [proxy.name], ...(takesBatches && { takesBatches }) }
}
