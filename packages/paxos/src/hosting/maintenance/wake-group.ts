// Starts the stored replicas of a group for a repair or a move.
//
// Invariant: this is no call, so a key that slept goes back to sleep once its supervisor has nothing left to do.
import type { Ref } from '@troupe/actors'
import { behaviorNamed } from '@troupe/actors/hosting'
import { retry } from '@troupe/actors/internal'
import { GroupRefused } from '../group-errors.ts'
import { findReplicas } from '../group-status.ts'
import type { GroupSupervisor } from '../group-supervisor.ts'
import { findNodeReplicas, leavingNodes, type RunningReplica, SLEEPING_KEYS_NAME } from '../node-replicas.ts'
import type { SleepingKeys } from '../sleeping-keys.ts'
import { type By, ignoreNodeFailure } from './census.ts'

const SUPERVISOR_WAIT = { every: 20, within: 2_000 }

/** Returns the group's supervisor. */
export async function wakeGroup(by: By, group: string): Promise<Ref<GroupSupervisor>> {
  const onLeaving = leavingNodes(by).map(node => wakeOn(by, node, group).catch(ignoreNodeFailure))
  const running = (await Promise.all([findReplicas(by, group, 'all', true), ...onLeaving])).flatMap(some => some ?? [])
  for (const { ref } of running) {
    const supervisor = await retry(SUPERVISOR_WAIT, () => ref.ask.warden()).catch(ignoreNodeFailure)
    if (supervisor !== undefined) return supervisor
  }
  throw new GroupRefused(`${group}: none of its replicas can be started`, true)
}
/** A leaving node takes no actors from others, so it must start its replica itself. */
async function wakeOn(by: By, node: string, group: string): Promise<readonly RunningReplica[] | undefined> {
  await (await findSleepingKeys(by, node))?.ask.wake(group)
  return await (await findNodeReplicas(by, node))?.ask.running(group)
}
/** Finds the behavior by name, as its module imports this one. */
export async function findSleepingKeys(by: By, node: string): Promise<Ref<SleepingKeys> | undefined> {
  return await by.lookup((await behaviorNamed(by, SLEEPING_KEYS_NAME)) as SleepingKeys, node)
}
