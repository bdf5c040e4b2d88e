// `replicas(ref)` inspects and changes the replicas behind the ref of a replicated actor.
//
// Invariant: the group itself decides each change, so an interrupted change is made completely or not at all, and
// repeating it gives the same result.
import { type AnyRef, InvalidCall, type Ref } from '@troupe/actors'
import { withKey } from '@troupe/actors/hosting'
import { ownCodec } from '@troupe/actors/internal'
import { CHANGE_DEADLINE_MS } from './hosting/inspection.ts'
import { MEMBERS } from './hosting/replica-client.ts'
import type { GroupReport } from './hosting/group-status.ts'
import type { GroupSupervisor } from './hosting/group-supervisor.ts'

/** The deadline for inspecting a replica group. That takes several rounds of queries, which wait for slow nodes. */
const INSPECT_DEADLINE_MS = 30_000

/** Shows and changes the replicas of a group. Nodes are given by their names. */
export interface Replicas {
  /** Reports the leader, the last decided slot and each replica's status. Replicas that do not answer are left out. */
  inspect(): Promise<GroupReport>
  /** Adds a replica on this node. Resolves when it has caught up and votes. */
  add(node: string): Promise<void>
  /** Ends the replica of this node. Refused if it is the last one, or if too few of the others work. */
  remove(node: string): Promise<void>
  /** Ends the replica of one node and starts one on another. With the same node twice, it gets a fresh replica. */
  replace(from: string, to: string): Promise<void>
}

/**
 * The replicas behind the ref of a replicated actor. Throws InvalidCall for another ref. The changes reject with
 * GroupRefused if they cannot be made.
 */
export function replicas(ref: AnyRef): Replicas {
  const members = withKey(ref, MEMBERS) as unknown as Ref<GroupSupervisor>
  const exchange = async (leaving: string | undefined, joining: string | undefined): Promise<void> => {
    for (const node of [leaving, joining])
      if (node !== undefined && (typeof node !== 'string' || node === ''))
        throw new InvalidCall(`replicas(…): name the node by a string, and not ${String(node)}`)
    await members.with({ deadline: CHANGE_DEADLINE_MS }).ask.exchange(leaving, joining)
  }
  const made: Replicas = {
    inspect: () => members.with({ deadline: INSPECT_DEADLINE_MS }).ask.inspect(),
    add: node => exchange(undefined, node),
    remove: node => exchange(node, undefined),
    replace: (from, to) => exchange(from, to),
  }
  return sendable(made, () => [ref])
}
const sendable = ownCodec('troupe replicas', replicas)
