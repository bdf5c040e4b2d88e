// The handoff of a node that closes or leaves: it still has its links, so it sends the owners what they lack itself.
//
// Invariants:
// - It never rejects, and ends after HANDOFF_TIMEOUT_MS at the latest.
// - A change counts as confirmed once any other node has reported it, before or during the handoff.
import { ActorStopped, after, type Ref, select, settled } from '@troupe/actors'
import { covers, seeAll, type VersionVector } from '../mergeable/version-vector.ts'
import { type HandoffReceiver, sendHandoff, type ShardHandoffWire } from './handoff.ts'
import type { HandoffWire } from './protocol/messages.ts'
import type { Replica } from './protocol/replica.ts'

/** How long a stopping node waits for the other nodes to store the changes that only it has. */
const HANDOFF_TIMEOUT_MS = 3_000

/** What the handoff needs of the stopping node's part of a group. */
export interface ClosingHost {
  readonly incarnation: string
  readonly replicas: ReadonlyMap<number, Replica<object>>
  readonly members: readonly string[]
  hostAt(node: string): Ref<HandoffReceiver>
}
export interface HandoffResult {
  /** The number of shards with a change of this node that no other node has confirmed. */
  readonly unconfirmed: number
  /** The nodes that refused the handoff, as they stop too. */
  readonly stopping: ReadonlySet<string>
}

export async function handOffAtClose(host: ClosingHost, handoffs: readonly ShardHandoffWire[]): Promise<HandoffResult> {
  const confirmed = new Map<number, VersionVector>()
  for (const [shard, replica] of host.replicas) confirmed.set(shard, reportedBy(host.members, replica))
  const stopping = new Set<string>()
  const transfers = handoffs.flatMap(handoff => {
    const remaining = (seen: VersionVector): HandoffWire | undefined => {
      seeAll(confirmed.get(handoff.shard)!, seen)
      return host.replicas.get(handoff.shard)!.handoffFor(seen)
    }
    return handoff.owners.map(owner =>
      sendHandoff(host.hostAt(owner), host.incarnation, handoff, remaining).catch((error: unknown) => {
        if (error instanceof ActorStopped) stopping.add(owner)
      }),
    )
  })
  await select({ given: settled(Promise.all(transfers)), later: after(HANDOFF_TIMEOUT_MS) })
  const lacking = [...host.replicas].filter(([shard, replica]) => !covers(confirmed.get(shard)!, ownChanges(replica)))
  return { unconfirmed: lacking.length, stopping }
}

/** The changes that at least one of these members has reported. */
function reportedBy(members: readonly string[], replica: Replica<object>): VersionVector {
  const all: VersionVector = new Map()
  for (const member of members) seeAll(all, replica.peerStatus(member)?.seen ?? new Map())
  return all
}
/** The changes that were made on this node. Any other change came from a node that had stored it. */
function ownChanges({ seen, status: { names } }: Replica<object>): VersionVector {
  return new Map([...seen].filter(([writer]) => names.includes(writer)))
}
