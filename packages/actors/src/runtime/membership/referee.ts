// The store as the referee of a cluster (`node: 'auto'`): it names the seeds, and decides who goes on without a quorum.
// README.md has the rules, and why they are safe.
//
// Invariants:
// - Each claim starts a cluster with a new id. So no view or vote of the losers means anything to the winner.
// - An answer is judged by what this node was when it sent the check-in, as the table may be that old.
import type { MembershipEffect, RefereeSettings } from './events.ts'
import { incarnationOf, nameOf, type NodeId, nodeIdOf } from './membership-view.ts'
import { type CheckIn, EMPTY_TABLE, isMemberRow, type NodeRow, type NodeTable, type Role } from './node-table.ts'
import type { MemberPeer } from './peer/peer.ts'
import { StoreContact } from './store-contact.ts'
import { type MembershipState, Tenure } from './tenure.ts'
import { REFEREE_TIMES } from './times.ts'

/** Why a member refuses a newcomer during an outage. The newcomer recognizes the refusal by it, so the text is fixed. */
export const CANNOT_CHECK = 'the node there cannot reach its store, and admits no node until it can'
const LOOPBACK = /\/\/(127\.|\[::1\])/

interface SentCheckIn {
  readonly checkIn: CheckIn
  readonly at: number
  /** The cluster of this node at that time. */
  readonly cluster: NodeId | undefined
}

export class Referee {
  readonly tenure: Tenure
  readonly contact: StoreContact
  readonly #self: NodeId
  readonly #settings: RefereeSettings
  readonly #state: MembershipState
  #table: NodeTable = EMPTY_TABLE
  #rows: ReadonlyMap<NodeId, NodeRow> = new Map()
  #sent: SentCheckIn | undefined
  /** True if the last two answers had the same counter. */
  #isCounterStill = false
  /** Since when the store has answered with the same counter, and this node has seen no sign of a working cluster. */
  #quietSince = Infinity
  /** The id of the cluster that this node's next claim would start. */
  #nextCluster: NodeId
  /** After a successful claim: when the leases that this node has granted run out. */
  #startsAt: number | undefined
  /** True while this node's cluster may stem from a join list, and be unknown to the store. */
  #isUnregistered: boolean
  #isMixed = false
  /** By row: since when membership has had no record of its node. */
  #strays = new Map<NodeId, number>()

  constructor(settings: RefereeSettings, state: MembershipState, now: number) {
    this.#self = this.#nextCluster = state.consensus.self
    this.#settings = settings
    this.#state = state
    this.#isUnregistered = settings.usesJoin
    this.tenure = new Tenure(state)
    this.contact = new StoreContact(now)
  }

