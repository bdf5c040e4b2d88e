// Who is in the cluster, as one node sees it: a pure protocol, (state, event, time) → effects, driven by whoever owns
// the links.
//
// Everybody is linked with everybody. Heartbeats carry news of members, leases, and votes. Voters beat to each other; a
// member that does not vote asks two of them (sponsors.ts). A member is down on evidence (it was connected, and its
// address refuses), which any node may see; or because the voters decided on a roster without it (council.ts), which
// takes a quorum, and its leases to run out. A connection that closed, or is silent, is this node's own suspicion.
//
// Invariants: effects come in the order in which they are to be carried out; each change is said once. After `expelled`
// this node does nothing more. No clock but the one it is given: a step that comes late excuses all silence until then.
import { Council } from './council.ts'
import type { Member, MembershipEffect, MembershipEvent, MembershipSettings } from './events.ts'
import { type Fact, hasEnded, Members } from './members.ts'
import type { Beat, MembershipMessage } from './messages.ts'
import { type Objection, objectionTo, strangeIn } from './objections.ts'
import { Peer } from './peer.ts'
import { nameOf, type NodeId, nodeIdOf, type Roster } from './roster.ts'
import { Seeds } from './seeds.ts'
import { hearSilences, packSilences } from './silences.ts'
import { Sponsors } from './sponsors.ts'
import { Stranding } from './stranding.ts'
import { MEMBERSHIP_TIMES, type MembershipTimes } from './times.ts'
import { View } from './view.ts'
import type { VoteRecord } from './vote-records.ts'
import { assertNever } from '../platform.ts'

const MOST_MEMBERS = 1_024
/** A joiner that has been silent for so long is forgotten, ms. */
const GIVEN_UP = 10_000
/** A voter that leaves waits so long at most for another one to take its vote, ms. */
const HAND_OVER = 2_000
/** What two heartbeats are apart at least, ms. */
const TICK = 1 / 1_024
/** So many peers are told each piece of news at once. More of them have it with their next answers, or a roster. */
const CROWD = 32

/** What all heartbeats of one moment say about their sender. */
interface Status {
  readonly quorum: number
  readonly isStalled: boolean
  readonly favorite: NodeId | undefined
}

export class Membership {
  readonly id: NodeId
  readonly #times: MembershipTimes
  readonly #members = new Members()
  readonly #peers = new Map<NodeId, Peer>()
  readonly #council: Council
  readonly #seeds: Seeds
  readonly #view: View
  readonly #stranding: Stranding
  /** The votes of this node's earlier incarnations. */
  readonly #records: readonly VoteRecord[]
  readonly #refusals = new Set<string>()
  #effects: MembershipEffect[] = []
  /** Who is to hear from this node at once. */
  readonly #urgent = new Set<NodeId>()
  /** Who has asked this node. */
  readonly #answers = new Set<NodeId>()
  readonly #sponsors: Sponsors
  #now: number
  #beatAt: number
  /** Of the last heartbeats: each has a later time. */
  #at = 0
  #leavesSince = Infinity
  #left = false
  #over = false

  constructor(settings: MembershipSettings, now: number) {
    const { name, incarnation, addresses, about, records = [] } = settings
    this.id = nodeIdOf(name, incarnation)
    this.#times = { ...MEMBERSHIP_TIMES, ...settings.times }
    this.#council = new Council(this.id, this.#members, this.#peers, this.#times, settings)
    this.#sponsors = new Sponsors(this.id, 3 * this.#times.every)
    this.#view = new View(this.#members, this.#peers, this.#council, this.#times)
    this.#seeds = new Seeds(this.id, settings, this.#times, now)
    this.#stranding = new Stranding(this.#council, this.#members, this.#peers, this.#times, settings.expect)
    this.#records = records
    this.#members.merge({ id: this.id, state: 'joining', why: 'it starts', addresses, about, version: 1 }, true)
    this.#now = now
    this.#beatAt = now
  }

