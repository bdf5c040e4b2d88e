// The times that membership keeps, in ms. They belong together: a node that has stopped is suspected after `silence`,
// and declared down when the leases it was granted have run out, `lease` + `margin` after its last heartbeat, and one
// more could have come.
//
// With the defaults that is 1.4 to 2 s after it has stopped (half of them: 1.8 s), within what is promised. A connection
// that goes in one direction only is suspicious after 1.2 to 1.6 s, and its end declared within 3.8 s.
export interface MembershipTimes {
  /** Between two heartbeats to each peer. */
  readonly every: number
  /** Silence that is suspicious, by how regular a peer was: least and most. */
  readonly silence: readonly [number, number]
  readonly lease: number
  /** By which a lease is longer for who granted it: what clocks may differ in as long as a lease runs. */
  readonly margin: number
  /** For how long a suspected one must be heard, the first time, and at most: doubled with each relapse. */
  readonly steady: readonly [number, number]
  /** Before the second attempt to connect, and at most. */
  readonly retry: readonly [number, number]
  /** What is not decided by then is put to the vote again. */
  readonly vote: number
  /** A seed that nobody hears of counts as not there, when a cluster is founded. */
  readonly found: number
  /** After these times, a node without a quorum gives up for others that wait (stranding.ts). */
  readonly stranded: {
    /** No quorum is possible any more. */
    readonly hopeless: number
    /** The missing voters have successors, or another cluster works. */
    readonly replaced: number
    /** New nodes make a majority with those that are left. */
    readonly outnumbered: number
  }
  /** `tick` is called at least so often; what is later is this process's own pause. */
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
