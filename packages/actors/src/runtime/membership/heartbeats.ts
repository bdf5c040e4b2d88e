// The sending side of membership: which peers get a heartbeat at the end of a step, and what it carries.
//
// Invariant: a step sends each peer one heartbeat at most, however many reasons it has for one.
import type { MembershipConsensus } from './consensus.ts'
import type { MembershipEffect } from './events.ts'
import { Gossip } from './gossip.ts'
import type { Members } from './members.ts'
import type { NodeId } from './membership-view.ts'
import type { HeartbeatWire } from './messages.ts'
import { objectionTo } from './objections.ts'
import { type MemberPeer, peersOf } from './peer/peer.ts'
import type { Referee } from './referee.ts'
import type { Seeds } from './seeds.ts'
import { packSilences } from './silences.ts'
import { Sponsors } from './sponsors.ts'
import type { MembershipState } from './tenure.ts'
import type { MembershipTimes } from './times.ts'
import type { VoteRecord } from './vote-records.ts'

const NO_SILENCES = new Uint8Array()
/** The minimum step between heartbeat timestamps, which must increase strictly because peers ignore older ones. */
const MIN_TIMESTAMP_STEP_MS = 1 / 1_024
/**
 * The most peers to which membership changes are pushed at once. With more, only voters get a push, and the others
 * learn with their next heartbeat reply or the next view.
 */
const MAX_PUSH_PEERS = 32

/** The sender's quorum and founder choice, computed once for all heartbeats that one protocol step sends. */
interface Status {
  readonly quorum: number
  readonly isStalled: boolean
  readonly favorite: NodeId | undefined
}

/** What heartbeats report of this node, beside the state of the protocol. */
interface SendingNode {
  readonly seeds: Seeds
  readonly referee: Referee | undefined
  /**
   * The vote records that this node's earlier incarnations stored. They can give a peer without a quorum its quorum
   * back.
   */
  readonly records: readonly VoteRecord[]
  quorumUntil(now: number): number
  isStalled(): boolean
}

export class Heartbeats {
  readonly sponsors: Sponsors
  readonly #self: NodeId
  readonly #consensus: MembershipConsensus
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #times: MembershipTimes
  readonly #node: SendingNode
  readonly #gossip: Gossip
  /** The peers that get a heartbeat at the end of this step. */
  readonly #urgent = new Set<NodeId>()
  /** The peers whose heartbeats have asked for a reply. */
  readonly #answers = new Set<NodeId>()
  #beatAt: number
  /** The timestamp of the last heartbeats. It increases strictly. */
  #at = 0

  constructor({ consensus, members, peers, times }: MembershipState, node: SendingNode, now: number) {
    this.#self = consensus.self
    this.#consensus = consensus
    this.#members = members
    this.#peers = peers
    this.#times = times
    this.#node = node
    this.#gossip = new Gossip(consensus, members, peers)
    this.sponsors = new Sponsors(consensus.self, 3 * times.every)
    this.#beatAt = now
  }

