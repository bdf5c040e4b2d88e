// Sessions give monotonic reads: a caller never sees older state than before, whichever replica answers. HTTP gateways
// carry the caller's causal context from call to call.
//
// Invariant: support for sessions is part of the definition of a group's proxy, like its handlers.
import type { ActorRef } from '../core/actors/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'

/** By the name of a group proxy's behavior: the handler that takes calls with a causal context, for monotonic reads. */
const methods = new Map<string, string>()

/**
 * Declares, at module level, that groups whose proxy behavior is named `gateway` support sessions. Their actors handle
 * `method`, which takes the caller's causal context as a string, a handler's name and its arguments. It returns `{
 * value, seen }`, where `seen` is the new context.
 */
export function keepsSessions(gateway: string, method: string): void {
  methods.set(gateway, method)
}
/**
 * Returns the handler through which the ref's group offers monotonic reads (see `keepsSessions`), or undefined if there
 * is none.
 */
export function sessionMethod(ref: ActorRef): string | undefined {
  return ref instanceof RoutedRef ? methods.get(ref.group.protocol.name) : undefined
}
