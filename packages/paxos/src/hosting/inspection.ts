// What the dashboard and the command line show of replicas, and how they replace one.
//
// Invariant: a report is read from the replica's memory. So it needs no majority, and does not wake an idle group.
import type { Ref } from '@troupe/actors'
import { type Inspection, withKey } from '@troupe/actors/hosting'
import type { GroupSupervisor } from './group-supervisor.ts'
import { MEMBERS } from './replica-client.ts'
import type { ReplicaDriver } from './replica-driver.ts'
import { nodeOf, type ReplicaSpec } from './replica-spec.ts'

/** How long a change of replicas may take. A new replica must catch up first. */
export const CHANGE_DEADLINE_MS = 60_000

export const replicaInspection: Inspection<{ readonly spec: ReplicaSpec; readonly driver: ReplicaDriver | undefined }> =
  {
    inside: ({ driver }) => driver?.machine.actor,
    replica({ state: { spec, driver } }) {
      if (driver === undefined) return undefined
      const { role, leader, epoch, decided, voters, acked } = driver.replica.status
      // A new leader knows nothing of a voter that has not answered it.
      const lagOf = (member: string): number | null =>
        role === 'leader' && (acked.get(member) ?? 0) > 0 ? Math.max(0, decided - acked.get(member)!) : null
      return {
        ...{ group: spec.group, member: spec.member, role, knowsLeader: leader !== undefined, epoch, decided },
        durable: spec.isDurable,
        voters: voters.map(member => ({ member, node: nodeOf(member), lag: lagOf(member) })),
      }
    },
    async replaceReplica({ ref }, from, to) {
      const members = withKey(ref, MEMBERS) as unknown as Ref<GroupSupervisor>
      await members.with({ deadline: CHANGE_DEADLINE_MS }).ask.exchange(from, to)
    },
  }
