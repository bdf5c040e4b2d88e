// Deletes replicated groups from a node's store. Each node keeps the list of all deletions, and the nodes merge their
// lists as they do those of the nodes with data. So a node that was absent, or was restored from a backup, catches up.
//
// Invariants:
// - A group is founded with the latest generation that any node knows. Only a later deletion applies to it.
// - A node removes replicas only when it first learns of a deletion, and stores the deletion after they are gone.
// - From then on no replica of that group starts there, so a supervisor cannot repair what is being deleted.
import type { RegistryState } from '../node-replicas.ts'
import type { ReplicaSpec } from '../replica-spec.ts'
import { forgetReplica } from './stored-values.ts'

/** A deleted group with its keys. Generations count the deletions of the cluster. Stored, so the order is fixed. */
export type Deletion = readonly [group: string, generation: number]

type Ownership = { readonly isKeyed?: boolean | undefined; readonly owner?: string | undefined }

const DELETIONS_NAME = 'deleted groups'

/** True if the group `name` is `group` itself, or one of its keys. */
export function belongsTo(group: string, name: string, { isKeyed, owner }: Ownership): boolean {
  if (owner !== undefined) return owner === group
  return isKeyed ? name.startsWith(`${group}/`) : name === group
}
export function isDeleted(deletions: readonly Deletion[], { group, options, generation = 0 }: ReplicaSpec): boolean {
  return deletions.some(([name, at]) => generation < at && belongsTo(name, group, options))
}
export const latestGeneration = (deletions: readonly Deletion[]): number =>
  Math.max(0, ...deletions.map(([, generation]) => generation))
/** Keeps the latest deletion of each group. */
export const mergeDeletions = (all: readonly Deletion[]): Deletion[] => [
  ...new Map(all.toSorted((a, b) => a[1] - b[1])),
]
/** Returns the deletions of `all` that are not among the `known` ones. */
export const newDeletions = (all: readonly Deletion[], known: readonly Deletion[]): Deletion[] =>
  all.filter(([group, generation]) => !known.some(([name, at]) => name === group && at >= generation))

export function deletionsOf(state: RegistryState): readonly Deletion[] {
  return (state.deletions ??= (state.store?.note(DELETIONS_NAME) as { all: Deletion[] } | undefined)?.all ?? [])
}

/** Deletes this node's replicas of the groups in `all` that it has not deleted yet. Runs in its replica registry. */
export async function applyDeletions(state: RegistryState, all: readonly Deletion[]): Promise<void> {
  const [store, { seats }] = [state.store!, state]
  const added = newDeletions(all, deletionsOf(state))
  if (added.length === 0) return
  state.deletions = mergeDeletions([...deletionsOf(state), ...added])
  const specs = [...seats.values()].flatMap(members => [...members.values()].filter(spec => isDeleted(added, spec)))
  for (const { group, member } of specs)
    if (seats.get(group)!.delete(member) && seats.get(group)!.size === 0) seats.delete(group)
  await stopReplicas(state, spec => spec.isDurable && isDeleted(added, spec))
  for (const { member } of specs) forgetReplica(store, member)
  await store.sync()
  if (specs.length > 0) store.compact()
  store.setNote(DELETIONS_NAME, { all: state.deletions })
  await store.sync()
}
/** True if this node knows that the spec's group was deleted, even if another one has its name by now. */
export function knowsOfDeletion(state: RegistryState, spec: ReplicaSpec): boolean {
  return spec.isDurable ? isDeleted(deletionsOf(state), spec) : state.deletedFounders?.has(spec.founders[0]!) === true
}
export async function stopReplicas(state: RegistryState, test: (spec: ReplicaSpec) => boolean): Promise<void> {
  const { running } = state
  const replicas = [...running.values()].flatMap(members => [...members.values()].filter(({ seat }) => test(seat)))
  for (const { seat } of replicas) if (!seat.isDurable) (state.deletedFounders ??= new Set()).add(seat.founders[0]!)
  await Promise.allSettled(replicas.map(({ ref }) => ref.stop({ drain: false })))
}
