// On which nodes a new group is founded, once each node that is up has said that it has nothing of it.
//
// A group that has decided anything is on the disks of a quorum. So if fewer nodes are absent than a quorum has, one of
// those that are up would have the group. Then it is new, and a quorum can found it: each absent node keeps a vacancy,
// which the supervisor fills when that node is back.
//
// Invariants: pure. A key is not founded while all replicas that it might have are on absent nodes. After a recovery
// from one disk that node alone is a quorum, so no group is founded without it until the groups have regrown.
import { quorumsOf } from '../quorum.ts'
import type { DataNodes } from './data-nodes.ts'
import { inZones } from './reconfiguration.ts'
import type { GroupSpec } from './replica-spec.ts'

/** What is known of the nodes. */
export interface ClusterView {
  /** The node that founds the group comes first. */
  readonly up: readonly string[]
  /** Those of them that have no folder for data. */
  readonly diskless: readonly string[]
  /** Those that have left or are down, the latest first, as far as this process has seen them. */
  readonly gone: readonly string[]
  readonly data: DataNodes
  /** The cluster was recovered from one disk, and the node that has it is not up. */
  readonly lacksRecoveredNode?: boolean
  readonly zoneOf: (node: string) => string
}
export type Founders =
  | { readonly present: readonly string[]; readonly absent: readonly string[] }
  | { readonly refusal: string }

export function chooseFounders(spec: GroupSpec, view: ClusterView): Founders {
  const { replicas, nodes: wanted, options } = spec
  const { up, diskless, gone, data, zoneOf } = view
  const absentOf = (names: readonly string[]): string[] =>
    [...new Set(names)].filter(name => !up.includes(name) && wanted?.includes(name) !== false)
  const hasNamedNodes = wanted?.every(name => up.includes(name)) === true
  if (view.lacksRecoveredNode === true && data.isRegrown !== true && !hasNamedNodes) return { refusal: NOT_REGROWN }
  const absentData = absentOf(data.nodes)
  const holders =
    absentData.length >= replicas ? absentData : data.majorities.find(nodes => absentOf(nodes).length === nodes.length)
  if (options.isKeyed === true && holders !== undefined) return { refusal: mayExist(holders) }

  const allowed = wanted === undefined ? up : wanted.filter(name => up.includes(name))
  const fit = allowed.filter(name => !diskless.includes(name))
  if (fit.length >= replicas) return { present: inZones(fit, zoneOf, replicas), absent: [] }

  const members = Array.from({ length: replicas }, (_, at) => String(at))
  const { prepare, accept } = quorumsOf(members, options.quorums)
  const known = absentOf([...data.nodes, ...data.founders])
  const absent = known.length > 0 ? known : absentOf([...gone, ...(options.isKeyed === true ? (wanted ?? []) : [])])
  const isSurelyNew = !spec.isDurable || absent.length < accept
  if (isSurelyNew && fit.length >= Math.max(prepare, accept) && fit.length + absent.length >= replicas)
    return { present: fit, absent: absent.slice(0, replicas - fit.length) }
  // a node without a folder says so itself, when its replica starts
  if (allowed.length >= replicas) return { present: inZones(allowed, zoneOf, replicas), absent: [] }
  const there = allowed.length === 1 ? 'one such node is' : `${allowed.length} such nodes are`
  return {
    refusal: `it needs ${replicas} nodes for its ${replicas} replicas, and ${there} up: start the others first, or set replicas to less`,
  }
}
const NOT_REGROWN =
  'its data may be on the node from whose disk the cluster was recovered, and that node is not up: start it. If it is gone for good, name the remaining nodes in replicated(…, { nodes })'
function mayExist(absent: readonly string[]): string {
  return `its data may be on nodes that are not up (${absent.join(', ')}): start one of them. If they are gone for good, name the remaining nodes in replicated(…, { nodes })`
}