  // ── what others can see ─────────────────────────────────────────────────────────────────────────────────────
  members(): Member[] {
    return this.#view.members()
  }
  /** Until when that node decides nothing without this one. */
  leaseUntil(id: NodeId): number {
    return this.#peers.get(id)?.lease ?? 0
  }
  /** Until when this node has a quorum, if it hears nothing more; 0: it has none. */
  quorumUntil(now: number): number {
    const ready = !this.#over && !this.#left && this.#council.isMember(this.id)
    return ready ? this.#council.quorum.until(this.#council.rosters, now) : 0
  }
  /** Whose leases it holds, where these are a quorum by themselves. */
  side(now: number): NodeId[] | undefined {
    if (this.#over || this.#left || !this.#council.isVoter(this.id)) return undefined
    return this.#council.quorum.side(this.#council.rosters, now)
  }
  /** Whether one that has said that it leaves may say that it has left: it takes no vote with it that could stay. */
  mayGo(now: number): boolean {
    return now >= this.#leavesSince + HAND_OVER || this.quorumUntil(now) <= now || !this.#council.canHandOver
  }
  get roster(): Roster | undefined {
    return this.#council.roster
  }
  /**
   * Why a node must not be talked with, for people on both sides of a handshake; undefined: it may. A member stays
   * connected to a node whose name is taken: that node may prove that the name's holder has ended, or belong to a second
   * cluster, and it must not found one. A node of an earlier release (`isEarlier`) would take that for an admission.
   */
  objection(id: NodeId, isEarlier = false): Objection | undefined {
    if (this.#over) return { kind: 'refused', why: `node ${this.id} was expelled, and is about to end` }
    const objection = objectionTo(id, this.id, this.#members)
    const mayWait = objection?.isNameTaken && this.#council.isMember(this.id) && (!isEarlier || this.#isStalled)
    return mayWait ? undefined : objection
  }
  /** Whether this node knows a roster, and has no quorum. */
  get #isStalled(): boolean {
    return this.#council.roster !== undefined && !this.#left && this.quorumUntil(this.#now) <= this.#now
  }

  /** Why this node is no member yet, for people; undefined where it is, or has been. */
  obstacles(): string | undefined {
    const waits = this.#members.get(this.id)!.state === 'joining'
    return waits ? this.#seeds.obstacles(this.#peers) : undefined
  }

  // ── events ──────────────────────────────────────────────────────────────────────────────────────────────────
  step(event: MembershipEvent, now: number): MembershipEffect[] {
    if (this.#over) return []
    this.#pass(now)
    const { number } = this.#council
    this.#take(event)
    if (!this.#over) this.#settle(number === this.#council.number ? subjectOf(event) : undefined)
    const effects = this.#effects
    this.#effects = []
    return effects
  }
  #pass(now: number): void {
    const pause = now - this.#now - this.#times.tick
    if (pause > 2 * this.#times.tick) for (const peer of this.#peers.values()) peer.excuse(pause)
    this.#now = Math.max(this.#now, now)
  }
  #take(event: MembershipEvent): void {
    switch (event.kind) {
      case 'tick':
        return this.#checkStranded()
      case 'connected':
        if (event.address !== undefined) this.#seeds.connected(event.address, event.id)
        return this.#connected(event.id)
      case 'closed':
        return this.#peers.get(event.id)?.close(this.#now)
      case 'failed':
        return this.#failed(event)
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
        return this.#seeds.update(event.join, this.#now)
      case 'stored':
        return this.#council.stored(event.record, this.#now) ? this.#spreadVote() : undefined
      case 'about':
        return this.#members.tell(this.id, event.about)
      case 'leave':
        this.#leavesSince = Math.min(this.#leavesSince, this.#now)
        return this.#announce('leaving', 'it leaves')
      case 'left':
        this.#announce('left', 'it has left')
        this.#left = true
        return
      default:
        assertNever(event)
    }
  }
  #checkStranded(): void {
    const finding = this.#stranding.check(this.#isStalled, this.#now)
    if (finding === undefined) return
    const { why, stuck = [] } = finding
    for (const to of stuck) this.#effects.push({ kind: 'send', to, message: { kind: 'expelled', by: this.id, why } })
    this.#expel(this.id, why)
  }
  #announce(state: 'leaving' | 'left', why: string): void {
    this.#members.raise(this.id, state, why)
    for (const id of this.#peers.keys()) this.#urgent.add(id)
  }
  /** Everybody is to hear the news at once: of members that do not vote, from voters. */
  #spread(toAll = this.#peers.size <= CROWD): void {
    for (const id of this.#council.roster?.voters ?? []) this.#urgent.add(id)
    if (toAll) for (const { id, lists } of this.#peers.values()) if (this.#isVocal || lists) this.#urgent.add(id)
  }
  /** Whether it passes on to all what it hears: members that vote do. */
  get #isVocal(): boolean {
    return this.#council.isVoter(this.id)
  }
  /** Who votes is to hear of a vote at once. */
  #spreadVote(): void {
    const { isLed, roster } = this.#council
    for (const id of isLed ? roster!.voters : this.#peers.keys()) this.#urgent.add(id)
  }

  #connected(id: NodeId): void {
    const objection = this.objection(id)
    if (objection !== undefined) return this.#turnAway(id, objection)
    this.#peerOf(id).connect(this.#now)
    // whoever comes speaks first, and is answered by what it says
    if (this.#isVocal || !this.#council.isMember(this.id) || this.#council.isMember(id)) this.#urgent.add(id)
  }
  #turnAway(id: NodeId, { kind, why }: Objection): void {
    const mayReturn = kind === 'refused'
    this.#effects.push({ kind: 'send', to: id, message: { kind, by: this.id, why } })
    this.#effects.push({ kind: 'disconnect', id, why, mayReturn })
    if (mayReturn) this.#peers.get(id)?.close(this.#now) // else its silence would be taken for its end
  }
  #peerOf(id: NodeId): Peer {
    let peer = this.#peers.get(id)
    if (peer !== undefined) return peer
    this.#peers.set(id, (peer = new Peer(id, this.id, this.#times, this.#now)))
    peer.keep(this.#isDistant(id), this.#now)
    return peer
  }
  #failed({ id, address, why, reason }: Extract<MembershipEvent, { kind: 'failed' }>): void {
    if (address !== undefined) this.#seeds.failed(address, why, reason ?? why, this.#now)
    if (why === 'expelled') return this.#expel(id ?? this.id, reason ?? 'the other node gave no reason')
    if (why === 'rejected') this.#refused(undefined, reason ?? 'the other node gave no reason')
    const peer = id === undefined ? undefined : this.#peers.get(id)
    if (peer === undefined) return
    peer.failed(this.#now)
    const gone = why === 'replaced' || (why === 'refused' && peer.met)
    const said = `its connection closed, and ${why === 'refused' ? 'nobody' : 'another'} answers there`
    if (gone && !peer.connected && this.#members.raise(peer.id, 'down', said, true)) this.#spread()
  }
  #refused(by: NodeId | undefined, why: string): void {
    if (this.#members.get(this.id)!.state !== 'joining' || this.#refusals.has(why)) return
    this.#refusals.add(why)
    this.#effects.push({ kind: 'refused', by, why })
  }

  // ── messages ────────────────────────────────────────────────────────────────────────────────────────────────
  #receive(from: NodeId, message: MembershipMessage): void {
    const { kind } = message
    if (kind === 'expelled') return this.#expel(message.by, message.why)
    if (kind === 'refused') {
      if (message.isFinal && this.#waitsInVain(from)) return this.#expel(from, message.why)
      return this.#refused(message.by, message.why)
    }
    const isForeign = message.cluster !== '' && message.cluster !== this.#council.roster?.cluster
    const objection =
      this.objection(from) ??
      strangeIn(from, message, this.#council.roster, this.#members, isForeign && this.#isStalled)
    if (objection !== undefined) {
      if (objection.kind === 'expelled') this.#members.raise(from, 'down', objection.why)
      return this.#turnAway(from, objection)
    }
    const peer = this.#peers.get(from)
    if (peer === undefined || !peer.connected || !peer.hear(message, this.#now)) return
    if (message.lists) this.#seeds.listedBy(from)
    // this one is to give way: it will be told so, and learns nothing that would make it larger
    if (this.#council.roster !== undefined && isForeign) return
    if (message.asks && this.#owesAnswer(peer)) this.#answers.add(from)
    for (const record of message.records ?? []) this.#inherit(record, from)
    if (this.#over || message.isNameTaken || this.#refusesName(peer)) return
    peer.trust(message, this.#now)
    this.#council.quorum.heard(peer, this.#now)
    // an earlier release passes on a roster as if all voted: which is so where it is a member itself
    const isWhole = message.canBeLed || message.roster?.members.includes(from) === true
    // nodes that wait to join would hand each other the roster of a cluster that has ended, for ever
    const isHearsay =
      !this.#council.isMember(this.id) && !message.roster?.members.some(id => id === from || id === this.id)
    if (message.roster !== null && isWhole && !isHearsay) this.#adopt(message.roster)
    if (this.#council.isLed && this.#council.isVoter(from)) this.#hearVoter(message, peer)
    for (const fact of message.facts) this.#learn(fact, from)
    if (this.#over) return
    if (message.since <= peer.seen) peer.seen = message.version
    if (message.motion !== null && this.#council.hear(message.motion, this.#now)) {
      const { by } = message.motion.ballot
      this.#urgent.add(this.#peers.get(by)?.connected === true ? by : from)
    }
  }
  /** Whether this node waits to join, and no cluster with a quorum can admit it, now that `ended` has given up. */
  #waitsInVain(ended: NodeId): boolean {
    const mayAdmit = (peer: Peer): boolean =>
      peer.id !== ended && peer.connected && peer.cluster !== '' && !peer.isStalled
    return !this.#council.isMember(this.id) && ![...this.#peers.values()].some(mayAdmit)
  }
  /** Whether a living node has that peer's name. Then this node learns nothing from the peer, and tells it why once. */
  #refusesName(peer: Peer): boolean {
    const objection = objectionTo(peer.id, this.id, this.#members)
    if (objection === undefined) return false
    if (peer.wasRefused || this.#isStalled) return true
    peer.wasRefused = true
    this.#effects.push({ kind: 'send', to: peer.id, message: { kind: 'refused', by: this.id, why: objection.why } })
    return true
  }
  /** `successor` has the folder of an incarnation that has ended, with this record of its last vote. */
  #inherit(record: VoteRecord, successor: NodeId): void {
    const { id, roster } = record
    if (this.#over || !this.#council.isMember(this.id) || id === this.id || nameOf(id) !== nameOf(successor)) return
    if (roster !== null && roster.cluster !== this.#council.roster!.cluster) return
    // a node that still answers has not ended: the folder is a clone of its disk
    const peer = this.#peers.get(id)
    if (peer !== undefined && peer.connected && !peer.detector.suspected) return
    if (roster !== null) this.#adopt(roster)
    if (this.#over || !this.#council.isMember(id)) return
    this.#council.inherit(record, this.#now)
    if (this.#members.raise(id, 'down', `${successor} has started with its dataDir`, true)) this.#spread()
  }
  /** What it knows of members that this node does not hear itself. */
  #hearVoter({ number, silences, ages, quorum }: Beat, voter: Peer): void {
    const { roster } = this.#council
    if (this.#council.isVoter(this.id)) {
      if (number === roster!.number) hearSilences(silences, roster!.members, this.#peers, this.#now)
      return
    }
    this.#sponsors.answered(voter.id, quorum > 0, this.#now)
    if (quorum === 0) return
    const silent = new Map(ages)
    for (const peer of this.#peers.values())
      if (peer !== voter && this.#council.isMember(peer.id)) peer.correct(this.#now - (silent.get(peer.id) ?? 0))
  }
  #learn(fact: Fact, from: NodeId): void {
    const known = this.#members.get(fact.id)
    if (fact.id === this.id) {
      if (hasEnded(fact.state) && !this.#left) this.#expel(from, fact.why)
    } else if (known !== undefined || this.#members.living < MOST_MEMBERS) {
      const { isLed } = this.#council
      const isVoter = this.#council.isVoter(this.id)
      // a voter tells others what a member tells of itself, and nobody else does
      const change = this.#members.merge(fact, isLed ? !isVoter : fact.id === from)
      if (change === undefined || hasEnded(fact.state)) return
      this.#peerOf(fact.id)
      if (fact.id === from && (!isLed || isVoter)) this.#spread()
    }
  }
  #expel(by: NodeId, why: string): void {
    if (this.#over || this.#left) return
    if (this.#council.isMember(this.id) && this.#isStalled) this.#releaseJoiners()
    this.#over = true
    // it does so each time that it starts
    const isFounder = by !== this.id && this.#seeds.isAlone && this.#council.roster?.cluster === this.id
    const hint = isFounder
      ? '; this node started without join, and so started a cluster of its own: give it join, or a dataDir, where it remembers the other nodes'
      : ''
    this.#effects.push({ kind: 'expelled', by, why: `${why}${hint}` })
  }
  /** Nodes that wait for this one know of its cluster, and so would never found another. They start again. */
  #releaseJoiners(): void {
    const why = `node ${nameOf(this.id)} has ended without a majority, before it could admit this node`
    for (const { id, connected } of this.#peers.values()) {
      if (!connected || this.#council.isMember(id)) continue
      this.#effects.push({ kind: 'send', to: id, message: { kind: 'refused', by: this.id, why, isFinal: true } })
    }
  }

  // ── what follows ────────────────────────────────────────────────────────────────────────────────────────────
  #adopt(roster: Roster): void {
    const before = this.#council.roster
    if (before && (roster.number <= before.number || roster.cluster !== before.cluster)) return
    const members = new Set(roster.members)
    if (!members.has(this.id) && this.#council.isMember(this.id)) {
      return this.#expel(
        roster.by,
        `the other members have continued without this node, as they had not heard it for too long`,
      )
    }
    const [wasVocal, wasMember] = [this.#isVocal, this.#council.isMember(this.id)]
    this.#council.begin(roster, this.#now)
    if ((this.#isVocal && !wasVocal) || (members.has(this.id) && !wasMember)) this.#members.renew()
    for (const id of members) this.#members.raise(id, 'up', `admitted by ${roster.by}`)
    for (const id of members) if (id !== this.id && !this.#members.ended(id)) this.#peerOf(id)
    for (const id of before?.members ?? []) {
      if (!members.has(id)) this.#members.raise(id, 'down', `not heard for too long, says ${roster.by}`)
    }
    for (const peer of this.#peers.values()) {
      if (peer.keep(this.#isDistant(peer.id), this.#now)) this.#urgent.add(peer.id)
    }
  }

  /** `subject`: the one node that an event was about. All others are as before, unless there was news of them. */
  #settle(subject: NodeId | undefined): void {
    if (this.#council.roster === undefined) this.#mayFound()
    const { touched } = this.#members
    if (subject !== undefined) touched.add(subject)
    for (const peer of subject === undefined ? this.#peers.values() : this.#those(touched)) this.#attend(peer)
    const linked = (id: NodeId): boolean => this.#peers.get(id)?.connected === true
    this.#effects.push(...this.#seeds.dial(linked, this.#council.isMember(this.id), this.#now))
    for (;;) {
      const roster = this.#council.govern(this.#now, () => this.#spreadVote())
      if (roster === undefined) break
      const spreads = this.#council.votes.motion?.ballot.by === this.id
      this.#adopt(roster)
      if (this.#over) return
      if (spreads) this.#spread(true)
    }
    const record = this.#council.nextRecord()
    if (record !== undefined) this.#effects.push({ kind: 'store', record })
    this.#effects.push(...this.#view.changes(this.#now))
    if (!this.#left) this.#effects.push(...this.#view.quorum(this.quorumUntil(this.#now), this.#now))
    this.#beat()
  }
  #mayFound(): void {
    if (!this.#seeds.mayFound(this.#peers, id => this.#members.ended(id), this.#now)) return
    this.#adopt({ cluster: this.id, number: 1, members: [this.id], voters: [this.id], by: this.id })
    this.#spread(true)
  }
  #attend(peer: Peer): void {
    const { id } = peer
    if (this.#members.ended(id)) {
      if (this.#council.isMember(id) && !peer.connected) return
      const { state, why } = this.#members.get(id)!
      if (peer.connected && state === 'down') this.#turnAway(id, { kind: 'expelled', why })
      else if (peer.connected) this.#effects.push({ kind: 'disconnect', id, why })
      peer.close(this.#now)
      if (!this.#council.isMember(id)) this.#peers.delete(id)
      return
    }
    if (peer.judge(this.#now)) this.#members.touched.add(id)
    if (peer.connected && this.#council.isMember(id)) return
    const { state, addresses } = this.#members.get(id) ?? { state: 'joining', addresses: [] }
    if (state === 'joining' && !this.#council.isMember(id) && peer.silence(this.#now) > GIVEN_UP)
      return this.#giveUp(peer)
    if (peer.connected || peer.dialing || this.#now < peer.retryAt || addresses.length === 0) return
    peer.dial()
    this.#effects.push({ kind: 'connect', id, addresses })
  }

  /**
   * It may come back, or be a member already, of a roster that this node does not know: nothing is said of it to
   * others.
   */
  #giveUp({ id, connected }: Peer): void {
    if (connected) this.#effects.push({ kind: 'disconnect', id, why: `${id} never finished joining` })
    this.#members.drop(id)
    this.#peers.delete(id)
  }
  /** Where a few vote, only these beat to each other all the time. */
  #isDistant(id: NodeId): boolean {
    const { isLed } = this.#council
    return isLed && this.#council.isMember(id) && !(this.#council.isVoter(this.id) && this.#council.isVoter(id))
  }
  /** Whether this node beats to it all the time: also where it would not answer, or is needed. */
  #isClose(peer: Peer): boolean {
    const isStranger = this.#council.isLed && !this.#council.isMember(peer.id) && peer.canBeLed
    return peer.at < 0 || peer.isNeeded || !(peer.isDistant || isStranger)
  }
  /**
   * Who beats to the other all the time need not answer. But members rely on a voter's quorum for what is left of it: so
   * voters renew each other's leases at once.
   */
  #owesAnswer(peer: Peer): boolean {
    return !this.#isClose(peer) || (this.#council.isLed && this.#council.isVoter(peer.id))
  }
  #beat(): void {
    const due = this.#now >= this.#beatAt
    if (due) this.#beatAt = this.#now + this.#times.every
    this.#at = Math.max(this.#now, this.#at + TICK)
    const asked = due ? this.#sponsorsToAsk() : []
    if (!due && this.#urgent.size === 0 && this.#answers.size === 0) return
    const quorum = Math.max(0, this.#lentUntil() - this.#now)
    const isStalled = quorum === 0 && this.#isStalled
    const favorite = this.#council.roster === undefined ? this.#seeds.favorite(this.#peers, this.#now) : undefined
    const status = { quorum, isStalled, favorite }
    const some = due ? undefined : this.#urgent.union(this.#answers)
    for (const peer of some === undefined ? this.#peers.values() : this.#those(some)) {
      const asks = (due && this.#isClose(peer)) || this.#urgent.has(peer.id) || asked.includes(peer.id)
      if (!peer.connected || !(asks || this.#answers.has(peer.id))) continue
      this.#effects.push({ kind: 'send', to: peer.id, message: this.#beatFor(peer, asks, status) })
    }
    this.#urgent.clear()
    this.#answers.clear()
  }
  *#those(ids: ReadonlySet<NodeId>): Iterable<Peer> {
    for (const id of ids) {
      const peer = this.#peers.get(id)
      if (peer !== undefined) yield peer
    }
  }
  #sponsorsToAsk(): NodeId[] {
    const { isLed, roster } = this.#council
    if (!isLed || this.#council.isVoter(this.id)) return []
    return this.#sponsors.next(roster!, id => this.#peers.get(id)?.connected === true, this.#now)
  }
  /** Until when others may rely on this node's quorum: only on that of one that votes, and goes on to. */
  #lentUntil(): number {
    const { roster, rosters, quorum } = this.#council
    return roster !== undefined && quorum.votes(rosters) ? this.quorumUntil(this.#now) : 0
  }
  /**
   * Whether that one hears from this node what this has heard of others, and not of itself alone: otherwise each would
   * tell each other of all. Members have it from voters; one that comes, from those at whose addresses it was told to
   * join.
   */
  #tells(peer: Peer): boolean {
    return peer.at >= 0 && (peer.lists || !peer.canBeLed || this.#isVocal)
  }
  #newsFor(peer: Peer): { facts: Fact[]; version: number } {
    if (this.#tells(peer)) {
      const { facts, version } = this.#members.since(peer.told)
      if (!this.#council.isMember(this.id)) return { facts: facts.flatMap(fact => this.#vouchedFor(fact)), version }
      return { facts: [...facts, ...this.#relayedTo(peer, facts)], version }
    }
    const areMembers = this.#council.isMember(this.id) && this.#council.isMember(peer.id)
    return this.#members.own(this.id, peer.told, areMembers && peer.at >= 0)
  }
  /**
   * Where all vote, each member tells the others of itself. So a peer that does not hear one of them gets that one's news
   * from here. `sent`: the facts that it gets anyway.
   */
  #relayedTo(peer: Peer, sent: readonly Fact[]): Fact[] {
    if (this.#council.isLed || peer.ages.size === 0) return []
    const heard = [...peer.ages.keys()].filter(id => this.#peers.get(id)?.connected === true)
    return heard.flatMap(id => (sent.some(fact => fact.id === id) ? [] : (this.#members.get(id) ?? [])))
  }
  /**
   * What a node that is no member passes on: ends, and where the nodes are that it is connected with. Anything more could
   * outlive its cluster, and keep a name taken in the next one.
   */
  #vouchedFor(fact: Fact): Fact[] {
    if (fact.id === this.id || hasEnded(fact.state)) return [fact]
    return this.#peers.get(fact.id)?.connected === true ? [{ ...fact, state: 'joining' }] : []
  }
  /** The votes of this node's earlier incarnations, if they may give that peer its quorum back. */
  #recordsFor(peer: Peer): VoteRecord[] {
    if (!peer.isStalled || this.#council.isMember(this.id)) return []
    return this.#records.filter(({ roster }) => roster === null || roster.cluster === peer.cluster)
  }
  #beatFor(peer: Peer, asks: boolean, { quorum, isStalled, favorite }: Status): Beat {
    const { roster, number, votes, isLed } = this.#council
    const isNameTaken = !this.#council.isMember(peer.id) && objectionTo(peer.id, this.id, this.#members)?.isNameTaken
    const records = this.#recordsFor(peer)
    if (this.#council.mayGrant(peer)) peer.grant(this.#now)
    peer.tell(this.#at)
    const areVoters = this.#council.isVoter(this.id) && this.#council.isVoter(peer.id)
    const isOther = peer.cluster === '' ? !this.#council.isMember(peer.id) : peer.cluster !== roster?.cluster
    return {
      kind: 'beat',
      cluster: roster?.cluster ?? '',
      founds: roster === undefined && this.#seeds.founds(this.#now),
      lists: this.#seeds.has(peer.id),
      canBeLed: true,
      asks,
      number,
      at: this.#at,
      heard: peer.at,
      echo: peer.echo,
      quorum,
      since: peer.told,
      seen: peer.seen,
      ...(isNameTaken ? { facts: [], version: peer.told } : this.#newsFor(peer)),
      ages: this.#council.ages(peer, this.#now),
      silences: isLed && areVoters ? packSilences(roster!.members, this.#peers, this.#now) : NO_SILENCES,
      // another cluster is to see how large this one is
      roster: roster !== undefined && (isOther || (this.#tells(peer) && peer.number < number)) ? roster : null,
      motion: isLed && !areVoters ? null : (votes.motion ?? null),
      ...(roster === undefined && { supports: favorite === peer.id }),
      ...(isStalled && { isStalled }),
      ...(isNameTaken && { isNameTaken }),
      ...(records.length > 0 && { records }),
    }
  }
}
const NO_SILENCES = new Uint8Array()

function subjectOf(event: MembershipEvent): NodeId | undefined {
  return event.kind === 'received' ? event.from : 'id' in event ? event.id : undefined
}
