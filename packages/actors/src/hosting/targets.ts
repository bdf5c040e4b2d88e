// Describes the target of a ref, for hosts that send on behalf of their actors and must keep their messages in order.
import type { AnyRef } from '../api/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'

/** A tell that may be repeated (`tellOnce`). Only a replicated receiver learns the `sender`. */
export type NumberedTell = readonly [number: number, method: string, args: readonly unknown[], sender?: AnyRef]
/**
 * A pseudo-method for `tellOnce`, for hosts that support it. Its only argument is an array of `NumberedTell`, which the
 * host accepts as one unit. It never leaves the sender's thread.
 */
export const TELL_BATCH = '~tells'

/** The behavior and the hosts behind a ref. */
export interface Target {
  /** The name of the behavior, without its wrappers and hosts. */
  readonly behavior: string
  /** For a ref of a group, the names of its proxy and of its behavior's outermost layer. Empty for other refs. */
  readonly hosts: readonly string[]
}
/** Returns the behavior and the hosts behind a ref, without sending a message. */
export function targetOf(ref: AnyRef): Target {
  const routed = (ref as unknown) instanceof RoutedRef ? (ref as unknown as RoutedRef) : undefined
  const { name } = routed?.protocol ?? (ref as unknown as Partial<ActorRef>).address?.protocol ?? { name: '' }
  const layers = name.split('(')
  const behavior = layers.length === 1 ? name : layers.at(-1)!.slice(0, 1 - layers.length)
  if (routed === undefined) return { behavior, hosts: [] }
  const gateway = routed.group.protocol.name
  return { behavior, hosts: layers.length === 1 ? [gateway] : [gateway, layers[0]!] }
}
