// Decides whether a group may exist although no node that has answered has a replica of it. All its replicas would then
// be on nodes that are absent, or on disks that were lost or rolled back.
//
// Invariants:
// - The functions are pure.
// - Restored disks alone hide nothing: whoever restores all replicas of a group has chosen to go back in time.
import { MAX_REPLICAS } from '../replica-spec.ts'
import { type DataNodes, minReplicasOf } from '../storage/data-nodes.ts'

/** Why a node's disk may lack groups in which the node is a voter. */
export interface DiskDoubt {
  /** The node has lost a disk or a replica, and may not have got back the groups with up to this many replicas. */
  readonly lostUpTo?: number
  /** The disk was restored from a backup, and has not been compared with the other nodes yet. */
  readonly isRestored?: true
}
export interface Disks {
  readonly list: DataNodes
  /** The nodes that have answered, and have a store. */
  readonly answers: ReadonlyMap<string, DiskDoubt>
}

/** Returns those of `nodes` that may be voters of a group of this size without being able to show it. */
export function doubtfulNodes({ list, answers }: Disks, replicas: number, nodes = list.nodes): string[] {
  const isMissing = (node: string): boolean =>
    !answers.has(node) || (minReplicasOf(list, node) <= replicas && replicas <= (answers.get(node)!.lostUpTo ?? 0))
  return nodes.some(isMissing) ? nodes.filter(node => isMissing(node) || answers.get(node)!.isRestored) : []
}
/** Returns the doubtful nodes if they could have all replicas of a group of this size, and otherwise none. */
export function possibleHolders(
  { majorities }: DataNodes,
  doubtful: readonly string[],
  replicas: number,
): readonly string[] {
  if (doubtful.length >= replicas) return doubtful
  return majorities.find(nodes => nodes.every(node => doubtful.includes(node))) ?? []
}
/** Returns the nodes that may hide groups, each with the largest number of replicas that such a group could have. */
export function hidingNodes(disks: Disks): Map<string, number> {
  const { list } = disks
  const hiding = new Map<string, number>()
  const smallest = list.nodes.map(node => minReplicasOf(list, node))
  for (let replicas = 1; replicas <= MAX_REPLICAS; replicas++) {
    const doubtful = doubtfulNodes(
      disks,
      replicas,
      list.nodes.filter((_, at) => smallest[at]! <= replicas),
    )
    for (const node of possibleHolders(list, doubtful, replicas)) hiding.set(node, replicas)
  }
  return hiding
}

/** Names the nodes that may hide a group, and the way out. The text follows "may be on". */
export function describeHolders({ answers }: Disks, holders: readonly string[]): string {
  const { absent, emptied } = Object.groupBy(holders, node => (answers.has(node) ? 'emptied' : 'absent'))
  const places = [
    ...(absent ? [`nodes that are not up (${absent.join(', ')})`] : []),
    ...(emptied ? [`the former disks of ${emptied.join(', ')}`] : []),
  ]
  return `${places.join(' and on ')}: start those nodes with their disks. If a disk is lost for good, give it up with troupe accept-loss NODE, or system.acceptLoss(node)`
}
