// Decides when a node without a quorum gives up, so that it is restarted and a new cluster can be founded.
//
// Such a node admits no node, and no node that reaches it founds a cluster. That is right during a partition. It is a
// deadlock if the other voters have been replaced by processes that cannot prove their votes (vote-records.ts).
//
// Invariant: a member gives up only while other nodes wait for it or run a working cluster, or when all that may vote
// have ended. Silence alone, however long, ends no member. The more its situation looks like a partition, the longer it
// waits.
import type { MembershipConsensus } from './consensus.ts'
import type { Members } from './members.ts'
import type { MemberPeer } from './peer/peer.ts'
import { isQuorum, nameOf, type NodeId } from './membership-view.ts'
import type { MembershipTimes } from './times.ts'

/** A reason why a node without a quorum ends itself. `MembershipTimes.stranded` has a timeout for each. */
type Grounds = keyof MembershipTimes['stranded']
export interface StrandedVerdict {
  readonly grounds: Grounds
  readonly why: string
}

const CANNOT_RECOVER =
  'this node has lost its majority, and the nodes that wait to join cannot restore it from their dataDir: restart this node, so that it forms a cluster with them'

export class Stranding {
  readonly #consensus: MembershipConsensus
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #times: MembershipTimes
  readonly #expect: number
  #checkedAt = 0
  /**
   * How long each reason to give up (end this node, so that it restarts) has applied since it lost its quorum, in ms.
   * Separate periods add up, because the nodes that wait to join may restart in between.
   */
  readonly #heldMs = new Map<Grounds, number>()

  constructor(
    consensus: MembershipConsensus,
    members: Members,
    peers: ReadonlyMap<NodeId, MemberPeer>,
    times: MembershipTimes,
    expect = 1,
  ) {
    this.#consensus = consensus
    this.#members = members
    this.#peers = peers
    this.#times = times
    this.#expect = expect
  }

  /**
   * Returns why this node must end itself now, so that a new cluster can form; undefined if it continues. `isStalled`:
   * it knows the membership, but has no quorum.
   */
  check(isStalled: boolean, now: number): StrandedVerdict | undefined {
    // A pause of this process does not count as time without a quorum.
    const elapsed = Math.min(now - this.#checkedAt, this.#times.every)
    this.#checkedAt = now
    if (!isStalled) this.#heldMs.clear()
    const finding = isStalled ? this.#find() : undefined
    if (finding === undefined) return undefined
    const heldMs = (this.#heldMs.get(finding.grounds) ?? 0) + elapsed
    this.#heldMs.set(finding.grounds, heldMs)
    return heldMs >= this.#times.stranded[finding.grounds] ? finding : undefined
  }

  #find(): StrandedVerdict | undefined {
    const { cluster, members } = this.#consensus.view!
    const heard = members.filter(id => this.#isHeard(id))
    if (heard.length === 0) {
      const grounds = members.every(id => this.#members.ended(id)) ? 'hopeless' : 'replaced'
      return { grounds, why: 'the cluster that this node was joining has gone' }
    }
    if (members.every(id => this.#members.ended(id) || !this.#consensus.mayVote(id)))
      return { grounds: 'hopeless', why: 'no node that hosts actors is left: restart this node once one runs' }
    const outsiders = [...this.#peers.values()].filter(({ id }) => !this.#consensus.isMember(id) && this.#isHeard(id))
    const isWaiting = (peer: MemberPeer): boolean => peer.last.cluster === '' || peer.last.cluster === cluster
    const rival = outsiders.find(peer => !isWaiting(peer) && !peer.last.isStalled)
    if (rival !== undefined) {
      const why = `this node has no majority, and node ${nameOf(rival.id)} is in another cluster of this name that has one: restart this node, so that it joins there`
      return { grounds: 'replaced', why }
    }
    if (!this.#consensus.isMember(this.#consensus.self)) return undefined
    const waiting = new Set(outsiders.filter(isWaiting).map(({ id }) => nameOf(id)))
    if (waiting.size === 0) return undefined
    const grounds = this.#canRecover(waiting) ? this.#weigh(waiting, heard.length) : 'hopeless'
    return grounds && { grounds, why: CANNOT_RECOVER }
  }
  #isHeard(id: NodeId): boolean {
    if (id === this.#consensus.self) return true
    const peer = this.#peers.get(id)
    return (
      peer !== undefined && peer.connected && peer.last.at >= 0 && !peer.detector.suspected && !this.#members.ended(id)
    )
  }
  /**
   * True if the lost quorum can be regained in the best case: each silent voter answers again, and each ended one
   * restarts with its stored votes.
   */
  #canRecover(waiting: ReadonlySet<string>): boolean {
    const { view, quorum } = this.#consensus
    const isReplaced = (id: NodeId): boolean => waiting.has(nameOf(id)) && !this.#isHeard(id)
    return isQuorum(
      view!.voters,
      id => !isReplaced(id),
      id => quorum.isExcluded(id) || (this.#members.ended(id) && !isReplaced(id)),
    )
  }
  /**
   * Returns the reason for this node without a quorum to end itself, if the nodes waiting to join could form a majority
   * with the `heardCount` members still reachable; otherwise undefined.
   */
  #weigh(waiting: ReadonlySet<string>, heardCount: number): Grounds | undefined {
    const { voters } = this.#consensus.view!
    const missing = voters.filter(id => !this.#isHeard(id))
    const present = heardCount + waiting.size
    if (missing.length === 0 || present < this.#expect || 2 * present <= voters.length) return undefined
    const absent = missing.filter(id => !waiting.has(nameOf(id)))
    const haveReturned = absent.length < missing.length && 2 * absent.length < voters.length
    return haveReturned || waiting.size >= missing.length ? 'replaced' : 'outnumbered'
  }
}
