// Describes the target of a ref, for hosts that send on behalf of their actors and must keep their messages in order.
import type { AnyRef } from '../api/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'

/**
 * A tell with a sequence number, so that the receiver can drop resent copies (`tellOnce`). Only a replicated receiver
 * learns the `sender`.
 */
export type NumberedTell = readonly [number: number, method: string, args: readonly unknown[], sender?: AnyRef]
/**
 * A reserved method name by which `tellOnce` passes an array of `NumberedTell` as one unit to the local proxy of a
 * group that supports it, such as a replicated actor. It never leaves the sender's thread.
 */
export const TELL_BATCH = '~tells'

/** What a ref points to: the behavior's name, and the layers that run it (hosts), such as sharding or replication. */
export interface Target {
  /** The name of the innermost behavior: `counter` for `sharded(replicated(counter))`. */
  readonly behavior: string
  /**
   * For a ref of a sharded or replicated actor: the behavior names of its local proxy and of its outermost wrapper,
   * which show how it is run. Empty for other refs.
   */
  readonly hosts: readonly string[]
}
/**
 * Returns the name of a ref's behavior and of the layers that run it, such as replication, without sending a message.
 */
export function targetOf(ref: AnyRef): Target {
  const routed = (ref as unknown) instanceof RoutedRef ? (ref as unknown as RoutedRef) : undefined
  const { name } = routed?.protocol ?? (ref as unknown as Partial<ActorRef>).address?.protocol ?? { name: '' }
  const layers = name.split('(')
  const behavior = layers.length === 1 ? name : layers.at(-1)!.slice(0, 1 - layers.length)
  if (routed === undefined) return { behavior, hosts: [] }
  const gateway = routed.group.protocol.name
  return { behavior, hosts: layers.length === 1 ? [gateway] : [gateway, layers[0]!] }
}
