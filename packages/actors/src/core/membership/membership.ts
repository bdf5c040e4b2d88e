// Cluster membership on one node, as a pure protocol: (state, event, time) → effects. The hub drives it.
//
// All nodes are linked. Heartbeats carry member records, leases and votes. Voters send heartbeats to each other; a
// non-voter polls two of them (sponsors.ts). A member is down on evidence (it was connected, and its address now
// refuses), or by a view that the voters decide (consensus.ts). A closed or silent link only causes suspicion.
//
// Invariants:
// - Effects are returned in the order in which they must be executed, and each change is reported once.
// - After `expelled`, this node does nothing more.
// - Time comes only from the caller. A late step counts as a pause of this process, and excuses the peers' silence.
import { MembershipConsensus } from './consensus.ts'
import { DECLARED_DOWN, Declarations, isDeclared } from './declarations.ts'
import type { MemberStatus, MembershipEffect, MembershipEvent, MembershipSettings } from './events.ts'
import { Gossip } from './gossip.ts'
import { type MemberRecordWire, hasEnded, Members } from './members.ts'
import type { HeartbeatWire, MembershipMessage } from './messages.ts'
import { type Objection, objectionTo, objectionToHeartbeat } from './objections.ts'
import { evidenceOfEnd, MemberPeer } from './peer.ts'
import { nameOf, type NodeId, nodeIdOf, type MembershipView } from './membership-view.ts'
import type { NodeTable } from './node-table.ts'
import { CANNOT_CHECK, Referee } from './referee.ts'
import { Seeds } from './seeds.ts'
import { applySilences, packSilences } from './silences.ts'
import { Sponsors } from './sponsors.ts'
import { Stranding } from './stranding.ts'
import { MEMBERSHIP_TIMES, type MembershipTimes } from './times.ts'
import { MemberReporter } from './member-reporter.ts'
import type { VoteRecord } from './vote-records.ts'
import { assertNever } from '../platform.ts'

const MAX_MEMBERS = 1_024
/** A joiner that has been silent for this long is forgotten. */
export const JOINER_TIMEOUT_MS = 10_000
/** The longest time that a leaving voter waits for another member to take over its vote. */
const VOTE_HANDOVER_TIMEOUT_MS = 2_000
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

export class Membership {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly #members = new Members()
  readonly #peers = new Map<NodeId, MemberPeer>()
  readonly #consensus: MembershipConsensus
  readonly #gossip: Gossip
  readonly #seeds: Seeds
  readonly #reporter: MemberReporter
  readonly #stranding: Stranding
  readonly #declarations: Declarations
  readonly #referee: Referee | undefined
  /** The seeds from `join`, as opposed to those from the store. */
  #join: readonly string[]
  /**
   * The vote records that this node's earlier incarnations stored. They can give a peer without a quorum its quorum
   * back.
   */
  readonly #records: readonly VoteRecord[]
  readonly #refusals = new Set<string>()
  #effects: MembershipEffect[] = []
  /** The peers that get a heartbeat at the end of this step. */
  readonly #urgent = new Set<NodeId>()
  /** The peers whose heartbeats have asked for a reply. */
  readonly #answers = new Set<NodeId>()
  readonly #sponsors: Sponsors
  #now: number
  #beatAt: number
  /** The timestamp of the last heartbeats. It increases strictly. */
  #at = 0
  #leavesSince = Infinity
  #left = false
  #isExpelled = false

