// What another node has reported of itself in its newest heartbeat. Each heartbeat replaces the whole record.
import type { NodeId } from '../membership-view.ts'
import type { HeartbeatWire } from '../messages.ts'

export interface LastHeartbeat {
  /** The heartbeat's timestamp, on the peer's clock; -1 before the first one. */
  readonly at: number
  readonly receivedAt: number
  /** The sequence number of the last change of this node's member table that the peer has. */
  readonly ackedVersion: number
  /** The number of the peer's view, and its cluster, which is empty if it has none. */
  readonly number: number
  readonly cluster: NodeId
  readonly founds: boolean
  /** True if the peer supports this node as the founder of a new cluster, and so counts toward the `expect` setting. */
  readonly supports: boolean
  /** True if this node's address is one of the peer's seeds. */
  readonly lists: boolean
  /** True once the peer has received a heartbeat from this node. */
  readonly knows: boolean
  readonly ages: ReadonlyMap<NodeId, number>
  /** True if the peer knows a cluster's membership, but has no quorum. */
  readonly isStalled: boolean
  /** When the peer last reported that it reaches the store. */
  readonly hadStoreAt: number
}

export const NO_HEARTBEAT: LastHeartbeat = {
  at: -1,
  receivedAt: 0,
  ackedVersion: 0,
  number: 0,
  cluster: '',
  founds: false,
  supports: false,
  lists: false,
  knows: false,
  ages: new Map(),
  isStalled: false,
  hadStoreAt: -Infinity,
}

export function readHeartbeat(before: LastHeartbeat, beat: HeartbeatWire, now: number): LastHeartbeat {
  return {
    at: beat.at,
    receivedAt: now,
    ackedVersion: beat.seen,
    number: beat.number,
    cluster: beat.cluster,
    founds: beat.founds,
    // a node that has a view backs no particular founder, so it counts for any
    supports: beat.supports ?? true,
    lists: beat.lists,
    knows: before.knows || beat.heard >= 0,
    ages: beat.ages.length === 0 ? NO_HEARTBEAT.ages : new Map(beat.ages),
    isStalled: beat.isStalled === true,
    hadStoreAt: beat.hasStore ? now : before.hadStoreAt,
  }
}
