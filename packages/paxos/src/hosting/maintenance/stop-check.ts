// Decides whether a node may stop, and holds up the leave of a node from which others are still copying replicas.
//
// Invariant: a leave waits only for nodes that stay. So a healthy cluster can stop node by node, or all at once.
import { TroupeError } from '@troupe/actors'
import { sites } from '@troupe/actors/hosting'
import { findNodeReplicas, localNode } from '../node-replicas.ts'
import { type Disks, hidingNodes } from '../placement/hidden-groups.ts'
import type { NodeData } from '../storage/node-data.ts'
import { askStore } from '../storage/store-queries.ts'
import { type By, Census, pause, within } from './census.ts'
import {
  countOf,
  dependsOn,
  describeGroups,
  type GroupSafety,
  incapableNodes,
  lacksMajority,
  needsRepair,
  type Voter,
} from './group-safety.ts'

/** The pause between two censuses of a leaving node. It grows with their cost, to leave the processor to the repair. */
const POLL_INTERVAL_MS = { min: 100, perGroup: 0.5 }
/** The time that a leave spends on the check even if its deadline has passed. */
const MIN_CHECK_MS = 1_000

export async function stopObstacles(by: By, node: string): Promise<string[]> {
  const { groups, leaving, silent, disks } = await Census.take(by)
  if (silent.has(node) && !leaving.includes(node)) return [`Node ${node} has not reported its replicas: try again.`]
  const critical = groups.filter(group => dependsOn(group, node, leaving))
  const unchecked = disksAwaiting(disks, node)
  if (critical.length === 0 && unchecked.length > 0)
    return [
      `Without ${node}, the new disks of ${unchecked.join(', ')} cannot be checked for missing groups: wait until they have caught up.`,
    ]
  return [...Map.groupBy(critical, group => causeOf(group, node, leaving))].map(
    ([cause, some]) => `Without ${node}, ${describeGroups(some)} would have no majority: ${cause}.`,
  )
}
/** Returns the nodes with a new or restored disk that need `node` to rule out hidden groups. */
function disksAwaiting({ list, answers }: Disks, node: string): string[] {
  const others = new Map([...answers].filter(([name]) => name !== node))
  const [now, after] = [hidingNodes({ list, answers }), hidingNodes({ list, answers: others })]
  return [...others.keys()].filter(name => after.has(name) && !now.has(name))
}
function causeOf(group: GroupSafety, node: string, leaving: readonly string[]): string {
  const others = group.voters.filter(voter => voter.node !== node)
  const nodesOf = (test: (voter: Voter) => boolean): string =>
    others
      .filter(test)
      .map(voter => voter.node)
      .toSorted()
      .join(', ')
  const away = nodesOf(voter => voter.state === 'absent' || leaving.includes(voter.node))
  if (others.length < group.latest.quorum)
    return `other nodes have ${countOf(others.length, 'replica')}. Decommission ${node}, or accept the pause and keep its disk`
  if (away !== '') return `first restart or decommission ${away}`
  if (incapableNodes(group).length > 0)
    return `${incapableNodes(group).join(', ')} must import the behavior '${group.latest.behavior ?? group.name}' to repair it`
  if (lacksMajority(group))
    return `the replicas on ${nodesOf(needsRepair)} are lost. Start those nodes with their former disks, or recover`
  return `wait until the replicas on ${nodesOf(needsRepair)} have caught up`
}

/** Returns why the disk of this leaving node must be kept, if others still need it after `ms`. */
export async function finishCopies(by: By, ms: number): Promise<string | undefined> {
  const [node, ended, copying] = [localNode(by), new AbortController(), new Set<string>()]
  await within(Math.max(ms, MIN_CHECK_MS), awaitCopies(by, copying, ended.signal)).catch(ignoreFailure)
  ended.abort()
  const nodes = stayingNodes(by).filter(name => copying.has(name))
  if (nodes.length === 0) return undefined
  return `keep the disk of ${node}, and start the node with it again: the replicas on ${nodes.join(', ')} have not caught up, or do not answer, so their groups need it for a majority. Before you stop a node, run troupe can-stop NODE`
}
/** The node's own store may have failed, or a close may have overtaken the leave. */
function ignoreFailure(error: unknown): void {
  if (!(error instanceof TroupeError)) throw error
}
const stayingNodes = (by: By): string[] =>
  sites(by).flatMap(({ name, self, state }) => (self || state !== 'up' ? [] : [name]))

/** Keeps the nodes that may need this one's replicas in `copying`. Resolves when none is left, or waiting cannot help. */
async function awaitCopies(by: By, copying: Set<string>, signal: AbortSignal): Promise<void> {
  const node = localNode(by)
  const dataOf = async (name: string): Promise<NodeData | undefined> => {
    const registry = await findNodeReplicas(by, name)
    return registry && (await askStore(registry, { for: 'data nodes' }))
  }
  const local = stayingNodes(by).length > 0 ? await dataOf(node) : undefined
  if (local?.hasReplicas !== true) return
  for (const name of stayingNodes(by)) if (local.list.nodes.includes(name)) copying.add(name)
  // in a healthy cluster, each node vouches for itself, whatever the number of keys
  const vouched = [...copying].map(async name => (await dataOf(name))?.isCurrent === true && copying.delete(name))
  await within(MIN_CHECK_MS, Promise.allSettled(vouched), signal)
  while (copying.size > 0) {
    const { groups, leaving, silent } = await Census.take(by, signal)
    const staying = stayingNodes(by)
    const isCopying = (voter: Voter): boolean =>
      staying.includes(voter.node) && (needsRepair(voter) || silent.has(voter.node))
    const isSource = ({ latest, voters }: GroupSafety): boolean =>
      latest.isDurable && voters.some(isCopying) && voters.some(voter => voter.node === node && voter.state !== 'lost')
    const needed = groups.filter(group => isSource(group) && dependsOn(group, node, leaving))
    copying.clear()
    for (const { voters } of needed) for (const voter of voters.filter(isCopying)) copying.add(voter.node)
    if (needed.length === 0 || (silent.size === 0 && needed.every(lacksMajority))) return
    await pause(Math.max(POLL_INTERVAL_MS.min, groups.length * POLL_INTERVAL_MS.perGroup), signal)
  }
}
