// `perNode(behavior)`: one actor on each node. Its ref is that of a group whose keys are the names of nodes, and in
// which the empty key stands for the caller's node.
//
//   sender ──▶ this thread's proxy (node-proxy.ts) ──▶ the node's host (node-host.ts) ──▶ the actor
//
// Invariant: a node runs the actor with the settings of its own program, as soon as that has spawned the group.
import type { AnyBehavior, Behavior } from '../../api/behavior.ts'
import { checkInner } from '../../api/inner-behavior.ts'
import type { Keyed, Ref } from '../../api/ref.ts'
import { checkOptions } from '../../client/check-options.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { ActorStopped, InvalidCall, SpawnFailed } from '../../core/errors.ts'
import { announceGroup, type Hosted, hosted, keyed, type Opener } from '../hosted.ts'
import { findOrSpawn } from '../nodes/find-or-spawn.ts'
import { namesIn, spawnRoot } from '../recording/recorded.ts'
import { sites } from '../routing/routing.ts'
import { startHostsOnOtherNodes, nodeHost, type NodeSettings } from './node-host.ts'
import { hostName, nodeProxy, OWN_NODE_KEY } from './node-proxy.ts'

/** The ref of a `perNode` group. Its calls go to the caller's own node, and those of `at(name)` to the named node. */
export interface PerNode<B> extends Ref<B>, Keyed<B> {
  with(options: Parameters<Ref<B>['with']>[0]): PerNode<B>
}

/**
 * Runs one actor of a behavior on each node that has imported it: `const caches = await system.spawn(perNode(cache))`.
 * The actor starts with its node, ends with it, and never moves. `init` is the argument for its `state`, and `name`
 * tells apart groups of one behavior. The spawn resolves when this node's actor has started. Throws InvalidCall.
 */
export function perNode<I extends unknown[], S, H>(
  behavior: Behavior<I, S, H>,
  ...options: [] extends I ? [options?: { name?: string; init?: I[0] }] : [options: { name?: string; init: I[0] }]
): Hosted<PerNode<Behavior<I, S, H>>> {
  const inner = behavior as AnyBehavior
  checkInner('perNode', inner as unknown as BehaviorValue, {
    hosted: 'has a host already; pass the behavior itself',
    persistent: 'would store its state under a node that may never return; spawn sharded(persistent(…))',
  })
  checkOptions('perNode', options[0] ?? {}, { name: 'name', init: 'any' })
  const { name: group = inner.name, init } = options[0] ?? {}
  return hosted(async (system, spawned) => {
    if (spawned.name !== undefined || spawned.on !== undefined || spawned.pinned)
      throw new InvalidCall(`perNode '${group}': leave out on, pinned and name; set the name by perNode(…, { name })`)
    const settings: NodeSettings = { group, names: namesIn(inner), init }
    const handle = keyed(system, inner, nodeProxy, group)
    announceGroup(system, handle) // first, as the actor may call `ctx.group` in its `started` hook
    await (sites(system)[0]!.hosts === false
      ? startHostsOnOtherNodes(system, settings)
      : startHostOnThisNode(system, settings))
    return handle.at(OWN_NODE_KEY)
  }) as never
}

/** Starts this node's `perNode` host. A host that another node has started here with other settings is replaced. */
async function startHostOnThisNode(system: Opener, settings: NodeSettings): Promise<void> {
  const name = hostName(settings.group, sites(system)[0]!.id)
  const spawn = (): Promise<Ref<typeof nodeHost>> =>
    spawnRoot(system, nodeHost, settings, { name, pinned: true }).catch((error: unknown) => {
      throw error instanceof SpawnFailed && error.cause instanceof Error ? error.cause : error
    })
  for (;;) {
    const host = await findOrSpawn(() => system.lookup(nodeHost, name), spawn)
    try {
      const match = await host.with({ deadline: Infinity }).ask.claim(settings)
      if (match === 'same') return
      if (match === 'taken')
        throw new InvalidCall(`perNode '${settings.group}': this node runs it with other settings; pass another name`)
      await host.stop()
    } catch (error) {
      if (!(error instanceof ActorStopped || error instanceof SpawnFailed)) throw error
    }
  }
}
