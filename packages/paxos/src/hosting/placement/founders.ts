// Chooses the nodes of a new group, once every node that is up has reported that it has no data of the group.
//
// A group that has decided anything is on the disks of a quorum. So if fewer nodes than a quorum are absent, a node
// that is up would have it. The group is therefore new, and a quorum can found it. Each absent node gets a vacancy,
// which the supervisor fills when the node returns.
//
// Invariants:
// - The choice is a pure function.
// - The group of a key is not founded while all replicas that it might have are on absent nodes.
// - After a recovery from one disk that node alone is a quorum, so founding needs it until the groups have regrown.
import { quorumsOf } from '../../quorum.ts'
import type { DataNodes } from '../storage/data-nodes.ts'
import { spreadOverZones } from './reconfiguration.ts'
import type { GroupSpec } from '../replica-spec.ts'

/** The facts about the cluster's nodes that `chooseFounders` decides on. */
export interface ClusterView {
  /** The nodes that are up. The founding node comes first. */
  readonly up: readonly string[]
  /** The nodes that are up and have no data folder. */
  readonly diskless: readonly string[]
  /** The nodes that this process has seen leave or go down, most recent first. */
  readonly gone: readonly string[]
  readonly data: DataNodes
  /** True if the cluster was recovered from one disk, and the node with that disk is not up. */
  readonly lacksRecoveredNode?: boolean
  readonly zoneOf: (node: string) => string
}
export type Founders =
  | { readonly present: readonly string[]; readonly absent: readonly string[] }
  | { readonly refusal: string }

export function chooseFounders(spec: GroupSpec, view: ClusterView): Founders {
  const { replicas, nodes: requestedNodes, options } = spec
  const { up, diskless, gone, data, zoneOf } = view
  const absentOf = (names: readonly string[]): string[] =>
    [...new Set(names)].filter(name => !up.includes(name) && requestedNodes?.includes(name) !== false)
  const hasNamedNodes = requestedNodes?.every(name => up.includes(name)) === true
  if (view.lacksRecoveredNode === true && data.isRegrown !== true && !hasNamedNodes) return { refusal: NOT_REGROWN }
  const absentData = absentOf(data.nodes)
  const holders =
    absentData.length >= replicas ? absentData : data.majorities.find(nodes => absentOf(nodes).length === nodes.length)
  if (options.isKeyed === true && holders !== undefined) return { refusal: mayExistText(holders) }

  const allowed = requestedNodes === undefined ? up : requestedNodes.filter(name => up.includes(name))
  const eligible = allowed.filter(name => !diskless.includes(name))
  if (eligible.length >= replicas) return { present: spreadOverZones(eligible, zoneOf, replicas), absent: [] }

  const members = Array.from({ length: replicas }, (_, at) => String(at))
  const { prepare, accept } = quorumsOf(members, options.quorums)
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
function mayExistText(absent: readonly string[]): string {
  return `its data may be on nodes that are not up (${absent.join(', ')}): start one of them. If they are gone for good, name the remaining nodes in replicated(…, { nodes })`
}
