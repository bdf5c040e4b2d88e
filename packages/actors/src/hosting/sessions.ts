// Sessions give monotonic reads: a caller never sees older state than before, whichever replica answers. HTTP gateways
// carry the caller's causal context from call to call.
//
// Invariant: support for sessions is part of the definition of a group's proxy, like its handlers.
import type { ActorRef } from '../core/actors/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'

/** The session method of each group proxy, by the name of the proxy's behavior. */
const methods = new Map<string, string>()

/**
 * Declares, at module level, that groups whose proxy behavior is named `gateway` support sessions. Their actors handle
 * `method`, which takes the caller's causal context as a string, a handler's name and its arguments. It returns `{
 * value, seen }`, where `seen` is the new context.
 */
export function keepsSessions(gateway: string, method: string): void {
  methods.set(gateway, method)
}
/** Returns the method that was declared with `keepsSessions` for the ref's group, or undefined if there is none. */
export function sessionMethod(ref: ActorRef): string | undefined {
  return ref instanceof RoutedRef ? methods.get(ref.group.protocol.name) : undefined
}
