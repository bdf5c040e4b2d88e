// Connects replicated actors to the system's operations on nodes, such as `canStop` and `decommission`.
//
// Invariant: before its program runs, a node knows which nodes may hold data and which groups were deleted, if another
// node has answered.
import { environmentOf } from '@troupe/actors/hosting'
import { declareDataHost, type ReplicatedKey, reportReplicas } from '@troupe/actors/internal'
import { hasStore } from '../../disk/open-store.ts'
import { GroupRefused } from '../group-errors.ts'
import { describeHolders, hidingNodes } from '../placement/hidden-groups.ts'
import { withoutNode } from '../storage/data-nodes.ts'
import { belongsTo } from '../storage/deletions.ts'
import { type By, Census, within } from './census.ts'
import { deleteReplicated } from './delete-group.ts'
import { NO_CENSUS, refreshHealth } from './monitor.ts'
import { checkDecommission, decommission, rebalance } from './moves.ts'
import { finishCopies, stopObstacles } from './stop-check.ts'

/** How long a node's start waits for the list of nodes with data. Its monitor keeps trying afterwards. */
const JOIN_WAIT_MS = 3_000

declareDataHost({
  name: 'replicated',
  joined,
  stopObstacles,
  finishCopies,
  checkDecommission,
  decommission,
  rebalance,
  acceptLoss,
  deleteReplicated,
  keys,
})

async function joined(by: By): Promise<void> {
  const { dataDir, others, hosts } = environmentOf(by)
  const isNew = !hasStore(`${dataDir}/replicas`)
  if (hosts === false || (isNew && others.length === 0)) return
  reportReplicas(by, NO_CENSUS)
  if (others.length > 0) await within(JOIN_WAIT_MS, Census.ofDisks(by)).catch(() => {})
}

async function acceptLoss(by: By, node: string): Promise<boolean> {
  const census = await Census.ofDisks(by)
  const { disks, silent } = census
  const answer = disks.answers.get(node)
  if (silent.size > 0)
    throw new GroupRefused(`acceptLoss: there is no answer from ${[...silent].join(', ')}: try again`, true)
  const isAwaited =
    answer === undefined ? disks.list.nodes.includes(node) : answer.lostUpTo !== undefined || answer.isRestored === true
  if (isAwaited)
    await (answer === undefined
      ? disks.publish(withoutNode(disks.list, node))
      : disks.update(node, { isCompleteAbove: 0 }))
  if (silent.size > 0)
    throw new GroupRefused(`acceptLoss: there is no answer from ${[...silent].join(', ')}: try again`, true, 'unknown')
  await refreshHealth(by, census)
  return isAwaited
}

async function keys(by: By, group: string): Promise<ReplicatedKey[]> {
  const { all: groups, disks } = await Census.take(by)
  const found = groups.filter(
    ({ name, latest, isEmpty }) => latest.isKeyed && belongsTo(group, name, latest) && !isEmpty,
  )
  const [smallest = 1] = [...new Set(found.map(({ voters }) => voters.length))].toSorted((a, b) => a - b)
  const holders = [...hidingNodes(disks)].flatMap(([node, replicas]) => (replicas >= smallest ? [node] : []))
  if (holders.length > 0)
    throw new GroupRefused(`${group}: some of its keys may be on ${describeHolders(disks, holders)}`)
  return found
    .map(({ name, latest, voters }) => ({
      key: name.slice(group.length + 1),
      version: latest.version ?? 0,
      nodes: voters.map(({ node }) => node).toSorted(),
    }))
    .toSorted((a, b) => (a.key < b.key ? -1 : 1))
}
