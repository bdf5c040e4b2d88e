// Chooses the nodes of a new group, once every node that is up has reported that it has no data of the group.
//
// A group that has decided anything is on the disks of a quorum. So if fewer nodes than a quorum are absent, a node
// that is up would have it. The group is therefore new, and a quorum can found it. Each absent node gets a vacancy,
// which the supervisor fills when the node returns.
//
// Invariants:
// - The choice is a pure function.
// - A durable group is not founded while absent nodes and lost disks could have all its replicas (hidden-groups.ts).
// - After a recovery from one disk that node alone is a quorum, so founding needs it until the groups have regrown.
import { slotOf } from '@troupe/actors/hosting'
import { resolveQuorums } from '../../quorum.ts'
import type { DataNodes } from '../storage/data-nodes.ts'
import type { NodeData } from '../storage/node-data.ts'
import { describeHolders, doubtfulNodes, possibleHolders } from './hidden-groups.ts'
import { spreadOverZones } from './reconfiguration.ts'
import type { GroupSpec } from '../replica-spec.ts'

/** The facts about the cluster's nodes that `chooseFounders` decides on. */
export interface ClusterView {
  /** The nodes that are up. The founding node comes first. */
  readonly up: readonly string[]
  /** The nodes that this process has seen leave or go down, most recent first. */
  readonly gone: readonly string[]
  /** The list of nodes with data, and the nodes that are up and have a store. Empty for a group without disks. */
  readonly disks: { readonly list: DataNodes; readonly answers: ReadonlyMap<string, Partial<NodeData>> }
  /** Listed nodes that are taken to have no data. */
  readonly dropped?: readonly string[]
  /** True if the cluster was recovered from one disk, and the node with that disk is not up. */
  readonly lacksRecoveredNode?: boolean
  readonly zoneOf: (node: string) => string
}
export type Founders =
  | { readonly present: readonly string[]; readonly absent: readonly string[] }
  | { readonly refusal: string }

export function chooseFounders(spec: GroupSpec, view: ClusterView): Founders {
  const { replicas, nodes: requestedNodes, options } = spec
  const { up, gone, disks, zoneOf } = view
  const { list: data, answers } = disks
  const absentOf = (names: readonly string[]): string[] =>
    [...new Set(names)].filter(name => !up.includes(name) && requestedNodes?.includes(name) !== false)
  const hasNamedNodes = requestedNodes?.every(name => up.includes(name)) === true
  if (view.lacksRecoveredNode === true && data.isRegrown !== true && !hasNamedNodes) return { refusal: NOT_REGROWN }
  const members = Array.from({ length: replicas }, (_, at) => String(at))
  const { prepare, accept } = resolveQuorums(members, options.quorums)
  const open = (requestedNodes ?? up).filter(name => up.includes(name) && !answers.get(name)?.isDecommissioned)
  const allowed = spec.placement === 'hash' ? byHash(open, spec.group) : open
  const eligible = allowed.filter(name => !spec.isDurable || answers.has(name))

  const listed = data.nodes.filter(name => requestedNodes?.includes(name) !== false && !view.dropped?.includes(name))
  const doubtful = doubtfulNodes(disks, replicas, listed)
  // the other half may have added nodes, and created the group there, while these nodes were down
  const mayBeOutdated = doubtful.length >= accept && doubtful.length * 2 >= listed.length
  const holders = mayBeOutdated ? doubtful : possibleHolders(data, doubtful, replicas)
  if (holders.length > 0) return { refusal: `its data may be on ${describeHolders(disks, holders)}` }
  if (eligible.length >= replicas) return { present: spreadOverZones(eligible, zoneOf, replicas), absent: [] }

  const known = absentOf([...data.nodes, ...data.founders])
  const absent =
    known.length > 0 ? known : absentOf([...gone, ...(options.isKeyed === true ? (requestedNodes ?? []) : [])])
  const isSurelyNew = !spec.isDurable || absent.length < accept
  if (isSurelyNew && eligible.length >= Math.max(prepare, accept) && eligible.length + absent.length >= replicas)
    return { present: eligible, absent: absent.slice(0, replicas - eligible.length) }
  // a node without a data folder reports that error itself when its replica starts
  if (allowed.length >= replicas) return { present: spreadOverZones(allowed, zoneOf, replicas), absent: [] }
  const there = allowed.length === 1 ? 'one such node is' : `${allowed.length} such nodes are`
  return {
    refusal: `it needs ${replicas} nodes for its ${replicas} replicas, and ${there} up: start the others first, or set replicas to less`,
  }
}
const NOT_REGROWN =
  'its data may be on the node from whose disk the cluster was recovered, and that node is not up: start it. If it is gone for good, name the remaining nodes in replicated(…, { nodes })'

/** Rendezvous hashing: an added node takes its share of new groups from all others alike. */
function byHash(nodes: readonly string[], group: string): string[] {
  const weightOf = (node: string): number => slotOf(`${node} ${group}`, 2 ** 32)
  return nodes.toSorted((a, b) => weightOf(a) - weightOf(b))
}
