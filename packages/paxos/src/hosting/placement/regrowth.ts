// Chooses the node for the next replica of a group that was recovered from one disk, until it has as many as before.
//
// Invariants:
// - A node gets at most one replica of a group, and only if it has a store.
// - A zone without a replica is preferred, then a node that founded the group.
// - Nodes that the program's `nodes` option leaves out get none.
import type { Context } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { findNodeReplicas } from '../node-replicas.ts'
import { nodeOf, type ReplicaSpec } from '../replica-spec.ts'
import { askStore } from '../storage/store-queries.ts'

const STORE_DEADLINE_MS = 5_000

/** Returns the nodes that could take one more replica of a group that was recovered from a single disk, best first. */
export async function nodesToGrowOn(
  by: Pick<Context, 'lookup'>,
  { founders }: ReplicaSpec,
  voters: readonly string[],
  allowed: readonly string[] | undefined,
): Promise<string[]> {
  const all = sites(by)
  const taken = new Set(voters.map(nodeOf))
  const zones = new Set(all.filter(({ name }) => taken.has(name)).map(({ zone }) => zone))
  const rank = ({ name, zone }: { name: string; zone: string }): number =>
    (zones.has(zone) ? 2 : 0) + (founders.some(founder => nodeOf(founder) === name) ? 0 : 1)
  const free = all
    .filter(({ name, state }) => state === 'up' && !taken.has(name) && allowed?.includes(name) !== false)
    .toSorted((a, b) => rank(a) - rank(b))
  const hasStore = await Promise.all(free.map(({ name }) => hasStoreOn(by, name)))
  return free.filter((_, at) => hasStore[at]).map(({ name }) => name)
}
async function hasStoreOn(by: Pick<Context, 'lookup'>, node: string): Promise<boolean> {
  const onNode = (await findNodeReplicas(by, node))?.with({ deadline: STORE_DEADLINE_MS })
  return onNode !== undefined && (await askStore(onNode, { for: 'data nodes' })) !== undefined
}
