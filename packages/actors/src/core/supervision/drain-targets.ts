// Says which nodes can take an actor, and lets an actor choose among them when its node is drained
// (core/cluster/drain.ts).
import { source, type Source } from '../behaviors/definition.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import type { Cell } from '../turns/cell.ts'

/** For the actors that care where a drain moves them: a function that resolves with the name of the best node. */
export const drainTargets = new WeakMap<Cell, () => Promise<string | undefined>>()

/** True if the node has imported the actor's behavior, in this version if one is given. */
export function hasCodeOf({ behaviors }: NodeInfo, { loaded }: Cell, version?: number): boolean {
  const name = `${baseName(loaded!.behavior[source])}@`
  return version === undefined ? behaviors.some(known => known.startsWith(name)) : behaviors.includes(name + version)
}

function baseName(from: Source): string {
  return 'inner' in from ? baseName(from.inner) : from.name
}
