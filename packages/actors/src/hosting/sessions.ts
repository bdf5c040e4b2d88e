// Sessions: who has called an actor before sees no less than then, whichever copy of the actor answers. Gateways over HTTP
// carry what their callers have seen.
//
// Invariant: whose actors know of sessions is part of a gateway's definition, as its handlers are.
import type { ActorRef } from '../core/actors/ref.ts'
import { RoutedRef } from '../core/actors/keyed-ref.ts'

/** By the name of a gateway's behavior. */
const methods = new Map<string, string>()

/**
 * At module level: the actors of groups with this gateway can be called in a session. They handle `method` for that: it
 * gets what the caller has seen, as a string, then the name of a handler and its arguments, and gives `{ value, seen }`.
 */
export function keepsSessions(gateway: string, method: string): void {
  methods.set(gateway, method)
}
/** That method; undefined for an actor that knows nothing of sessions. */
export function sessionMethod(ref: ActorRef): string | undefined {
  return ref instanceof RoutedRef ? methods.get(ref.group.protocol.name) : undefined
}
