// Decides whether a node may stop, and holds up the leave of a node from which others are still copying replicas.
//
// Invariant: a leave waits only for nodes that stay. So a healthy cluster can stop node by node, or all at once.
import { clock, sites } from '@troupe/actors/hosting'
import { findNodeReplicas, localNode } from '../node-replicas.ts'
import { type By, Census, pause, within } from './census.ts'
import {
  countOf,
  dependsOn,
  describeGroups,
  type GroupSafety,
  lacksMajority,
  needsRepair,
  type Voter,
} from './group-safety.ts'

/** The pause between two censuses of a leaving node. It grows with their cost, to leave the processor to the repair. */
const POLL_INTERVAL_MS = { min: 100, perGroup: 0.5 }
/** The time that a leave spends on the check even if its deadline has passed. */
const MIN_CHECK_MS = 500

export async function stopObstacles(by: By, node: string): Promise<string[]> {
  const { groups, leaving, silent } = await Census.take(by)
  if (silent.has(node) && !leaving.includes(node)) return [`Node ${node} has not reported its replicas: try again.`]
  const critical = groups.filter(group => dependsOn(group, node, leaving))
  return [...Map.groupBy(critical, group => causeOf(group, node, leaving))].map(
    ([cause, some]) => `Without ${node}, ${describeGroups(some)} would have no majority: ${cause}.`,
  )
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
  if (away !== '') return `first bring back or decommission ${away}`
  if (lacksMajority(group))
    return `the replicas on ${nodesOf(needsRepair)} are lost. Start those nodes with their former disks, or recover`
  return `wait until the replicas on ${nodesOf(needsRepair)} have caught up`
}

/** Returns why the disk of this leaving node must be kept, if others still need it after `ms`. */
export async function finishCopies(by: By, ms: number): Promise<string | undefined> {
  const node = localNode(by)
  const staying = (): string[] => sites(by).flatMap(({ name, self, state }) => (self || state !== 'up' ? [] : [name]))
  if (staying().length === 0) return undefined
  const until = clock(by) + Math.max(ms, MIN_CHECK_MS)
  const ended = new AbortController()
  let problem: string | undefined
  const wait = async (): Promise<void> => {
    while ((await findNodeReplicas(by, node)) !== undefined) {
      const { groups, leaving, silent } = await Census.take(by, ended.signal)
      const others = staying()
      const isCopying = (voter: Voter): boolean =>
        others.includes(voter.node) && (needsRepair(voter) || silent.has(voter.node))
      const isSource = ({ latest, voters }: GroupSafety): boolean =>
        latest.isDurable &&
        voters.some(isCopying) &&
        voters.some(voter => voter.node === node && voter.state !== 'lost')
      const needed = groups.filter(group => isSource(group) && dependsOn(group, node, leaving))
      const copying = new Set(needed.flatMap(({ voters }) => voters.filter(isCopying).map(voter => voter.node)))
      problem = needed.length === 0 ? undefined : keepDiskText(node, needed, [...copying])
      if (needed.length === 0 || (silent.size === 0 && needed.every(lacksMajority))) return
      await pause(Math.max(POLL_INTERVAL_MS.min, groups.length * POLL_INTERVAL_MS.perGroup), ended.signal)
    }
  }
  await within(until - clock(by), wait()).catch(() => {}) // a close has overtaken the leave
  ended.abort()
  return problem
}
function keepDiskText(node: string, groups: readonly GroupSafety[], copying: readonly string[]): string {
  return `keep the disk of ${node}, and start the node with it again: the replicas on ${copying.join(', ')} have not caught up, so ${describeGroups(groups)} cannot do without it. Before you stop a node, run troupe can-stop NODE`
}
