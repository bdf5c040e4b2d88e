// Behaviors that a host opens instead of spawning one actor (hosting/hosted.ts), as core sees them.
//
// Invariant: such a value is known by its key alone, whatever else it has: to types some of them are behaviors.
import type { SystemScope } from './scope.ts'

/** A hosted behavior, as core sees it: what opens it, from any system. */
export interface HostedValue {
  readonly [opening]: (system: SystemScope, ...args: unknown[]) => Promise<unknown>
  readonly [opened]?: (system: SystemScope, handle: unknown) => void
}
export const opening: unique symbol = Symbol('opening')
/** What the behavior in it wants done each time that a system has opened it. */
export const opened: unique symbol = Symbol('opened')
/** Whether `system.spawn` of it opens something, in place of an actor of its own. */
export function isHosted(what: unknown): what is HostedValue {
  return typeof what === 'object' && what !== null && opening in what
}
