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
import { isHearsay, judgeHeartbeat } from './heartbeat-verdict.ts'
import { Heartbeats } from './heartbeats.ts'
import { type MemberRecordWire, hasEnded, Members } from './members.ts'
import type { HeartbeatWire, MembershipMessage } from './messages.ts'
import { type Objection, objectionTo } from './objections.ts'
import { MemberPeer, peersOf } from './peer/peer.ts'
import { nameOf, type NodeId, nodeIdOf, type MembershipView } from './membership-view.ts'
import type { NodeTable } from './node-table.ts'
import { CANNOT_CHECK, Referee } from './referee.ts'
import { Seeds } from './seeds.ts'
import { applySilences } from './silences.ts'
import { Stranding } from './stranding.ts'
import { MEMBERSHIP_TIMES, type MembershipTimes } from './times.ts'
import { MemberReporter } from './member-reporter.ts'
import type { VoteRecord } from './vote-records.ts'
import { assertNever } from '../../core/platform.ts'

const MAX_MEMBERS = 1_024
/** A joiner that has been silent for this long is forgotten. */
export const JOINER_TIMEOUT_MS = 10_000
/** The longest time that a leaving voter waits for another member to take over its vote. */
const VOTE_HANDOVER_TIMEOUT_MS = 2_000

export class Membership {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly #members = new Members()
  readonly #peers = new Map<NodeId, MemberPeer>()
  readonly #consensus: MembershipConsensus
  readonly #seeds: Seeds
  readonly #reporter: MemberReporter
  readonly #stranding: Stranding
  readonly #declarations: Declarations
  readonly #referee: Referee | undefined
  /** The seeds from `join`, as opposed to those from the store. */
  #join: readonly string[]
  readonly #refusals = new Set<string>()
  #effects: MembershipEffect[] = []
  readonly #heartbeats: Heartbeats
  #now: number
  #leavesSince = Infinity
  #left = false
  #isExpelled = false

