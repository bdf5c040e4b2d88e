// The core's view of hosted behaviors (hosting/hosted.ts). Spawning one opens a host instead of a single actor.
//
// Invariant: only the `opening` key identifies a hosted behavior, because some of them have the type of a behavior.
import type { SystemScope } from './scope.ts'

/** A hosted behavior, such as a sharded or replicated one. `system.spawn` calls its `opening` function to start it. */
export interface HostedValue {
  readonly [opening]: (system: SystemScope, ...args: unknown[]) => Promise<unknown>
  readonly [opened]?: (system: SystemScope, handle: unknown) => void
}
export const opening: unique symbol = Symbol('opening')
/** The key of a callback that runs each time `system.spawn` has started a sharded, replicated or similar group. */
export const opened: unique symbol = Symbol('opened')
/** True if `system.spawn(what)` starts a group, such as a sharded or replicated one, instead of a single actor. */
export function isHosted(what: unknown): what is HostedValue {
  return typeof what === 'object' && what !== null && opening in what
}

/** How `lookup` finds the actors of a `hostedAs` host, which have no entry of their own in the name registry. */
export interface HostedActorFinder {
  find(by: never, hosted: never, name: string): Promise<unknown>
  /** Resolves with true if the host runs the behavior of this name as the group `name`. It may miss one in a failover. */
  runs(by: never, behavior: string, name: string): Promise<boolean>
}
/** The functions that look up hosted actors, by the name of their host, such as `replicated`. */
export const hostedActorFinders: Map<string, HostedActorFinder> = new Map()
