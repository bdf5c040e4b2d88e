// Chooses the member records that a heartbeat carries to one peer.
//
// Invariant: a node that is no member passes on nothing that could outlive its cluster.
import type { MembershipConsensus } from './consensus.ts'
import { hasEnded, type MemberRecordWire, type Members } from './members.ts'
import type { NodeId } from './membership-view.ts'
import type { MemberPeer } from './peer/peer.ts'

export class Gossip {
  readonly #self: NodeId
  readonly #consensus: MembershipConsensus
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>

  constructor(consensus: MembershipConsensus, members: Members, peers: ReadonlyMap<NodeId, MemberPeer>) {
    this.#self = consensus.self
    this.#consensus = consensus
    this.#members = members
    this.#peers = peers
  }

  /**
   * True if this node sends the peer the records of other members too, not only its own. Members get those from voters,
   * and a joiner from its seeds. Otherwise every node would send every record to every other node.
   */
  relaysTo(peer: MemberPeer): boolean {
    return peer.last.at >= 0 && (peer.last.lists || this.#consensus.isVoter(this.#self))
  }
  changesFor(peer: MemberPeer): { facts: MemberRecordWire[]; version: number } {
    if (this.relaysTo(peer)) {
      const { facts, version } = this.#members.since(peer.last.ackedVersion)
      if (!this.#consensus.isMember(this.#self))
        return { facts: facts.flatMap(member => this.#vouchedFor(member)), version }
      return { facts: [...facts, ...this.#relayedTo(peer, facts)], version }
    }
    const areMembers = this.#consensus.isMember(this.#self) && this.#consensus.isMember(peer.id)
    return this.#members.firstHandSince(this.#self, peer.last.ackedVersion, areMembers && peer.last.at >= 0)
  }
  /**
   * Relays the records of members that the peer cannot reach, since otherwise each member reports only on itself. This
   * applies only if all members vote. `sent`: the records that the peer gets anyway.
   */
  #relayedTo(peer: MemberPeer, sent: readonly MemberRecordWire[]): MemberRecordWire[] {
    if (this.#consensus.isLed || peer.last.ages.size === 0) return []
    const heard = [...peer.last.ages.keys()].filter(id => this.#peers.get(id)?.connected === true)
    return heard.flatMap(id => (sent.some(member => member.id === id) ? [] : (this.#members.get(id) ?? [])))
  }
  /**
   * Filters the member records that a joining node relays: only ended members, and the addresses of connected nodes.
   * Anything more could outlive its cluster, and keep a node name taken in the next one.
   */
  #vouchedFor(member: MemberRecordWire): MemberRecordWire[] {
    if (member.id === this.#self || hasEnded(member.state)) return [member]
    return this.#peers.get(member.id)?.connected === true ? [{ ...member, state: 'joining' }] : []
  }
}
