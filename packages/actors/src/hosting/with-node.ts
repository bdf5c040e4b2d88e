// Actors that start with a node that keeps data, such as those that go on with what is on its disk. For packages.
//
// Invariant: which ones is a part of their definitions, so that it is known before a program has a system. One that
// fails to start has said so.
import type { AnyBehavior } from '../api/behavior.ts'
import type { Sends } from './host.ts'
import { spawnRoot } from './recorded.ts'

const all = new Set<AnyBehavior>()

/**
 * At module level: an actor of this behavior starts on each node that has a `dataDir`, as soon as it is a member of its
 * cluster.
 */
export function startsWithNode(behavior: AnyBehavior): void {
  all.add(behavior)
}
/** By the system of such a node. */
export function startWithNode(by: Sends): void {
  for (const behavior of all) spawnRoot(by, behavior, undefined, { pinned: true }).catch(() => {})
}
