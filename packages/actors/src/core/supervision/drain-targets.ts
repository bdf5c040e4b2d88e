// Says which nodes can take an actor, and lets an actor choose among them when its node is drained
// (core/cluster/drain.ts).
import { type BehaviorValue, source, type Source } from '../behaviors/definition.ts'
import { InvalidCall } from '../errors.ts'
import type { NodeInfo } from '../peers/node-settings.ts'
import { nameOf } from '../peers/thread-ids.ts'
import type { Cell } from '../turns/cell.ts'

/** For the actors that care where a drain moves them: a function that resolves with the name of the best node. */
export const drainTargets = new WeakMap<Cell, () => Promise<string | undefined>>()

/** True if the node has imported the actor's behavior, in this version if one is given. */
export function hasCodeOf({ behaviors }: NodeInfo, { loaded }: Cell, version?: number): boolean {
  const name = `${baseName(loaded!.behavior[source])}@`
  return version === undefined ? behaviors.some(known => known.startsWith(name)) : behaviors.includes(name + version)
}

/** Throws InvalidCall if one of `nodes` runs an older version of the behavior, whose actors could not move here. */
export function checkUpgradable(behavior: BehaviorValue, nodes: { readonly hosting: readonly NodeInfo[] }): void {
  if (!(behavior?.version > 1) || behavior.upgrade !== undefined) return
  const name = baseName(behavior[source])
  for (const { id, behaviors } of nodes.hosting) {
    const versions = behaviors
      .filter(known => known.startsWith(`${name}@`))
      .map(known => Number(known.slice(name.length + 1)))
    if (versions.length === 0 || !versions.every(version => version < behavior.version)) continue
    throw new InvalidCall(
      `version ${behavior.version} of '${name}' has no upgrade(fromVersion, old), so the actors of version ${Math.max(...versions)} would end with node ${nameOf(id)}. Write one; if the state is unchanged: upgrade: (_, old) => old`,
    )
  }
}

function baseName(from: Source): string {
  return 'inner' in from ? baseName(from.inner) : from.name
}
