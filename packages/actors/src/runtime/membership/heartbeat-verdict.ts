// Decides how far a received heartbeat counts. These functions change nothing.
import type { Members } from './members.ts'
import type { MembershipView, NodeId } from './membership-view.ts'
import type { HeartbeatWire } from './messages.ts'
import { type Objection, objectionToHeartbeat } from './objections.ts'
import type { MemberPeer } from './peer/peer.ts'

/**
 * - An objection: the sender is turned away.
 * - `stale`: the heartbeat is older than the last one, or its connection has closed.
 * - `foreign`: it only shows that its sender lives. That node is in another cluster, and neither has yielded yet.
 */
type Verdict = Objection | 'stale' | 'foreign' | 'counts'

interface Receiver {
  readonly view: MembershipView | undefined
  readonly members: Members
  /** The receiver's record of the sender. */
  readonly peer: MemberPeer | undefined
  /** True if the receiver has no quorum. That is costly to find out, and matters only between two clusters. */
  readonly isStalled: () => boolean
}

export function judgeHeartbeat(
  from: NodeId,
  beat: HeartbeatWire,
  { view, members, peer, isStalled }: Receiver,
): Verdict {
  const isForeign = view !== undefined && beat.cluster !== '' && beat.cluster !== view.cluster
  const objection = objectionToHeartbeat(from, beat, view, members, isForeign && isStalled())
  if (objection !== undefined) return objection
  if (peer === undefined || !peer.connected || beat.at <= peer.last.at) return 'stale'
  return isForeign ? 'foreign' : 'counts'
}

/** True if a view names neither its sender nor its receiver. Joiners could keep such a view of a dead cluster alive. */
export function isHearsay({ members }: MembershipView, from: NodeId, self: NodeId): boolean {
  return !members.includes(from) && !members.includes(self)
}
