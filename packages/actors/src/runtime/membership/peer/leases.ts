// The leases between this node and one other, in both directions. All times are by this node's clock.
//
// While a lease lasts, its grantor decides nothing without its holder. For the holder it starts when the requesting
// heartbeat was sent. For the grantor it starts on receipt, and lasts a margin longer. So it expires for the holder
// first, if the clocks drift by less than the margin.
//
// Invariant: leases run in real time, even while this process is paused, and are never revoked.
import type { HeartbeatWire } from '../messages.ts'
import type { MembershipTimes } from '../times.ts'
import type { LastHeartbeat } from './last-heartbeat.ts'

export class PeerLeases {
  /** When the lease expires that this node holds from the peer. */
  heldUntil = 0
  /** When the lease expires that this node has granted the peer. */
  grantedUntil = 0
  /** When the peer's own quorum expires; 0 if it has none. Until then, this node may count that quorum as its own. */
  quorumUntil = 0
  readonly #times: MembershipTimes
  #grantedFor: LastHeartbeat | undefined

  constructor(times: MembershipTimes) {
    this.#times = times
  }

  /** Records the lease that the heartbeat of a peer in this cluster grants, and how long that peer's quorum lasts. */
  trust({ echo, heard, quorum }: HeartbeatWire, now: number): void {
    if (echo >= 0) this.heldUntil = Math.max(this.heldUntil, Math.min(echo, now) + this.#times.lease)
    this.quorumUntil = quorum > 0 && heard >= 0 ? Math.min(heard, now) + quorum : 0
  }
  grant(beat: LastHeartbeat): void {
    this.#grantedFor = beat
    this.grantedUntil = beat.receivedAt + this.#times.lease + this.#times.margin
  }
  /** The timestamp to echo to the peer, which grants it a lease for that heartbeat; -1 if no lease is granted. */
  echoOf(beat: LastHeartbeat): number {
    return this.#grantedFor === beat ? beat.at : -1
  }
}
