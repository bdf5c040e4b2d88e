// The timing of the membership protocol, in ms. The values depend on each other: a stopped node is suspected after
// `silence`, and declared down `lease` + `margin` + `every` after its last heartbeat, when its leases have expired.
//
// With the defaults that is 1.4 to 2 s after it has stopped (median 1.8 s). A connection that works in only one
// direction is suspected after 1.2 to 1.6 s, and its node is declared down within 3.8 s.
export interface MembershipTimes {
  /** The interval between two heartbeats to a peer. */
  readonly every: number
  /** The lower and upper bound of the silence after which a peer is suspected. The timeout adapts between them. */
  readonly silence: readonly [number, number]
  readonly lease: number
  /** How much longer a lease lasts for its grantor: the tolerated clock drift during one lease. */
  readonly margin: number
  /**
   * The first and the longest time for which a suspected peer's heartbeats must be steady before it is trusted again.
   * The time doubles with each relapse.
   */
  readonly steady: readonly [number, number]
  /** The first and the longest delay before a connection is retried. */
  readonly retry: readonly [number, number]
  /** The time after which an undecided ballot is restarted. */
  readonly vote: number
  /** The time after which a silent seed counts as absent, so that a cluster can be founded without it. */
  readonly found: number
  /**
   * How long a node without a quorum waits before it ends itself, so that the nodes waiting to join can form a new
   * cluster (stranding.ts).
   */
  readonly stranded: {
    /** How long a node without a quorum waits before it ends itself, if the quorum can never be restored. */
    readonly hopeless: number
    /**
     * How long a node without a quorum waits before it ends itself, if new nodes wait to take the missing voters'
     * places, or another cluster has a quorum.
     */
    readonly replaced: number
    /**
     * How long a node without a quorum waits before it ends itself, if joining nodes form a majority with the remaining
     * members, but do not replace the missing voters.
     */
    readonly outnumbered: number
  }
  /** The longest interval between two `tick` events. A longer gap counts as a pause of this process. */
  readonly tick: number
}

export const MEMBERSHIP_TIMES: MembershipTimes = {
  every: 200,
  silence: [800, 1_200],
  lease: 1_200,
  margin: 200,
  steady: [500, 8_000],
  retry: [50, 1_000],
  vote: 800,
  found: 3_000,
  stranded: { hopeless: 3_000, replaced: 15_000, outnumbered: 60_000 },
  tick: 50,
}
