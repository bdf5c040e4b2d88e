// Whether this node has a quorum, and until when: it holds leases of one, or the lease of a node that has one.
//
// Nodes that are known to have ended count no more, but not at once: leases that they had granted to others still run.
// So they are left out when those have run out, or everybody else is on this node's side anyway; and only by a node
// that had a quorum when it heard of the end, as otherwise things may have been decided that it does not know of.
// A node without a quorum needs the vote record of the one that has ended (vote-records.ts).
//
// Invariants: of any two nodes with a quorum at one time the sets of members whose leases they hold overlap.
import type { Peer } from './peer.ts'
import { isLed, isQuorum, type NodeId, type Roster } from './roster.ts'
import type { MembershipTimes } from './times.ts'

export class Quorum {
  readonly #self: NodeId
  readonly #peers: ReadonlyMap<NodeId, Peer>
  readonly #times: MembershipTimes
  readonly #most: number
  /** When this node, with a quorum, heard that a voter had ended. */
  readonly #ends = new Map<NodeId, number>()
  /** Who has ended, whether this node had a quorum then or not; and when it last heard of one. */
  readonly #known = new Set<NodeId>()
  #lastEnd = -Infinity
  /** Peers that have said lately that they have a quorum: a few of however many. */
  readonly #lenders = new Set<Peer>()

  /** `most`: how many vote where there are more members. */
  constructor(self: NodeId, peers: ReadonlyMap<NodeId, Peer>, times: MembershipTimes, most: number) {
    this.#self = self
    this.#most = most
    this.#peers = peers
    this.#times = times
  }

  /** Whether this node holds that member's lease at that time. */
  holds(id: NodeId, at: number): boolean {
    return id === this.#self || (this.#peers.get(id)?.lease ?? 0) > at
  }
  /** Whether those for whom `has` holds are a quorum, as far as this node may say. */
  test(roster: Roster, has: (id: NodeId) => boolean, at: number): boolean {
    const alone = roster.voters.every(id => this.#ends.has(id) || this.holds(id, at))
    const longest = this.#times.lease + this.#times.margin
    return isQuorum(roster.voters, has, id => {
      const end = this.#ends.get(id)
      return end !== undefined && (alone || at >= end + longest)
    })
  }
  /**
   * Of all of these rosters, as one that is being decided on may be decided already: also the one that leaves this node
   * out.
   */
  #direct(rosters: readonly Roster[], at: number): boolean {
    return this.votes(rosters) && rosters.every(roster => this.test(roster, id => this.holds(id, at), at))
  }

  /** Whether this node votes, and still will: only then may others rely on its quorum. */
  votes(rosters: readonly Roster[]): boolean {
    return rosters.every(({ voters }) => voters.includes(this.#self))
  }

  /** That one has been heard: it may lend its quorum. */
  heard(peer: Peer, now: number): void {
    if (peer.quorum <= now || this.#lenders.has(peer)) return
    for (const one of this.#lenders) if (one.quorum <= now) this.#lenders.delete(one)
    this.#lenders.add(peer)
  }
  /** Takes note of voters that have ended, if this node may. */
  heed(rosters: readonly Roster[], ended: (id: NodeId) => boolean, now: number): void {
    const news = rosters[0]!.voters.filter(id => !this.#ends.has(id) && ended(id))
    for (const id of news) {
      if (this.#known.has(id)) continue
      this.#known.add(id)
      this.#lastEnd = now
    }
    if (news.length > 0 && this.#direct(rosters, now)) for (const id of news) this.#ends.set(id, now)
  }
  /** A voter has ended, and this node knows its last vote: so it counts no more, whether this node has a quorum or not. */
  exclude(id: NodeId, now: number): void {
    if (this.#ends.has(id)) return
    this.#ends.set(id, now)
    this.#known.add(id)
    this.#lastEnd = now
  }
  isExcluded(id: NodeId): boolean {
    return this.#ends.has(id)
  }
  /**
   * Who is in no roster any more, is forgotten. One that voted until now may have told members that do not that it has a
   * quorum: they may rely on that for as long as on one that has ended.
   */
  begin(roster: Roster, before: Roster | undefined, now: number): void {
    const isNext = before?.number === roster.number - 1
    const parts = !isNext || before.voters.some(id => !roster.voters.includes(id))
    const isLarge = [roster, ...(before ? [before] : [])].some(one => one.members.length > this.#most || isLed(one))
    if (parts && isLarge) this.#lastEnd = now
    for (const id of this.#known) {
      if (roster.voters.includes(id)) continue
      this.#known.delete(id)
      this.#ends.delete(id)
    }
  }
  /** Whether no lease of one that has ended runs any more: until then somebody may rely on it, and on whose it had. */
  settled(now: number): boolean {
    return now >= this.#lastEnd + this.#times.lease + this.#times.margin
  }

  /** Whose leases it holds, if these are a quorum. */
  side(rosters: readonly Roster[], now: number): NodeId[] | undefined {
    return this.#direct(rosters, now) ? rosters[0]!.voters.filter(id => this.holds(id, now)) : undefined
  }
  /** Until when this member has a quorum, if no lease is renewed; 0: it has none. */
  until(rosters: readonly Roster[], now: number): number {
    const stays = rosters[1]?.members.includes(this.#self) ?? true
    return stays ? Math.max(this.#directUntil(rosters, now), this.#through(now)) : 0
  }
  #directUntil(rosters: readonly Roster[], now: number): number {
    if (!this.#direct(rosters, now)) return 0
    const longest = now + this.#times.lease
    const ends = rosters[0]!.voters.map(id => this.#peers.get(id)?.lease ?? 0).filter(end => end > now && end < longest)
    return ends.toSorted((a, b) => a - b).find(end => !this.#direct(rosters, end)) ?? longest
  }
  #through(now: number): number {
    let until = 0
    for (const peer of this.#lenders) {
      const { id, lease, quorum } = peer
      if (lease > now && quorum > now && this.#peers.get(id) === peer) until = Math.max(until, Math.min(lease, quorum))
    }
    return until
  }
}