  /** Sends the peer a heartbeat at the end of this step. */
  sendTo(id: NodeId): void {
    this.#urgent.add(id)
  }
  /** Sends the latest changes at once to the voters and, if `toAll`, to all peers that rely on this node for them. */
  spread(toAll = this.#peers.size <= MAX_PUSH_PEERS): void {
    for (const id of this.#consensus.view?.voters ?? []) this.#urgent.add(id)
    if (toAll) for (const { id, last } of this.#peers.values()) if (this.isRelay || last.lists) this.#urgent.add(id)
  }
  /** True if this node relays the member records of others to all peers, as voters do. */
  get isRelay(): boolean {
    return this.#consensus.isVoter(this.#self)
  }
  /** Sends the current state of the vote to all voters at once. */
  spreadVote(): void {
    const { isLed, view } = this.#consensus
    for (const id of isLed ? view!.voters : this.#peers.keys()) this.#urgent.add(id)
  }
  /** Answers a peer that has asked for it, unless a regular heartbeat will do. */
  answer(peer: MemberPeer): void {
    if (this.#owesAnswer(peer)) this.#answers.add(peer.id)
  }

  /**
   * True if this node sends the peer regular heartbeats. That includes peers that have not answered yet, or owe an
   * acknowledgement.
   */
  #sendsRegularly(peer: MemberPeer): boolean {
    const isStranger = this.#consensus.isLed && !this.#consensus.isMember(peer.id)
    return peer.last.at < 0 || peer.isNeeded || !(peer.isDistant || isStranger)
  }
  /**
   * True if a peer's heartbeat needs an immediate reply. Regular heartbeats make that needless, except between voters:
   * non-voters rely on the remaining time of a voter's quorum, so voters renew each other's leases at once.
   */
  #owesAnswer(peer: MemberPeer): boolean {
    return !this.#sendsRegularly(peer) || (this.#consensus.isLed && this.#consensus.isVoter(peer.id))
  }
  /** Ends a step: adds its heartbeats to `effects`. */
  flush(effects: MembershipEffect[], now: number): void {
    const due = now >= this.#beatAt
    if (due) this.#beatAt = now + this.#times.every
    this.#at = Math.max(now, this.#at + MIN_TIMESTAMP_STEP_MS)
    const asked = due ? this.#sponsorsToAsk(now) : []
    if (!due && this.#urgent.size === 0 && this.#answers.size === 0) return
    const quorum = Math.max(0, this.#lentUntil(now) - now)
    const isStalled = quorum === 0 && this.#node.isStalled()
    const favorite = this.#consensus.view === undefined ? this.#node.seeds.favorite(this.#peers, now) : undefined
    const status = { quorum, isStalled, favorite }
    const recipients = due ? undefined : this.#urgent.union(this.#answers)
    for (const peer of recipients === undefined ? this.#peers.values() : peersOf(this.#peers, recipients)) {
      const asks = (due && this.#sendsRegularly(peer)) || this.#urgent.has(peer.id) || asked.includes(peer.id)
      if (!peer.connected || !(asks || this.#answers.has(peer.id))) continue
      effects.push({ kind: 'send', to: peer.id, message: this.#beatFor(peer, asks, status, now) })
    }
    this.#urgent.clear()
    this.#answers.clear()
  }
  #sponsorsToAsk(now: number): NodeId[] {
    const { isLed, view } = this.#consensus
    if (!isLed || this.#consensus.isVoter(this.#self)) return []
    return this.sponsors.next(view!, id => this.#peers.get(id)?.connected === true, now)
  }
  /** Until when other members may rely on this node's quorum; 0 unless it is a voter and will remain one. */
  #lentUntil(now: number): number {
    const { view, views, quorum } = this.#consensus
    return view !== undefined && quorum.votes(views) ? this.#node.quorumUntil(now) : 0
  }
  /** The votes of this node's earlier incarnations, if they may give that peer its quorum back. */
  #recordsFor(peer: MemberPeer): VoteRecord[] {
    if (!peer.last.isStalled || this.#consensus.isMember(this.#self)) return []
    return this.#node.records.filter(({ roster: view }) => view === null || view.cluster === peer.last.cluster)
  }
  #beatFor(peer: MemberPeer, asks: boolean, { quorum, isStalled, favorite }: Status, now: number): HeartbeatWire {
    const { view, number, votes, isLed } = this.#consensus
    const isNameTaken =
      !this.#consensus.isMember(peer.id) && objectionTo(peer.id, this.#self, this.#members)?.isNameTaken
    const records = this.#recordsFor(peer)
    if (this.#consensus.mayGrant(peer)) peer.grant(now)
    peer.onSent(this.#at)
    const areVoters = this.#consensus.isVoter(this.#self) && this.#consensus.isVoter(peer.id)
    const isOther = peer.last.cluster === '' ? !this.#consensus.isMember(peer.id) : peer.last.cluster !== view?.cluster
    return {
      kind: 'beat',
      cluster: view?.cluster ?? '',
      founds: view === undefined && this.#node.seeds.founds(now),
      lists: this.#node.seeds.has(peer.id),
      asks,
      number,
      at: this.#at,
      heard: peer.last.at,
      echo: peer.leases.echoOf(peer.last),
      quorum,
      since: peer.last.ackedVersion,
      seen: peer.mergedVersion,
      ...(isNameTaken ? { facts: [], version: peer.last.ackedVersion } : this.#gossip.changesFor(peer)),
      ages: this.#consensus.ages(peer, now),
      silences: isLed && areVoters ? packSilences(view!.members, this.#peers, now) : NO_SILENCES,
      // Send the view to another cluster too, so that it can compare the sizes.
      roster:
        view !== undefined && (isOther || (this.#gossip.relaysTo(peer) && peer.last.number < number)) ? view : null,
      motion: isLed && !areVoters ? null : (votes.round ?? null),
      ...(view === undefined && { supports: favorite === peer.id }),
      ...(isStalled && { isStalled }),
      ...(this.#node.referee?.contact.isCurrent(now) && { hasStore: true }),
      ...(isNameTaken && { isNameTaken }),
      ...(records.length > 0 && { records }),
    }
  }
}
