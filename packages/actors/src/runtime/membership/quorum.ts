// Computes until when this node has a quorum: it holds leases from a quorum of voters, or from a voter that has one.
//
// A voter that has ended stops counting, but not at once, because leases that it granted may still run. It is excluded
// when those have expired, or when this node holds leases from all other voters. Only a node that had a quorum when it
// learned of the end may do so; any other may have missed decisions, and needs the voter's record (vote-records.ts).
//
// Invariant: if two nodes have a quorum at the same time, the sets of voters whose leases they hold overlap.
import type { MemberPeer } from './peer/peer.ts'
import { isLed, isQuorum, type NodeId, type MembershipView } from './membership-view.ts'
import type { MembershipTimes } from './times.ts'

export class Quorum {
  readonly #self: NodeId
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #times: MembershipTimes
  readonly #maxVoters: number
  /** By voter that has ended and may be left out of the quorum count: when this node learned of its end. */
  readonly #ends = new Map<NodeId, number>()
  /**
   * All voters known to have ended, with or without a quorum at the time; and when this node last learned of an end.
   */
  readonly #known = new Set<NodeId>()
  #lastEnd = -Infinity
  /**
   * The peers that recently reported having a quorum. While this node holds a lease from one, it counts as having a
   * quorum too. There are only a few.
   */
  readonly #lenders = new Set<MemberPeer>()

  /** `maxVoters`: the number of voters in a cluster that has more members than this. */
  constructor(self: NodeId, peers: ReadonlyMap<NodeId, MemberPeer>, times: MembershipTimes, maxVoters: number) {
    this.#self = self
    this.#maxVoters = maxVoters
    this.#peers = peers
    this.#times = times
  }

  /** True if this node holds a lease from member `id` at time `at`. */
  holds(id: NodeId, at: number): boolean {
    return id === this.#self || (this.#peers.get(id)?.leases.heldUntil ?? 0) > at
  }
  /**
   * True if the voters that satisfy `has` form a quorum, after excluding the ended voters that this node may exclude.
   */
  test(view: MembershipView, has: (id: NodeId) => boolean, at: number): boolean {
    const alone = view.voters.every(id => this.#ends.has(id) || this.holds(id, at))
    const longest = this.#times.lease + this.#times.margin
    return isQuorum(view.voters, has, id => {
      const end = this.#ends.get(id)
      return end !== undefined && (alone || at >= end + longest)
    })
  }
  /**
   * True if this node itself holds leases from a quorum of voters in all `views`: the current one, and any proposed
   * next one that it has accepted. That may already be decided, even if it removes this node.
   */
  #hasDirectQuorum(views: readonly MembershipView[], at: number): boolean {
    return this.votes(views) && views.every(view => this.test(view, id => this.holds(id, at), at))
  }

  /** True if this node is a voter in all these views. Only then may other members rely on its quorum. */
  votes(views: readonly MembershipView[]): boolean {
    return views.every(({ voters }) => voters.includes(this.#self))
  }

  /** Records a heartbeat from a peer. If the peer has a quorum, a lease from it gives this node a quorum too. */
  heard(peer: MemberPeer, now: number): void {
    if (peer.leases.quorumUntil <= now || this.#lenders.has(peer)) return
    for (const one of this.#lenders) if (one.leases.quorumUntil <= now) this.#lenders.delete(one)
    this.#lenders.add(peer)
  }
  /**
   * Records the voters that have ended. They may be left out of the quorum count only if this node has a quorum now.
   */
  noteEnded(views: readonly MembershipView[], ended: (id: NodeId) => boolean, now: number): void {
    const newlyEnded = views[0]!.voters.filter(id => !this.#ends.has(id) && ended(id))
    for (const id of newlyEnded) {
      if (this.#known.has(id)) continue
      this.#known.add(id)
      this.#lastEnd = now
    }
    if (newlyEnded.length > 0 && this.#hasDirectQuorum(views, now)) for (const id of newlyEnded) this.#ends.set(id, now)
  }
  /**
   * Leaves an ended voter out of the quorum count. That is safe even without a quorum, as this node knows its last
   * vote.
   */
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
   * Switches to a new membership view, and forgets ended voters that it no longer has. Non-voters may still hold leases
   * from a former voter, so its removal starts the same wait for their expiry as a voter's end.
   */
  begin(view: MembershipView, before: MembershipView | undefined, now: number): void {
    const isNext = before?.number === view.number - 1
    const dropsVoter = !isNext || before.voters.some(id => !view.voters.includes(id))
    const isLarge = [view, ...(before ? [before] : [])].some(one => one.members.length > this.#maxVoters || isLed(one))
    if (dropsVoter && isLarge) this.#lastEnd = now
    for (const id of this.#known) {
      if (view.voters.includes(id)) continue
      this.#known.delete(id)
      this.#ends.delete(id)
    }
  }
  /** True if all leases of ended or former voters have expired, so no member relies on their quorum any more. */
  settled(now: number): boolean {
    return now >= this.#lastEnd + this.#times.lease + this.#times.margin
  }

  /** The voters whose leases this node holds, if they form a quorum. */
  side(views: readonly MembershipView[], now: number): NodeId[] | undefined {
    return this.#hasDirectQuorum(views, now) ? views[0]!.voters.filter(id => this.holds(id, now)) : undefined
  }
  /**
   * When this member's quorum expires unless leases are renewed; 0 if it has none. `tenure` (tenure.ts) does not limit a
   * borrowed quorum, as the lender has applied its own.
   */
  until(views: readonly MembershipView[], now: number, tenure = Infinity): number {
    const stays = views[1]?.members.includes(this.#self) ?? true
    const direct = tenure > now ? Math.min(this.#directUntil(views, now), tenure) : 0
    return stays ? Math.max(direct, this.#borrowedUntil(now)) : 0
  }
  #directUntil(views: readonly MembershipView[], now: number): number {
    if (!this.#hasDirectQuorum(views, now)) return 0
    const longest = now + this.#times.lease
    const ends = views[0]!.voters
      .map(id => this.#peers.get(id)?.leases.heldUntil ?? 0)
      .filter(end => end > now && end < longest)
    return ends.toSorted((a, b) => a - b).find(end => !this.#hasDirectQuorum(views, end)) ?? longest
  }
  #borrowedUntil(now: number): number {
    let until = 0
    for (const peer of this.#lenders) {
      const { id } = peer
      const { heldUntil: lease, quorumUntil: quorum } = peer.leases
      if (lease > now && quorum > now && this.#peers.get(id) === peer) until = Math.max(until, Math.min(lease, quorum))
    }
    return until
  }
}
