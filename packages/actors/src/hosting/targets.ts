// What a ref leads to, for hosts that send in the name of their actors and have to keep the order of their messages.
import type { AnyRef } from '../api/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'
import type { ActorRef } from '../core/actors/ref.ts'

/** A tell that may be repeated (`tellOnce`). Only a replicated receiver learns the `sender`. */
export type NumberedTell = readonly [number: number, method: string, args: readonly unknown[], sender?: AnyRef]
/**
 * In place of the method of `tellOnce`, for hosts that know it: the only argument is an array of `NumberedTell`, which
 * the host takes as a whole. It never leaves the sender's thread.
 */
export const TELL_BATCH = '~tells'

/** What a ref leads to. */
export interface Target {
  /** The name of the behavior, without its wrappers and hosts. */
  readonly behavior: string
  /** For a ref of a group: the name of its gateway, and of the outermost layer of its behavior. Empty for others. */
  readonly hosts: readonly string[]
}
/** What a ref leads to. It costs no message. */
export function targetOf(ref: AnyRef): Target {
  const routed = (ref as unknown) instanceof RoutedRef ? (ref as unknown as RoutedRef) : undefined
  const { name } = routed?.protocol ?? (ref as unknown as Partial<ActorRef>).address?.protocol ?? { name: '' }
  const layers = name.split('(')
  const behavior = layers.length === 1 ? name : layers.at(-1)!.slice(0, 1 - layers.length)
  if (routed === undefined) return { behavior, hosts: [] }
  const gateway = routed.group.protocol.name
  return { behavior, hosts: layers.length === 1 ? [gateway] : [gateway, layers[0]!] }
}