  // ── queries ─────────────────────────────────────────────────────────────────────────────────────────────────
  /** True if the store alone decides the fate of this node, as all members of its cluster obey the store. */
  get decides(): boolean {
    return !this.#isUnregistered && !this.#isMixed && !this.#table.rows.some(({ role }) => role === 'mixed')
  }
  /** True from a successful claim until the new cluster starts. The node grants no leases meanwhile. */
  get isTakingOver(): boolean {
    return this.#startsAt !== undefined
  }
  /** True if the node may found a cluster by the rules of join lists. It must know the store's seeds first. */
  get allowsFounding(): boolean {
    return this.#settings.usesJoin && this.#rows.size > 0
  }
  get seeds(): string[] {
    return this.#isMember ? [] : this.#others.filter(isMemberRow).flatMap(({ addresses }) => addresses)
  }
  /** The addresses to dial in place of those in a member's record, which may need a certificate. */
  addressesOf(id: NodeId): readonly string[] | undefined {
    return this.#settings.usesJoin ? undefined : this.#rows.get(id)?.addresses
  }
  /** Returns why a handshake must be refused, if it must. A copy of the database has the key, but other rows. */
  refusal(id: NodeId, hasKey: boolean, now: number): string | undefined {
    if (this.isTakingOver) return `node ${nameOf(this.#self)} is taking the cluster over`
    if ((this.#settings.usesJoin && !hasKey) || this.#rows.has(id) || this.#state.consensus.isMember(id))
      return undefined
    this.contact.hurry()
    if (!this.contact.isCurrent(now)) return CANNOT_CHECK
    return `node ${nameOf(this.#self)} has not seen node ${nameOf(id)} in its store`
  }
  /**
   * True if this node accepts being expelled by node `by`. The losers of a takeover must not expel its winner, before or
   * after it. So in doubt a member waits for the store's answer.
   */
  obeys(by: NodeId, isStalled: boolean): boolean {
    const { consensus, members } = this.#state
    if (!this.decides || !this.#isMember) return true
    return !isStalled && by !== this.#self && consensus.isMember(by) && !members.ended(by)
  }
  /** What keeps this node from joining, as far as its seeds do not show it. */
  obstacle(now: number): string | undefined {
    if (!this.contact.isCurrent(now)) return this.contact.why
    const local = this.seeds.find(address => LOOPBACK.test(address))
    if (local !== undefined)
      return `only its own machine reaches ${local}: to span machines, give all nodes listen: 'tcp://0.0.0.0:0'`
    const shared = this.seeds.find(address => this.#settings.addresses.includes(address))
    return shared && `${shared}: a member has the same address as this node`
  }
  get #isMember(): boolean {
    return this.#state.consensus.isMember(this.#self)
  }
  get #others(): NodeRow[] {
    return this.#table.rows.filter(({ id, hasExited }) => id !== this.#self && !hasExited)
  }
  #hears(test: (peer: MemberPeer) => boolean): boolean {
    return this.#state.peers.values().some(peer => peer.connected && !peer.detector.suspected && test(peer))
  }

  // ── checking in ─────────────────────────────────────────────────────────────────────────────────────────────
  /** Yields the next check-in if it is due, and changes in the contact with the store. */
  *poll(now: number): Generator<MembershipEffect> {
    const { consensus } = this.#state
    const hasQuorum = this.#isMember && consensus.quorum.until(consensus.views, now) > now
    this.tenure.extend(now)
    if (this.#isMember) yield* this.contact.report(now)
    if (hasQuorum) this.#isMixed = this.#settings.usesJoin && consensus.view!.members.some(id => this.#lacksRow(id))
    if (!this.#needsClaim(hasQuorum)) this.postponeClaim(now)
    if (this.#sent !== undefined) return
    const claims = this.#mayClaim(now)
    if (claims || (hasQuorum && this.#rows.get(this.#self)?.role !== this.#role)) this.contact.hurry()
    if (!this.contact.takeTurn(now)) return
    this.#sent = this.#compose(this.isTakingOver || (hasQuorum && this.#mustRenew), claims, now)
    yield { kind: 'checkIn', checkIn: this.#sent.checkIn }
  }
  #compose(renews: boolean, claims: boolean, now: number): SentCheckIn {
    const role = this.#role
    const cluster = this.isTakingOver ? this.#nextCluster : this.#state.consensus.view?.cluster
    const claimed = this.#isUnregistered ? cluster! : this.#nextCluster
    const checkIn: CheckIn = {
      id: this.#self,
      ...((this.#isUnregistered || !this.#isMember) && { enter: this.#firstRow }),
      ...(renews && { renew: { cluster: cluster!, role, ended: this.#endedRows(now) } }),
      ...(claims && { claim: { cluster: claimed, role, counter: this.#table.counter } }),
    }
    return { checkIn, at: now, cluster }
  }
  /** A newcomer claims to found a cluster, a member to take over, and a cluster from a join list to register. */
  #needsClaim(hasQuorum: boolean): boolean {
    if (!this.#isMember) return !this.#hears(({ id }) => this.#hasMemberRow(id))
    return this.#isUnregistered ? hasQuorum : !hasQuorum
  }
  /** Starts the wait before a claim again, because a cluster is still at work. */
  postponeClaim(now: number): void {
    this.#quietSince = Math.max(this.#quietSince, now)
  }
  #hasMemberRow(id: NodeId): boolean {
    return this.#rows.has(id) && isMemberRow(this.#rows.get(id)!)
  }
  #lacksRow(id: NodeId): boolean {
    return !this.#rows.has(id) && !this.#state.members.ended(id)
  }
  get #role(): Role {
    return this.#settings.isCaller ? 'caller' : this.#isMixed ? 'mixed' : 'member'
  }
  get #firstRow(): NodeRow {
    const { isCaller, addresses } = this.#settings
    return { id: this.#self, role: isCaller ? 'caller' : 'joining', addresses }
  }
  /** Non-voters mostly read, so that the writes to the counter do not grow with the cluster. */
  get #mustRenew(): boolean {
    const { consensus } = this.#state
    if (consensus.isVoter(this.#self) || this.#rows.get(this.#self)?.role !== this.#role) return true
    return this.#isCounterStill && !this.#settings.isCaller
  }
  #endedRows(now: number): NodeId[] {
    const { members } = this.#state
    const ids = [...this.#rows.keys()]
    const unknown = ids.filter(id => members.get(id) === undefined)
    this.#strays = new Map(unknown.map(id => [id, this.#strays.get(id) ?? now]))
    return ids.filter(id => members.ended(id) || now - (this.#strays.get(id) ?? now) >= REFEREE_TIMES.stray)
  }
  #mayClaim(now: number): boolean {
    if (this.#settings.isCaller || this.isTakingOver || !this.contact.isCurrent(now)) return false
    const isEligible = this.#isMember ? this.#isUnregistered || this.decides : !this.#settings.usesJoin
    return isEligible && now - this.#quietSince >= this.#wait
  }
  /** How long it must be quiet before this node claims the cluster. */
  get #wait(): number {
    const { consensus, times } = this.#state
    const { voter, nonVoter, newcomer } = REFEREE_TIMES.wait
    const isNew = this.#isUnregistered || !this.#isMember
    const others = this.#others
    if (others.some(isMemberRow)) return isNew ? newcomer : consensus.isVoter(this.#self) ? voter : nonVoter
    // No other node has a store lease. But one that has just been admitted may have borrowed a quorum.
    return isNew && (others.length === 0 || this.#table.cluster === '') ? 0 : times.lease + times.margin
  }

  // ── answers ─────────────────────────────────────────────────────────────────────────────────────────────────
  failed(reason: string): void {
    this.#sent = undefined
    this.contact.failure = reason
  }
  /** Takes the answer to the check-in. Returns why this node is expelled, if it is. */
  answered(table: NodeTable, now: number): string | undefined {
    const sent = this.#sent!
    const isFirst = this.#rows.size === 0
    this.#sent = undefined
    this.#isCounterStill = isFirst || table.counter === this.#table.counter
    // After an outage, a majority gets the whole wait to reach the store again.
    if (isFirst || !this.#isCounterStill || !this.contact.isCurrent(now)) this.#quietSince = now
    this.contact.answered(now)
    this.#table = table
    this.#rows = new Map(table.rows.map(row => [row.id, row]))
    if (table.cluster === sent.cluster) this.#register(sent.cluster)
    else if (table.cluster === this.#nextCluster) this.#won(now)
    const why = this.expulsion(sent)
    if (why !== undefined) return why
    this.tenure.read(table.rows)
    if (sent.checkIn.renew?.cluster === table.cluster) this.tenure.renewed(sent.at)
    return undefined
  }
  #register(cluster: NodeId): void {
    this.#isUnregistered = false
    if (cluster === this.#nextCluster && !this.isTakingOver) this.#takeClusterId()
  }
  #won(now: number): void {
    const { lease, margin } = this.#state.times
    this.#startsAt = this.#isMember ? now + lease + margin : now
    this.contact.hurry()
  }
  /** Returns why the latest table expels this node, if it does. */
  expulsion({ cluster }: SentCheckIn): string | undefined {
    const winner = this.#table.cluster
    const isForeign = cluster !== undefined && winner !== cluster && winner !== this.#nextCluster
    // A cluster that stems from a join list yields only to one that still renews.
    if (isForeign && !(this.#isUnregistered && this.#isCounterStill))
      return 'the store belongs to another cluster: a node that could not reach this one has taken over, or a backup was restored'
    return this.#rows.has(this.#self)
      ? undefined
      : 'the store does not list this node: the others have gone on without it'
  }
  /** Returns the id of the cluster that this node must start now, after a successful claim. */
  clusterToStart(now: number): NodeId | undefined {
    if (now < (this.#startsAt ?? Infinity) || now >= this.tenure.until) return undefined
    this.#startsAt = undefined
    return this.#takeClusterId()
  }
  /** A cluster's id has the form of a node's. The first one is that of the founder. */
  #takeClusterId(): NodeId {
    const id = this.#nextCluster
    this.#nextCluster = nodeIdOf(nameOf(id), incarnationOf(id) + 1)
    return id
  }
  /** Returns why this member must give up, if only the others have reached the store for long. */
  checkLeftOut(now: number): string | undefined {
    const { consensus } = this.#state
    const othersHaveStore = this.#hears(
      peer => consensus.isMember(peer.id) && now - peer.last.hadStoreAt < REFEREE_TIMES.lease,
    )
    if (!this.contact.isLeftOut(othersHaveStore, now)) return undefined
    return `other nodes reach the store, and this one has not for ${REFEREE_TIMES.storeless / 1_000} s: ${this.contact.why}`
  }
}