  constructor(settings: MembershipSettings, now: number) {
    const { name, incarnation, addresses, about, records = [] } = settings
    this.id = nodeIdOf(name, incarnation)
    this.#times = { ...MEMBERSHIP_TIMES, ...settings.times }
    this.#consensus = new MembershipConsensus(this.id, this.#members, this.#peers, this.#times, settings)
    this.#reporter = new MemberReporter(this.#members, this.#peers, this.#consensus, this.#times)
    this.#seeds = new Seeds(this.id, settings, this.#times, now)
    this.#stranding = new Stranding(this.#consensus, this.#members, this.#peers, this.#times, settings.expect)
    this.#declarations = new Declarations(this.#consensus, this.#members, this.#peers, this.#times)
    const state = { consensus: this.#consensus, members: this.#members, peers: this.#peers, times: this.#times }
    this.#referee = settings.referee && new Referee(settings.referee, state, now)
    this.#join = settings.join
    const node = {
      seeds: this.#seeds,
      referee: this.#referee,
      records,
      quorumUntil: (at: number) => this.quorumUntil(at),
      isStalled: () => this.#isStalled,
    }
    this.#heartbeats = new Heartbeats(state, node, now)
    this.#members.merge({ id: this.id, state: 'joining', why: 'it starts', addresses, about, version: 1 }, true)
    this.#now = now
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
        return this.#members.raise(event.id, 'down', DECLARED_DOWN, true) && this.#heartbeats.spread()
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
        return this.#consensus.stored(event.record, this.#now) ? this.#heartbeats.spreadVote() : undefined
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
      if (this.#consensus.view !== undefined || peer.last.cluster !== '') this.#members.raise(peer.id, 'down', why)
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
    for (const id of this.#peers.keys()) this.#heartbeats.sendTo(id)
  }

  #connected(id: NodeId): void {
    const objection = this.objection(id)
    if (objection !== undefined) return this.#turnAway(id, objection)
    this.#peerOf(id).connect(this.#now)
    // A non-voting member lets a newcomer send the first heartbeat, because the reply depends on its content.
    if (this.#heartbeats.isRelay || !this.#consensus.isMember(this.id) || this.#consensus.isMember(id))
      this.#heartbeats.sendTo(id)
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
    if (why === 'rejected' || why === 'incompatible')
      this.#refused(undefined, reason ?? 'the other node gave no reason')
    const peer = id === undefined ? undefined : this.#peers.get(id)
    if (peer === undefined) return
    peer.link.failed(this.#now)
    const cause = peer.link.evidenceOfEnd(why)
    if (cause !== undefined && this.#members.raise(peer.id, 'down', cause, true)) this.#heartbeats.spread()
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
    this.#receiveHeartbeat(from, message)
  }
  #receiveHeartbeat(from: NodeId, message: HeartbeatWire): void {
    const peer = this.#peers.get(from)
    const receiver = { view: this.#consensus.view, members: this.#members, peer, isStalled: () => this.#isStalled }
    const verdict = this.objection(from) ?? judgeHeartbeat(from, message, receiver)
    if (typeof verdict === 'object') {
      if (verdict.kind === 'expelled') this.#members.raise(from, 'down', verdict.why)
      return this.#turnAway(from, verdict)
    }
    if (verdict === 'stale') return
    const [before, wasEligible] = [peer!.last, this.#seeds.isEligible]
    peer!.onHeartbeat(message, this.#now)
    if (message.lists) this.#seeds.listedBy(from)
    // A new candidate asks for support at once, and gets it at once. A partition in between could leave two founders.
    if (this.#consensus.view === undefined) {
      if (this.#seeds.isEligible !== wasEligible) for (const id of this.#peers.keys()) this.#heartbeats.sendTo(id)
      if (message.founds && before.at >= 0 && !before.founds) this.#heartbeats.sendTo(from)
    }
    if (verdict === 'foreign') return
    if (message.asks) this.#heartbeats.answer(peer!)
    for (const record of message.records ?? []) this.#takeOverVote(record, from)
    // The name is checked only now, as a vote record proves that its former holder has ended.
    if (!this.#isExpelled && !message.isNameTaken && !this.#refusesName(peer!)) this.#mergeHeartbeat(peer!, message)
  }
  /** Takes the lease, the view, the member records and the vote from a heartbeat that counts. */
  #mergeHeartbeat(peer: MemberPeer, message: HeartbeatWire): void {
    const { id: from } = peer
    const { roster: view } = message
    peer.leases.trust(message, this.#now)
    this.#consensus.quorum.heard(peer, this.#now)
    if (view !== null && (this.#consensus.isMember(this.id) || !isHearsay(view, from, this.id))) this.#adopt(view)
    if (this.#consensus.isLed && this.#consensus.isVoter(from)) this.#applyVoterReport(message, peer)
    for (const member of message.facts) this.#mergeRecord(member, from)
    if (this.#isExpelled) return
    if (message.since <= peer.mergedVersion) peer.mergedVersion = message.version
    if (message.motion !== null && this.#consensus.mergeRound(message.motion, this.#now)) {
      const { by } = message.motion.ballot
      this.#heartbeats.sendTo(this.#peers.get(by)?.connected === true ? by : from)
    }
  }
  /** True if this node is waiting to join, and no cluster with a quorum can admit it after node `ended` has quit. */
  #cannotBeAdmitted(ended: NodeId): boolean {
    const mayAdmit = (peer: MemberPeer): boolean =>
      peer.id !== ended && peer.connected && peer.last.cluster !== '' && !peer.last.isStalled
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
    if (this.#members.raise(id, 'down', `${successor} has started with its dataDir`, true)) this.#heartbeats.spread()
  }
  /** Applies a voter's report of when it last heard the members that this node does not monitor itself. */
  #applyVoterReport({ number, silences, ages, quorum }: HeartbeatWire, voter: MemberPeer): void {
    const { view } = this.#consensus
    if (this.#consensus.isVoter(this.id)) {
      if (number === view!.number) applySilences(silences, view!.members, this.#peers, this.#now)
      return
    }
    this.#heartbeats.sponsors.answered(voter.id, quorum > 0, this.#now)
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
      if (member.id === from && (!isLed || isVoter)) this.#heartbeats.spread()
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
    const [wasRelay, wasMember] = [this.#heartbeats.isRelay, this.#consensus.isMember(this.id)]
    this.#consensus.begin(view, this.#now)
    if ((this.#heartbeats.isRelay && !wasRelay) || (members.has(this.id) && !wasMember)) this.#members.renew()
    for (const id of members) this.#members.raise(id, 'up', `admitted by ${view.by}`)
    for (const id of members) if (id !== this.id && !this.#members.ended(id)) this.#peerOf(id)
    for (const id of before?.members ?? []) {
      if (!members.has(id)) this.#members.raise(id, 'down', `not heard for too long, says ${view.by}`)
    }
    for (const peer of this.#peers.values()) {
      if (peer.setDistant(this.#isDistant(peer.id), this.#now)) this.#heartbeats.sendTo(peer.id)
    }
  }

  /** Computes the effects after an event. `subject`: if set, only this peer and changed members need to be checked. */
  #settle(subject: NodeId | undefined): void {
    if (this.#consensus.view === undefined) this.#mayFound()
    const { touched } = this.#members
    if (subject !== undefined) touched.add(subject)
    for (const peer of subject === undefined ? this.#peers.values() : peersOf(this.#peers, touched))
      this.#checkPeer(peer)
    const linked = (id: NodeId): boolean => this.#peers.get(id)?.connected === true
    this.#effects.push(...this.#seeds.dial(linked, this.#consensus.isMember(this.id), this.#now))
    for (;;) {
      const view = this.#consensus.govern(this.#now, () => this.#heartbeats.spreadVote())
      if (view === undefined) break
      const spreads = this.#consensus.votes.round?.ballot.by === this.id
      this.#adopt(view)
      if (this.#isExpelled) return
      if (spreads) this.#heartbeats.spread(true)
    }
    const record = this.#consensus.nextRecord()
    if (record !== undefined) this.#effects.push({ kind: 'store', record })
    this.#effects.push(...this.#reporter.changes(this.#now))
    if (!this.#left) this.#effects.push(...this.#reporter.quorum(this.quorumUntil(this.#now), this.#now))
    this.#heartbeats.flush(this.#effects, this.#now)
  }
  #mayFound(): void {
    if (this.#referee?.allowsFounding === false) return
    if (!this.#seeds.mayFound(this.#peers, id => this.#members.ended(id), this.#consensus.mayVote, this.#now)) return
    this.#adopt({ cluster: this.id, number: 1, members: [this.id], voters: [this.id], by: this.id })
    this.#heartbeats.spread(true)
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
    if (addresses.length === 0 || !peer.link.tryDial(this.#now)) return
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
}

function subjectOf(event: MembershipEvent): NodeId | undefined {
  return event.kind === 'received' ? event.from : 'id' in event ? event.id : undefined
}
