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

/**
 * The timing of the referee (referee.ts), in ms. Each wait exceeds `lease`. That of a newcomer, whom the members do not
 * know, also exceeds `lease` + `lapse`.
 */
export const REFEREE_TIMES = {
  /** The average interval between two check-ins. */
  every: 600,
  /** How long a renewal rules out a takeover, from when it was sent. */
  lease: 3_000,
  /** How long a takeover may have been possible, before only the store can show that there was none. */
  lapse: 3_000,
  /** How long the counter must stand still before a node without a quorum claims the cluster. */
  wait: { voter: 4_000, nonVoter: 6_000, newcomer: 8_000 },
  /** After how long without an answer of the store a member reports that. It is before any newcomer's claim. */
  unconfirmed: 5_000,
  /** After how long a row is deleted whose node is unknown to the members. */
  stray: 10_000,
  /** How long a member may lack the store while another one has it. */
  storeless: 30_000,
} as const
