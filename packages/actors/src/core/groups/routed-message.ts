// Recovers the user's method and key from a message that a router or proxy could not accept, for error reports.
//
// Invariant: this never throws, whatever the arguments are.
import type { Address } from '../actors/address.ts'
import { routedCall } from '../actors/call.ts'
import { ROUTE, ROUTE_ONCE } from '../actors/keyed-ref.ts'
import { keyOf } from '../actors/keys.ts'
import { Parcel } from '../frames/frame.ts'
import type { GroupThread } from './thread.ts'

/**
 * Unwraps a message to a group's router or proxy, for error reports: returns the method and key that the user called.
 * `argument`: as a mailbox or a frame holds it.
 */
export function userTargetOf(
  core: GroupThread,
  to: Address,
  method: string,
  argument: unknown,
): { readonly method: string; readonly key: string | undefined } {
  const isRouted = (method === ROUTE || method === ROUTE_ONCE) && to.protocol.routesKeys
  const args = isRouted ? decoded(core, argument) : undefined
  if (!Array.isArray(args) || typeof args[0] !== 'string') return { method, key: keyOf(to) }
  const meant: unknown = method === ROUTE ? routedCall(args).handler : args[3]
  const group = to.present?.extra?.group
  const key = group === undefined ? args[0] || undefined : group.userKey(args[0])
  return { method: typeof meant === 'string' ? meant : method, key }
}
function decoded(core: GroupThread, argument: unknown): unknown {
  if (!(argument instanceof Parcel)) return argument
  try {
    return core.platform.codec.decode(argument.bytes, argument.start, argument.end, core)
  } catch {
    return undefined
  }
}