  constructor(settings: MembershipSettings, now: number) {
    const { name, incarnation, addresses, about, records = [] } = settings
    this.id = nodeIdOf(name, incarnation)
    this.#times = { ...MEMBERSHIP_TIMES, ...settings.times }
    this.#consensus = new MembershipConsensus(this.id, this.#members, this.#peers, this.#times, settings)
    this.#gossip = new Gossip(this.#consensus, this.#members, this.#peers)
    this.#sponsors = new Sponsors(this.id, 3 * this.#times.every)
    this.#reporter = new MemberReporter(this.#members, this.#peers, this.#consensus, this.#times)
    this.#seeds = new Seeds(this.id, settings, this.#times, now)
    this.#stranding = new Stranding(this.#consensus, this.#members, this.#peers, this.#times, settings.expect)
    this.#declarations = new Declarations(this.#consensus, this.#members, this.#peers, this.#times)
    const state = { consensus: this.#consensus, members: this.#members, peers: this.#peers, times: this.#times }
    this.#referee = settings.referee && new Referee(settings.referee, state, now)
    this.#join = settings.join
    this.#records = records
    this.#members.merge({ id: this.id, state: 'joining', why: 'it starts', addresses, about, version: 1 }, true)
    this.#now = now
    this.#beatAt = now
  }

  // ── queries ─────────────────────────────────────────────────────────────────────────────────────────────────
  members(): MemberStatus[] {
    return this.#reporter.members()
  }
  /** True if this node has a record of node `id`, in whatever state. */
  knows(id: NodeId): boolean {
    return this.#members.get(id) !== undefined
  }
  /** When this node's quorum expires unless leases are renewed; 0 if it has none. */
  quorumUntil(now: number): number {
    const ready = !this.#isExpelled && !this.#left && this.#consensus.isMember(this.id)
    return ready ? this.#consensus.quorum.until(this.#consensus.views, now, this.#referee?.tenure.until) : 0
  }
  /** The voters whose leases this node holds, if they form a quorum. */
  side(now: number): NodeId[] | undefined {
    if (this.#isExpelled || this.#left || !this.#consensus.isVoter(this.id)) return undefined
    return this.#consensus.quorum.side(this.#consensus.views, now)
  }
  /**
   * True if this leaving node may announce that it has left: its vote is handed over, cannot be, or the wait has timed
   * out.
   */
  mayGo(now: number): boolean {
    return (
      now >= this.#leavesSince + VOTE_HANDOVER_TIMEOUT_MS ||
      this.quorumUntil(now) <= now ||
      !this.#consensus.canHandOverVote
    )
  }
  isSilent(id: NodeId): boolean {
    return this.#declarations.isSilent(id)
  }
  /** True if an operator has declared the node down. If it then expels this one, the operator was wrong: obey it. */
  isDeclared(id: NodeId): boolean {
    return isDeclared(this.#members.get(id))
  }
  get roster(): MembershipView | undefined {
    return this.#consensus.view
  }
  /**
   * Returns why a handshake with a node must be refused, if it must. A member stays connected to a node whose name is
   * taken: that node may prove that the name's holder has ended, or belong to a second cluster, and it must not found
   * one.
   */
  objection(id: NodeId): Objection | undefined {
    if (this.#isExpelled) return { kind: 'refused', why: `node ${this.id} was expelled, and is about to end` }
    const objection = objectionTo(id, this.id, this.#members)
    const mayWait = objection?.isNameTaken && this.#consensus.isMember(this.id)
    return mayWait ? undefined : objection
  }
  /** Returns why the referee refuses a handshake with a node for now, if it does. `hasKey`: it has shown the store's key. */
  refusal(id: NodeId, hasKey: boolean, now: number): string | undefined {
    return this.#referee?.refusal(id, hasKey, now)
  }
  /** True if this node knows a cluster's membership, but has no quorum. */
  get #isStalled(): boolean {
    return this.#consensus.view !== undefined && !this.#left && this.quorumUntil(this.#now) <= this.#now
  }

  /** A human-readable reason why this node is still joining; undefined once it has been admitted. */
  obstacles(): string | undefined {
    const waits = this.#members.get(this.id)!.state === 'joining'
    if (!waits) return undefined
    return [this.#seeds.obstacles(this.#peers), this.#referee?.obstacle(this.#now)].filter(Boolean).join('; ')
  }

  // ── events ──────────────────────────────────────────────────────────────────────────────────────────────────
  step(event: MembershipEvent, now: number): MembershipEffect[] {
    if (this.#isExpelled) return []
    this.#advanceClock(now)
    const { number } = this.#consensus
    this.#handle(event)
    if (!this.#isExpelled) this.#settle(number === this.#consensus.number ? subjectOf(event) : undefined)
    const effects = this.#effects
    this.#effects = []
    return effects
  }
  #advanceClock(now: number): void {
    const pause = now - this.#now - this.#times.tick
    if (pause > 2 * this.#times.tick) for (const peer of this.#peers.values()) peer.excuse(pause)
    this.#now = Math.max(this.#now, now)
  }
  #handle(event: MembershipEvent): void {
    switch (event.kind) {
      case 'tick':
        this.#declarations.restoreQuorum(this.#now)
        this.#effects.push(...this.#declarations.dial(this.#now))
        this.#checkStranded()
        return this.#consultReferee()
      case 'checkedIn':
        return this.#checkedIn(event.table)
      case 'checkInFailed':
        return this.#referee!.failed(event.reason)
      case 'connected':
        if (event.address !== undefined) this.#seeds.connected(event.address, event.id)
        if (event.address !== undefined) this.#declarations.dialed(event.address, 'connected', this.#now)
        return this.#connected(event.id)
      case 'closed':
        return this.#peers.get(event.id)?.close(this.#now)
      case 'failed':
        return this.#failed(event)
      case 'declared':
        if (event.id === this.id) return this.#expel(this.id, DECLARED_DOWN)
        this.#declarations.add(event.id, this.#now)
        return this.#members.raise(event.id, 'down', DECLARED_DOWN, true) && this.#spread()
      case 'received':
        return this.#receive(event.from, event.message)
      case 'deaf':
        for (const peer of this.#peers.values()) peer.excuse(Math.min(event.ms, peer.silence(this.#now)))
        return
      case 'needed':
        for (const peer of this.#peers.values()) peer.need(event.ids.has(peer.id), this.#now)
        return
      case 'alone':
        return this.#seeds.alone()
      case 'seeds':
        this.#join = event.join
        return this.#updateSeeds()
      case 'stored':
        return this.#consensus.stored(event.record, this.#now) ? this.#spreadVote() : undefined
      case 'about':
        return this.#members.publish(this.id, event.about)
      case 'leave':
        this.#leavesSince = Math.min(this.#leavesSince, this.#now)
        return this.#announce('leaving', 'it leaves')
      case 'left':
        this.#announce('left', event.why ?? 'it has left')
        this.#left = true
        return
      default:
        assertNever(event)
    }
  }
  #updateSeeds(): void {
    this.#seeds.update([...this.#join, ...(this.#referee?.seeds ?? [])], this.#now)
  }
  #checkedIn(table: NodeTable): void {
    const why = this.#referee!.answered(table, this.#now)
    if (why !== undefined) return this.#expel(this.id, why)
    this.#updateSeeds()
    this.#consultReferee()
  }
  #consultReferee(): void {
    const referee = this.#referee
    if (referee === undefined || this.#left || this.#isExpelled) return
    const why = referee.checkLeftOut(this.#now)
    if (why !== undefined) return this.#expel(this.id, why)
    const cluster = referee.clusterToStart(this.#now)
    if (cluster !== undefined) this.#takeOver(cluster)
    this.#effects.push(...referee.poll(this.#now))
  }
  /** Starts a cluster of this node alone. Of the nodes that it knows, only those that have started with it may join. */
  #takeOver(cluster: NodeId): void {
    if (this.#consensus.isMember(this.id)) this.#effects.push({ kind: 'tookOver' })
    const why = `the store has let ${nameOf(this.id)} go on alone`
    for (const peer of this.#peers.values())
      if (this.#consensus.view !== undefined || peer.cluster !== '') this.#members.raise(peer.id, 'down', why)
    this.#begin({ cluster, number: this.#consensus.number + 1, members: [this.id], voters: [this.id], by: this.id })
  }
  #obeys(by: NodeId): boolean {
    return this.#referee?.obeys(by, this.#isStalled) ?? true
  }
  #checkStranded(): void {
    if (this.#referee?.decides && this.#consensus.mayVote(this.id)) return
    const finding = this.#stranding.check(this.#isStalled, this.#now)
    if (finding !== undefined) this.#expel(this.id, finding.why)
  }
  #announce(state: 'leaving' | 'left', why: string): void {
    this.#members.raise(this.id, state, why)
    for (const id of this.#peers.keys()) this.#urgent.add(id)
  }
  /** Sends the latest changes at once to the voters and, if `toAll`, to all peers that rely on this node for them. */
  #spread(toAll = this.#peers.size <= MAX_PUSH_PEERS): void {
    for (const id of this.#consensus.view?.voters ?? []) this.#urgent.add(id)
    if (toAll) for (const { id, lists } of this.#peers.values()) if (this.#isRelay || lists) this.#urgent.add(id)
  }
  /** True if this node relays the member records of others to all peers, as voters do. */
  get #isRelay(): boolean {
    return this.#consensus.isVoter(this.id)
  }
  /** Sends the current state of the vote to all voters at once. */
  #spreadVote(): void {
    const { isLed, view } = this.#consensus
    for (const id of isLed ? view!.voters : this.#peers.keys()) this.#urgent.add(id)
  }

  #connected(id: NodeId): void {
    const objection = this.objection(id)
    if (objection !== undefined) return this.#turnAway(id, objection)
    this.#peerOf(id).connect(this.#now)
    // A non-voting member lets a newcomer send the first heartbeat, because the reply depends on its content.
    if (this.#isRelay || !this.#consensus.isMember(this.id) || this.#consensus.isMember(id)) this.#urgent.add(id)
  }
  #turnAway(id: NodeId, { kind, why }: Objection): void {
    const mayReturn = kind === 'refused'
    this.#effects.push({ kind: 'send', to: id, message: { kind, by: this.id, why } })
    this.#effects.push({ kind: 'disconnect', id, why, mayReturn })
    if (mayReturn) this.#peers.get(id)?.close(this.#now) // so that the resulting silence is not mistaken for its end
  }
  #peerOf(id: NodeId): MemberPeer {
    let peer = this.#peers.get(id)
    if (peer !== undefined) return peer
    this.#peers.set(id, (peer = new MemberPeer(id, this.id, this.#times, this.#now)))
    peer.setDistant(this.#isDistant(id), this.#now)
    return peer
  }
  #failed({ id, address, why, reason }: Extract<MembershipEvent, { kind: 'failed' }>): void {
    if (address !== undefined) this.#seeds.failed(address, why, reason ?? why, this.#now)
    if (address !== undefined) this.#declarations.dialed(address, why, this.#now)
    if (reason === CANNOT_CHECK && address !== undefined) this.#referee?.postponeClaim(this.#now)
    if (why === 'expelled' && this.#obeys(id ?? this.id))
      return this.#expel(id ?? this.id, reason ?? 'the other node gave no reason')
    if (why === 'rejected') this.#refused(undefined, reason ?? 'the other node gave no reason')
    const peer = id === undefined ? undefined : this.#peers.get(id)
    if (peer === undefined) return
    peer.failed(this.#now)
    const cause = evidenceOfEnd(peer, why)
    if (cause !== undefined && this.#members.raise(peer.id, 'down', cause, true)) this.#spread()
  }
  #refused(by: NodeId | undefined, why: string): void {
    if (this.#members.get(this.id)!.state !== 'joining' || this.#refusals.has(why)) return
    this.#refusals.add(why)
    this.#effects.push({ kind: 'refused', by, why })
  }

  // ── messages ────────────────────────────────────────────────────────────────────────────────────────────────
  #receive(from: NodeId, message: MembershipMessage): void {
    const { kind } = message
    if (this.#referee?.isTakingOver) return
    if (kind === 'expelled') return this.#obeys(from) ? this.#expel(message.by, message.why) : undefined
    if (kind === 'refused') {
      if (message.isFinal && this.#cannotBeAdmitted(from)) return this.#expel(from, message.why)
      return this.#refused(message.by, message.why)
    }
    const isForeign = message.cluster !== '' && message.cluster !== this.#consensus.view?.cluster
    const objection =
      this.objection(from) ??
      objectionToHeartbeat(from, message, this.#consensus.view, this.#members, isForeign && this.#isStalled)
    if (objection !== undefined) {
      if (objection.kind === 'expelled') this.#members.raise(from, 'down', objection.why)
      return this.#turnAway(from, objection)
    }
    const peer = this.#peers.get(from)
    if (peer === undefined || !peer.connected || !peer.onHeartbeat(message, this.#now)) return
    if (message.lists) this.#seeds.listedBy(from)
    // The peer belongs to another cluster. Take nothing from its heartbeats until one of the two clusters has yielded.
    if (this.#consensus.view !== undefined && isForeign) return
    if (message.asks && this.#owesAnswer(peer)) this.#answers.add(from)
    for (const record of message.records ?? []) this.#takeOverVote(record, from)
    if (this.#isExpelled || message.isNameTaken || this.#refusesName(peer)) return
    peer.trust(message, this.#now)
    this.#consensus.quorum.heard(peer, this.#now)
    // Ignore views between non-members: joiners could keep the view of a dead cluster alive for ever.
    const isHearsay =
      !this.#consensus.isMember(this.id) && !message.roster?.members.some(id => id === from || id === this.id)
    if (message.roster !== null && !isHearsay) this.#adopt(message.roster)
    if (this.#consensus.isLed && this.#consensus.isVoter(from)) this.#applyVoterReport(message, peer)
    for (const member of message.facts) this.#mergeRecord(member, from)
    if (this.#isExpelled) return
    if (message.since <= peer.mergedVersion) peer.mergedVersion = message.version
    if (message.motion !== null && this.#consensus.mergeRound(message.motion, this.#now)) {
      const { by } = message.motion.ballot
      this.#urgent.add(this.#peers.get(by)?.connected === true ? by : from)
    }
  }
  /** True if this node is waiting to join, and no cluster with a quorum can admit it after node `ended` has quit. */
  #cannotBeAdmitted(ended: NodeId): boolean {
    const mayAdmit = (peer: MemberPeer): boolean =>
      peer.id !== ended && peer.connected && peer.cluster !== '' && !peer.isStalled
    return !this.#consensus.isMember(this.id) && ![...this.#peers.values()].some(mayAdmit)
  }
  /**
   * True if a living node has the peer's name. This node then ignores the peer's data, and sends it the reason once.
   */
  #refusesName(peer: MemberPeer): boolean {
    const objection = objectionTo(peer.id, this.id, this.#members)
    if (objection === undefined) return false
    if (peer.wasRefused || this.#isStalled) return true
    peer.wasRefused = true
    this.#effects.push({ kind: 'send', to: peer.id, message: { kind: 'refused', by: this.id, why: objection.why } })
    return true
  }
  /**
   * Takes over the last vote of a node's ended incarnation. `successor`, its restarted process, found the record on
   * disk.
   */
  #takeOverVote(record: VoteRecord, successor: NodeId): void {
    const { id, roster: view } = record
    if (this.#isExpelled || !this.#consensus.isMember(this.id) || id === this.id || nameOf(id) !== nameOf(successor))
      return
    if (view !== null && view.cluster !== this.#consensus.view!.cluster) return
    // A node that still answers has not ended, so its vote record must come from a clone of its disk.
    const peer = this.#peers.get(id)
    if (peer !== undefined && peer.connected && !peer.detector.suspected) return
    if (view !== null) this.#adopt(view)
    if (this.#isExpelled || !this.#consensus.isMember(id)) return
    this.#consensus.takeOverVote(record, this.#now)
    if (this.#members.raise(id, 'down', `${successor} has started with its dataDir`, true)) this.#spread()
  }
  /** Applies a voter's report of when it last heard the members that this node does not monitor itself. */
  #applyVoterReport({ number, silences, ages, quorum }: HeartbeatWire, voter: MemberPeer): void {
    const { view } = this.#consensus
    if (this.#consensus.isVoter(this.id)) {
      if (number === view!.number) applySilences(silences, view!.members, this.#peers, this.#now)
      return
    }
    this.#sponsors.answered(voter.id, quorum > 0, this.#now)
    if (quorum === 0) return
    const silent = new Map(ages)
    for (const peer of this.#peers.values())
      if (peer !== voter && this.#consensus.isMember(peer.id)) peer.correct(this.#now - (silent.get(peer.id) ?? 0))
  }
  #mergeRecord(member: MemberRecordWire, from: NodeId): void {
    if (member.id !== from && this.#members.isOutdated(member)) return
    const known = this.#members.get(member.id)
    if (member.id === this.id) {
      if (hasEnded(member.state) && !this.#left) this.#expel(from, member.why)
    } else if (known !== undefined || this.#members.living < MAX_MEMBERS) {
      const { isLed } = this.#consensus
      const isVoter = this.#consensus.isVoter(this.id)
      if (isDeclared(member)) this.#declarations.add(member.id, this.#now)
      // If only some members vote, only voters gossip a member's metadata on.
      const change = this.#members.merge(member, isLed ? !isVoter : member.id === from)
      if (change === undefined || hasEnded(member.state)) return
      this.#peerOf(member.id)
      if (member.id === from && (!isLed || isVoter)) this.#spread()
    }
  }
  #expel(by: NodeId, why: string): void {
    if (this.#isExpelled || this.#left) return
    if (this.#consensus.isMember(this.id) && this.#isStalled) this.#releaseJoiners()
    this.#isExpelled = true
    // A node without seeds founds its own cluster at every start.
    const isFounder =
      by !== this.id && !this.#referee && this.#seeds.isAlone && this.#consensus.view?.cluster === this.id
    const hint = isFounder
      ? '; this node started without join, so each start founds a cluster of its own: give it join, or a dataDir, where it remembers the other nodes'
      : ''
    this.#effects.push({ kind: 'expelled', by, why: `${why}${hint}` })
  }
  /** Tells waiting joiners to restart as this node quits: they know of its cluster, so would never found another. */
  #releaseJoiners(): void {
    const why = `node ${nameOf(this.id)} has ended without a majority, before it could admit this node`
    for (const { id, connected } of this.#peers.values()) {
      if (!connected || this.#consensus.isMember(id)) continue
      this.#effects.push({ kind: 'send', to: id, message: { kind: 'refused', by: this.id, why, isFinal: true } })
    }
  }

  // ── consequences of an event ────────────────────────────────────────────────────────────────────────────────
  #adopt(view: MembershipView): void {
    const before = this.#consensus.view
    if (before && (view.number <= before.number || view.cluster !== before.cluster)) return
    if (!view.members.includes(this.id) && this.#consensus.isMember(this.id)) {
      return this.#expel(
        view.by,
        `the other members have continued without this node, as they had not heard it for too long`,
      )
    }
    this.#begin(view)
  }
  #begin(view: MembershipView): void {
    const before = this.#consensus.view
    const members = new Set(view.members)
    const [wasRelay, wasMember] = [this.#isRelay, this.#consensus.isMember(this.id)]
    this.#consensus.begin(view, this.#now)
    if ((this.#isRelay && !wasRelay) || (members.has(this.id) && !wasMember)) this.#members.renew()
    for (const id of members) this.#members.raise(id, 'up', `admitted by ${view.by}`)
    for (const id of members) if (id !== this.id && !this.#members.ended(id)) this.#peerOf(id)
    for (const id of before?.members ?? []) {
      if (!members.has(id)) this.#members.raise(id, 'down', `not heard for too long, says ${view.by}`)
    }
    for (const peer of this.#peers.values()) {
      if (peer.setDistant(this.#isDistant(peer.id), this.#now)) this.#urgent.add(peer.id)
    }
  }

  /** Computes the effects after an event. `subject`: if set, only this peer and changed members need to be checked. */
  #settle(subject: NodeId | undefined): void {
    if (this.#consensus.view === undefined) this.#mayFound()
    const { touched } = this.#members
    if (subject !== undefined) touched.add(subject)
    for (const peer of subject === undefined ? this.#peers.values() : this.#peersOf(touched)) this.#checkPeer(peer)
    const linked = (id: NodeId): boolean => this.#peers.get(id)?.connected === true
    this.#effects.push(...this.#seeds.dial(linked, this.#consensus.isMember(this.id), this.#now))
    for (;;) {
      const view = this.#consensus.govern(this.#now, () => this.#spreadVote())
      if (view === undefined) break
      const spreads = this.#consensus.votes.round?.ballot.by === this.id
      this.#adopt(view)
      if (this.#isExpelled) return
      if (spreads) this.#spread(true)
    }
    const record = this.#consensus.nextRecord()
    if (record !== undefined) this.#effects.push({ kind: 'store', record })
    this.#effects.push(...this.#reporter.changes(this.#now))
    if (!this.#left) this.#effects.push(...this.#reporter.quorum(this.quorumUntil(this.#now), this.#now))
    this.#beat()
  }
  #mayFound(): void {
    if (this.#referee?.allowsFounding === false) return
    if (!this.#seeds.mayFound(this.#peers, id => this.#members.ended(id), this.#now)) return
    this.#adopt({ cluster: this.id, number: 1, members: [this.id], voters: [this.id], by: this.id })
    this.#spread(true)
  }
  #checkPeer(peer: MemberPeer): void {
    const { id } = peer
    if (this.#members.ended(id)) {
      if (this.#consensus.isMember(id) && !peer.connected) return
      const { state, why } = this.#members.get(id)!
      if (peer.connected && state === 'down') this.#turnAway(id, { kind: 'expelled', why })
      else if (peer.connected) this.#effects.push({ kind: 'disconnect', id, why })
      peer.close(this.#now)
      if (!this.#consensus.isMember(id)) this.#peers.delete(id)
      return
    }
    if (peer.judge(this.#now)) this.#members.touched.add(id)
    if (peer.connected && this.#consensus.isMember(id)) return
    const { state, addresses } = this.#members.get(id) ?? { state: 'joining', addresses: [] }
    if (state === 'joining' && !this.#consensus.isMember(id) && peer.silence(this.#now) > JOINER_TIMEOUT_MS)
      return this.#giveUp(peer)
    if (peer.connected || peer.dialing || this.#now < peer.retryAt || addresses.length === 0) return
    peer.dial()
    this.#effects.push({ kind: 'connect', id, addresses: this.#referee?.addressesOf(id) ?? addresses })
  }

  /**
   * Forgets a silent joiner without telling other nodes: it may return, or be a member of a view that is not known here
   * yet.
   */
  #giveUp({ id, connected }: MemberPeer): void {
    if (connected) this.#effects.push({ kind: 'disconnect', id, why: `${id} never finished joining` })
    if (this.#consensus.isMember(this.id)) this.#members.giveUp(id)
    this.#members.drop(id)
    this.#peers.delete(id)
  }
  /** True if this node and that member exchange no regular heartbeats, because they are not both voters. */
  #isDistant(id: NodeId): boolean {
    const { isLed } = this.#consensus
    return isLed && this.#consensus.isMember(id) && !(this.#consensus.isVoter(this.id) && this.#consensus.isVoter(id))
  }
  /**
   * True if this node sends the peer regular heartbeats. That includes peers that have not answered yet, or owe an
   * acknowledgement.
   */
  #sendsRegularly(peer: MemberPeer): boolean {
    const isStranger = this.#consensus.isLed && !this.#consensus.isMember(peer.id)
    return peer.at < 0 || peer.isNeeded || !(peer.isDistant || isStranger)
  }
  /**
   * True if a peer's heartbeat needs an immediate reply. Regular heartbeats make that needless, except between voters:
   * non-voters rely on the remaining time of a voter's quorum, so voters renew each other's leases at once.
   */
  #owesAnswer(peer: MemberPeer): boolean {
    return !this.#sendsRegularly(peer) || (this.#consensus.isLed && this.#consensus.isVoter(peer.id))
  }
  #beat(): void {
    const due = this.#now >= this.#beatAt
    if (due) this.#beatAt = this.#now + this.#times.every
    this.#at = Math.max(this.#now, this.#at + MIN_TIMESTAMP_STEP_MS)
    const asked = due ? this.#sponsorsToAsk() : []
    if (!due && this.#urgent.size === 0 && this.#answers.size === 0) return
    const quorum = Math.max(0, this.#lentUntil() - this.#now)
    const isStalled = quorum === 0 && this.#isStalled
    const favorite = this.#consensus.view === undefined ? this.#seeds.favorite(this.#peers, this.#now) : undefined
    const status = { quorum, isStalled, favorite }
    const recipients = due ? undefined : this.#urgent.union(this.#answers)
    for (const peer of recipients === undefined ? this.#peers.values() : this.#peersOf(recipients)) {
      const asks = (due && this.#sendsRegularly(peer)) || this.#urgent.has(peer.id) || asked.includes(peer.id)
      if (!peer.connected || !(asks || this.#answers.has(peer.id))) continue
      this.#effects.push({ kind: 'send', to: peer.id, message: this.#beatFor(peer, asks, status) })
    }
    this.#urgent.clear()
    this.#answers.clear()
  }
  *#peersOf(ids: ReadonlySet<NodeId>): Iterable<MemberPeer> {
    for (const id of ids) {
      const peer = this.#peers.get(id)
      if (peer !== undefined) yield peer
    }
  }
  #sponsorsToAsk(): NodeId[] {
    const { isLed, view } = this.#consensus
    if (!isLed || this.#consensus.isVoter(this.id)) return []
    return this.#sponsors.next(view!, id => this.#peers.get(id)?.connected === true, this.#now)
  }
  /** Until when other members may rely on this node's quorum; 0 unless it is a voter and will remain one. */
  #lentUntil(): number {
    const { view, views, quorum } = this.#consensus
    return view !== undefined && quorum.votes(views) ? this.quorumUntil(this.#now) : 0
  }
  /** The votes of this node's earlier incarnations, if they may give that peer its quorum back. */
  #recordsFor(peer: MemberPeer): VoteRecord[] {
    if (!peer.isStalled || this.#consensus.isMember(this.id)) return []
    return this.#records.filter(({ roster: view }) => view === null || view.cluster === peer.cluster)
  }
  #beatFor(peer: MemberPeer, asks: boolean, { quorum, isStalled, favorite }: Status): HeartbeatWire {
    const { view, number, votes, isLed } = this.#consensus
    const isNameTaken = !this.#consensus.isMember(peer.id) && objectionTo(peer.id, this.id, this.#members)?.isNameTaken
    const records = this.#recordsFor(peer)
    if (this.#consensus.mayGrant(peer)) peer.grant(this.#now)
    peer.onSent(this.#at)
    const areVoters = this.#consensus.isVoter(this.id) && this.#consensus.isVoter(peer.id)
    const isOther = peer.cluster === '' ? !this.#consensus.isMember(peer.id) : peer.cluster !== view?.cluster
    return {
      kind: 'beat',
      cluster: view?.cluster ?? '',
      founds: view === undefined && this.#seeds.founds(this.#now),
      lists: this.#seeds.has(peer.id),
      canBeLed: true,
      asks,
      number,
      at: this.#at,
      heard: peer.at,
      echo: peer.echo,
      quorum,
      since: peer.ackedVersion,
      seen: peer.mergedVersion,
      ...(isNameTaken ? { facts: [], version: peer.ackedVersion } : this.#gossip.changesFor(peer)),
      ages: this.#consensus.ages(peer, this.#now),
      silences: isLed && areVoters ? packSilences(view!.members, this.#peers, this.#now) : NO_SILENCES,
      // Send the view to another cluster too, so that it can compare the sizes.
      roster: view !== undefined && (isOther || (this.#gossip.relaysTo(peer) && peer.number < number)) ? view : null,
      motion: isLed && !areVoters ? null : (votes.round ?? null),
      ...(view === undefined && { supports: favorite === peer.id }),
      ...(isStalled && { isStalled }),
      ...(this.#referee?.contact.isCurrent(this.#now) && { hasStore: true }),
      ...(isNameTaken && { isNameTaken }),
      ...(records.length > 0 && { records }),
    }
  }
}
const NO_SILENCES = new Uint8Array()

function subjectOf(event: MembershipEvent): NodeId | undefined {
  return event.kind === 'received' ? event.from : 'id' in event ? event.id : undefined
}
