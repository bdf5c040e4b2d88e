// Deletes a replicated group with its keys, on all nodes. It needs neither the group's behavior nor its majority.
//
// Invariant: once one node has stored the deletion, the censuses of the nodes finish it (storage/deletions.ts).
import { clock } from '@troupe/actors/internal'
import { GroupRefused } from '../group-errors.ts'
import { nodeReplicasOf } from '../node-replicas.ts'
import { describeHolders, hidingNodes } from '../placement/hidden-groups.ts'
import { belongsTo, type Deletion, latestGeneration } from '../storage/deletions.ts'
import { askStore } from '../storage/store-queries.ts'
import { type By, Census, ignoreNodeFailure, pause } from './census.ts'
import type { GroupSafety } from './group-safety.ts'
import { refreshHealth } from './monitor.ts'

const TIMEOUT_MS = 60_000
const RETRY_DELAY_MS = 200

/** Returns how many groups and keys were deleted. A key that a call creates meanwhile may stay. */
export async function deleteReplicated(by: By, group: string): Promise<number> {
  let census = await Census.take(by)
  const found = census.all.filter(({ name, latest }) => belongsTo(group, name, latest))
  checkFound(census, group, found)
  const founders = new Set(found.map(({ latest }) => latest.founder))
  const deletion: Deletion = [group, latestGeneration(census.disks.deletions) + 1]
  const isDone = ({ all, answered }: Census): boolean =>
    answered.length > 0 && !all.some(({ latest }) => founders.has(latest.founder))
  const stop = async (node: string): Promise<void> =>
    await askStore(await nodeReplicasOf(by, node), { for: 'stop', group })
  for (const until = clock(by) + TIMEOUT_MS; !isDone(census); census = await Census.take(by)) {
    if (clock(by) > until)
      throw new GroupRefused(
        `${group}: not all of its replicas are deleted yet. Run it again to continue`,
        false,
        'unknown',
      )
    if (found.some(({ latest }) => latest.isDurable)) await census.disks.publishDeletions([deletion])
    await Promise.all(census.answered.map(node => stop(node).catch(ignoreNodeFailure)))
    await pause(RETRY_DELAY_MS)
  }
  await refreshHealth(by, census)
  return found.length
}
/** Throws if the group may exist only on missing disks, or if `found` may include the keys of another group. */
function checkFound({ disks }: Census, group: string, found: readonly GroupSafety[]): void {
  const holders = [...hidingNodes(disks).keys()]
  if (found.length === 0 && holders.length > 0)
    throw new GroupRefused(`${group}: nothing was deleted, as it may be on ${describeHolders(disks, holders)}`)
  const examples = new Map(found.flatMap(({ name, latest }) => (latest.behavior ? [[latest.behavior, name]] : [])))
  const isUnclear = found.some(({ name, latest }) => latest.owner === undefined && name.includes('/', group.length + 1))
  if (!isUnclear || examples.size < 2) return
  const covered = [...examples].map(([behavior, name]) => `'${name}' of '${behavior}'`).join(', and ')
  throw new GroupRefused(`${group}: nothing was deleted, as it covers ${covered}: give the full name of one group`)
}
