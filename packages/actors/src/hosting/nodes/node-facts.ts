// What a host needs to know of the nodes before it moves data between them. All of it is read from this thread's view.
import type { AnyBehavior } from '../../api/behavior.ts'
import { findLocalSource } from '../../core/behaviors/by-name.ts'
import { BehaviorUnavailable } from '../../core/errors.ts'
import { nameOf } from '../../core/peers/thread-ids.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { checkUpgradable } from '../../core/supervision/drain-targets.ts'
import { receiver, type Sends } from '../host.ts'

/** Returns the names of the hosting nodes whose programs have imported a behavior of this name. Loads no module. */
export async function nodesWithCode(by: Sends, name: string): Promise<string[]> {
  const { core } = receiver(by)
  const isLocal = await findLocalSource(core, { name }).then(
    () => core.platform.node?.hosts !== false,
    (error: unknown) => !(error instanceof BehaviorUnavailable),
  )
  const others = core.nodes.hosting.filter(({ behaviors }) => behaviors.some(known => known.startsWith(`${name}@`)))
  return [...(isLocal ? [core.threadIds.self] : []), ...others.map(({ id }) => id)].map(nameOf)
}
/** Returns the zone of a node, which may be down. Undefined if this process has not met the node. */
export function zoneOfNode(by: Sends, name: string): string | undefined {
  const { nodes, threadIds } = receiver(by).core
  const node = name === nameOf(threadIds.self) ? threadIds : nodes.all.findLast(({ id }) => nameOf(id) === name)
  return node && (node.zone ?? '')
}
/** True once this node has begun to drain or leave. */
export function isDrained(by: Sends): boolean {
  return receiver(by).core.phase.isLeaving
}
/** True once this node's system has begun to stop all its actors. */
export function isStoppingAll(by: Sends): boolean {
  return receiver(by).core.phase.isStoppingAll
}
/** Returns how many nodes the cluster may have once all have started, going by this node's `join` and `expect`. */
export function plannedNodes(by: Sends): number {
  return receiver(by).core.platform.node?.plannedNodes ?? 1
}
/** True while the node with this id is a member, whether or not it hosts actors. */
export function isMember(by: Sends, id: string): boolean {
  const { nodes, threadIds } = receiver(by).core
  return id === threadIds.self || nodes.others.some(node => node.id === id)
}

/** Throws InvalidCall if another node runs an older version of the behavior, and this one has no `upgrade`. */
export function checkCanUpgradeOlderNodes(by: Sends, behavior: AnyBehavior): void {
  checkUpgradable(behavior as unknown as BehaviorValue, receiver(by).core.nodes)
}
