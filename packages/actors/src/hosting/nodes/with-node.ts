// Lets packages start actors on each node that has a `dataDir`, for example to resume the groups stored on its disk.
//
// Invariants:
// - The behaviors are registered at module level, so they are known before the program creates a system.
// - An actor that fails to start is reported by its spawn, so the rejection is ignored here.
import type { AnyBehavior } from '../../api/behavior.ts'
import type { Sends } from '../host.ts'
import { spawnRoot } from '../recording/recorded.ts'

const startupBehaviors = new Set<AnyBehavior>()

/**
 * Starts one actor of this behavior on each node that has a `dataDir`, as soon as the node has joined its cluster. Call
 * it at module level.
 */
export function startsWithNode(behavior: AnyBehavior): void {
  startupBehaviors.add(behavior)
}
/** Spawns the actors registered with `startsWithNode`. The system of a node with a `dataDir` calls it. */
export function startWithNode(by: Sends): void {
  for (const behavior of startupBehaviors) spawnRoot(by, behavior, undefined, { pinned: true }).catch(() => {})
}
