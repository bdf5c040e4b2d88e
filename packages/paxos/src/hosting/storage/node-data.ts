// Updates a node's copy of the list of nodes with data, and tracks whether its own disk may lack whole groups.
//
// Invariants:
// - A node is added to its own list before any other. So if it first learns from others that it is listed, it has lost
//   a disk, or was down when a group chose it.
// - A node that drops a damaged replica, or cannot read one, is in the same doubt. Only a later census ends it.
// - That doubt is stored in one record with the list, so a restart cannot lose it.
// - A node that has replicas lists itself, whatever the others have concluded.
import { environmentOf, type Sends } from '@troupe/actors/hosting'
import { isMember, type RecoveryRole } from '@troupe/actors/internal'
import type { Store } from '../../disk/store.ts'
import type { RegistryState } from '../node-replicas.ts'
import type { DiskDoubt } from '../placement/hidden-groups.ts'
import { MAX_REPLICAS, type ReplicaSpec } from '../replica-spec.ts'
import {
  DATA_NODES_NAME,
  type DataNodes,
  isSameList,
  readDataNodes,
  type StoredDataNodes,
  unionOf,
  withNode,
  withoutNode,
  writeDataNodes,
} from './data-nodes.ts'
import { applyDeletions, type Deletion, deletionsOf } from './deletions.ts'

/** What holds for a node until it restarts. */
export interface NodeFlags {
  /** The id of the node that is decommissioning this one, and then its own. The decommission lapses if that node ends. */
  readonly decommissionedBy?: string | undefined
  /** True if the node's last census has found all its replicas current. */
  readonly isCurrent?: boolean
  /** True once the node has deleted its last replica, until its monitor has taken it off the list of nodes with data. */
  readonly isEmptied?: boolean
  /** How often damage has put the disk in doubt. */
  readonly damageCount?: number
}
/** What a node with a store reports of it. Other releases read it, so the field names are fixed. */
export interface NodeData extends DiskDoubt, NodeFlags {
  readonly list: DataNodes
  readonly hasReplicas: boolean
  /** The replica groups that this node knows to have been deleted. */
  readonly deletions: readonly Deletion[]
  readonly recovery?: RecoveryRole
  /** True while the node takes no new replicas. */
  readonly isDecommissioned?: boolean
}
export interface NodeDataUpdate {
  readonly add?: DataNodes
  /** Set if `add` only passes on what other nodes know, and does not announce a new replica for this node. */
  readonly isRelayed?: true
  readonly remove?: string
  readonly deletions?: readonly Deletion[]
  /** Confirms that the disk lacks no group with more replicas than this. With 0, no doubt remains. */
  readonly isCompleteAbove?: number
  /** The node's `damageCount` before the census behind `isCompleteAbove`. Later damage makes that finding void. */
  readonly asOfDamage?: number
  readonly flags?: NodeFlags
}

/** Runs in a node's replica registry. Returns undefined if that has no store. */
export async function updateNodeData(
  by: Sends,
  state: RegistryState,
  { add, isRelayed, remove, isCompleteAbove: found = MAX_REPLICAS, asOfDamage, flags, deletions }: NodeDataUpdate,
): Promise<NodeData | undefined> {
  const { store, seats, recovery } = state
  if (store === undefined) return undefined
  if (deletions !== undefined) await applyDeletions(state, deletions)
  const { node = '' } = environmentOf(by)
  state.flags = { ...state.flags, ...flags }
  const isOutdated = asOfDamage !== undefined && asOfDamage < (state.flags.damageCount ?? 0)
  const isCompleteAbove = isOutdated ? MAX_REPLICAS : found
  const before = dataNodesOf(store, state)
  let list = remove === undefined ? unionOf([before, add ?? before]) : withoutNode(before, remove)
  if (seats.size > 0) list = withNode(list, node, Infinity)
  const isListed = list.nodes.includes(node)
  const isLossFound = isRelayed === true && seats.size === 0 && !before.nodes.includes(node)
  const lostUpTo = isListed ? Math.min(isLossFound ? MAX_REPLICAS : (before.lostUpTo ?? 0), isCompleteAbove) : 0
  if (isCompleteAbove === 0) store.trust(DATA_NODES_NAME)
  if (!isSameList(list, before) || lostUpTo !== (before.lostUpTo ?? 0) || isCompleteAbove === 0) {
    writeDataNodes(store, { ...list, lostUpTo })
    state.dataNodes = { ...list, lostUpTo }
    await store.sync()
  }
  return {
    list,
    hasReplicas: seats.size > 0,
    deletions: deletionsOf(state),
    ...(recovery && { recovery }),
    ...(store.outline(DATA_NODES_NAME)?.isCopy && { isRestored: true }),
    ...state.flags,
    isDecommissioned: state.flags.decommissionedBy !== undefined && isMember(by, state.flags.decommissionedBy),
    ...(lostUpTo > 0 && { lostUpTo, isCurrent: false }),
  }
}
/**
 * Treats the disk as lost until a census finds it complete. Call this before a damaged replica is deleted, as the node
 * then no longer shows that the group exists.
 */
export function markDiskInDoubt(store: Store, state: RegistryState, node: string): void {
  const marked = { ...withNode(dataNodesOf(store, state), node, Infinity), lostUpTo: MAX_REPLICAS }
  writeDataNodes(store, marked)
  state.dataNodes = marked
  state.flags = { ...state.flags, damageCount: (state.flags?.damageCount ?? 0) + 1 }
}

function dataNodesOf(store: Store, state: RegistryState): StoredDataNodes {
  const specs = (): ReplicaSpec[] => [...state.seats.values()].flatMap(members => [...members.values()])
  return (state.dataNodes ??= readDataNodes(store, specs))
}
