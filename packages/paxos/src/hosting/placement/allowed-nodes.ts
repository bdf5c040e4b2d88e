// Finds the `nodes` option that limits where a group's replicas may move.
//
// Invariant: the option with which this process has last spawned a group, or the sharded group of a key, replaces the one
// that the group was created with. So a deployment changes it for sleeping keys too.
import type { Context } from '@troupe/actors'
import { spawnedHostOptions } from '@troupe/actors/internal'
import type { GroupSpec } from '../replica-spec.ts'
import type { ListedReplica } from '../storage/inventory.ts'

export function allowedNodesOf(
  by: Pick<Context, 'lookup'>,
  { group, isKeyed, nodes }: ListedReplica,
): readonly string[] | undefined {
  // the name of a sharded group and its keys may both contain slashes
  const names = isKeyed ? [...group.matchAll(/\//g)].map(({ index }) => group.slice(0, index + 1)) : [group]
  const spawned = names.map(name => spawnedHostOptions(by).get(name) as GroupSpec | undefined).findLast(Boolean)
  return spawned === undefined ? nodes : spawned.nodes
}
