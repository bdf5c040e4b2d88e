// One node's part in the membership consensus: its current view, its votes, its quorum, and its role as coordinator.
//
// The coordinator is the most senior reachable voter. It proposes a new view when a member has ended or has been silent
// for too long, or a node wants to join. Two coordinators that cannot reach each other only cost time. Views are
// decided one at a time. If the coordinator cannot reach a newcomer, the next voter that can proposes it.
//
// Invariant: a member is removed only if it has ended, or if no voter that this node reaches, directly or indirectly,
// has had contact with it while this node was in contact with a quorum.
import type { MembershipSettings } from './events.ts'
import { type Members, hasEnded } from './members.ts'
import type { MemberPeer } from './peer/peer.ts'
import { Quorum } from './quorum.ts'
import { chooseVoters, isLed, nameOf, type NodeId, type MembershipView, nextView } from './membership-view.ts'
import type { MembershipTimes } from './times.ts'
import { type VoteRecord, VoteRecorder } from './vote-records.ts'
import { type PaxosRoundWire, Votes } from './votes.ts'

/** The default limit on voting members. In a smaller cluster, all members vote. */
const MAX_VOTERS = 5
/**
 * The upper limit of the time that members get to reconnect after this node regains a quorum, before their silence
 * counts. Below it, they get as long as the outage lasted.
 */
const MAX_RECONNECT_GRACE_MS = 5_000

export class MembershipConsensus {
  readonly self: NodeId
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, MemberPeer>
  readonly #times: MembershipTimes
  readonly votes: Votes
  readonly quorum: Quorum
  /** Tracks which votes are on disk. Undefined if this node has no `dataDir`. */
  readonly #recorder: VoteRecorder | undefined
  view: MembershipView | undefined = undefined
  /** The members of the current view, each with its seniority; and its voters. */
  #seniorities: ReadonlyMap<NodeId, number> = new Map()
  #voters: ReadonlySet<NodeId> = new Set()
  readonly #maxVoters: number
  readonly #domainsOf: NonNullable<MembershipSettings['placesOf']>
  /** False for a living member that must not become a voter. */
  readonly mayVote: (id: NodeId) => boolean
  /** When this node last computed the next view. */
  #computedAt = 0
  /**
   * When this node lost contact with a quorum, if it has; and the time before which no member is removed for silence,
   * so that members can reconnect after such an outage.
   */
  #isolatedSince: number | undefined
  #silenceCountsFrom = 0
  /** Since when a reachable node has been waiting to be admitted; and when this node last checked for such nodes. */
  #unadmittedSince: number | undefined
  #newcomersCheckedAt = 0

  constructor(
    self: NodeId,
    members: Members,
    peers: ReadonlyMap<NodeId, MemberPeer>,
    times: MembershipTimes,
    settings: Pick<MembershipSettings, 'voters' | 'placesOf' | 'mayVote' | 'records'>,
  ) {
    const { voters = MAX_VOTERS, placesOf = () => [], mayVote = () => true, records } = settings
    this.mayVote = id => mayVote(members.get(id) ?? { about: new Uint8Array() })
    this.#maxVoters = voters
    this.#domainsOf = placesOf
    this.self = self
    this.#members = members
    this.#peers = peers
    this.#times = times
    this.#recorder = records && new VoteRecorder(self)
    this.votes = new Votes(self, proposal => this.#recorder?.isStored(proposal) ?? true)
    this.quorum = new Quorum(self, peers, times, voters)
  }

  begin(view: MembershipView, now: number): void {
    this.quorum.begin(view, this.view, now)
    this.view = view
    this.#seniorities = new Map(view.members.map((id, index) => [id, index]))
    this.#voters = new Set(view.voters)
    this.votes.begin(view.number)
    this.#unadmittedSince = undefined
  }
  get number(): number {
    return this.view?.number ?? 0
  }
  isMember(id: NodeId): boolean {
    return this.#seniorities.has(id)
  }
  /** The number of members that are older than `id`; undefined if it is not a member. */
  seniority(id: NodeId): number | undefined {
    return this.#seniorities.get(id)
  }
  isVoter(id: NodeId): boolean {
    return this.#voters.has(id)
  }
  /** True if this node is a member of a view in which only some members vote. */
  get isLed(): boolean {
    return this.view !== undefined && isLed(this.view) && this.isMember(this.self)
  }
  /** The current view, followed by the proposed next view if this node has accepted one. */
  get views(): MembershipView[] {
    const next = this.votes.accepted?.roster
    return next ? [this.view!, next] : [this.view!]
  }

  /** The ms since this node or any voter last had contact with a member, as far as this node knows. */
  age(id: NodeId, now: number): number {
    if (id === this.self) return 0
    const peer = this.#peers.get(id)
    let least = peer ? peer.silence(now) : Infinity
    if (peer?.isDistant === true || !this.isVoter(id)) return least
    for (const peer of this.#peers.values()) {
      if (peer.id !== id && this.isVoter(peer.id) && !this.#members.ended(peer.id)) {
        least = Math.min(least, peer.age(id, now))
      }
    }
    return least
  }
  /**
   * Lists the members that this node has not heard lately, with their silence in ms, for a heartbeat to `peer`.
   * Includes all that the peer has reported as silent. Between voters, this covers only voters; silences.ts covers the
   * others.
   */
  ages(peer: MemberPeer, now: number): [NodeId, number][] {
    const ages: [NodeId, number][] = []
    if (this.view === undefined || (isLed(this.view) && !this.isVoter(this.self))) return ages
    const { members, voters } = this.view
    for (const id of this.isVoter(peer.id) ? voters : members) {
      if (id === this.self || id === peer.id) continue
      const silence = this.#peers.get(id)?.silence(now) ?? Infinity
      // A receiver treats an unlisted member as just heard. So keep listing one that the peer has reported as silent.
      if (silence < 1.5 * this.#times.every && !peer.last.ages.has(id)) continue
      ages.push([id, Math.min(this.age(id, now), Number.MAX_SAFE_INTEGER / 4)])
    }
    return ages
  }

  /** Lists the nodes whose leases from this node were not renewed lately, and the ms until those leases expire. */
  readonly #granted = (now: number) => (next: MembershipView) => {
    const longest = this.#times.lease + this.#times.margin
    const late = longest - 3 * this.#times.every
    const left = (id: NodeId): number => Math.max(0, (this.#peers.get(id)?.leases.grantedUntil ?? 0) - now)
    const quiet = this.#leaseHolders(next).filter(id => id !== this.self && left(id) <= late)
    return { quiet, wait: Math.max(0, ...quiet.map(left)) }
  }

  /**
   * The nodes whose leases may have to expire before the membership view `next` is decided: all voters, and the members
   * that it removes.
   */
  readonly #leaseHolders = (next: MembershipView): NodeId[] => {
    const stay = new Set(next.members)
    return this.view!.members.filter(id => this.isVoter(id) || !stay.has(id))
  }

  mergeRound(round: PaxosRoundWire, now: number): boolean {
    return this.isVoter(this.self) && this.votes.merge(round, now, this.#granted(now))
  }
  /** The vote record that this node must write to disk before it can vote. Each record is returned once. */
  nextRecord(): VoteRecord | undefined {
    return this.isMember(this.self) ? this.#recorder?.next(this.view!, this.votes.pending) : undefined
  }
  /** Handles the notice that a vote record is on disk. Returns true if this node has voted as a result. */
  stored(record: VoteRecord, now: number): boolean {
    this.#recorder?.stored(record)
    return this.votes.accept(now, this.#granted(now))
  }
  /**
   * Adopts the last Paxos vote of a voter that has ended, from its record on disk, so that the quorum can do without
   * it. This node's view must be at least as new as the record's.
   */
  takeOverVote({ id, roster: view, accepted }: VoteRecord, now: number): void {
    if (!this.isVoter(id) || this.quorum.isExcluded(id)) return
    if (accepted !== null && view?.number === this.number && this.isVoter(this.self))
      this.votes.inherit(accepted, now, this.#granted(now))
    this.quorum.exclude(id, now)
  }
  /**
   * True if this node may grant the peer a lease; only voters do. A peer that lacks the view gets it in the same
   * heartbeat, so a newcomer can continue even if the node that admitted it ends at once.
   */
  mayGrant(peer: MemberPeer): boolean {
    const { id } = peer
    const { number, cluster } = peer.last
    if (!this.isVoter(this.self) || !this.isMember(id) || number > this.number) return false
    if (cluster !== '' && cluster !== this.view!.cluster) return false
    return this.isVoter(id) ? this.votes.mayGrant(id) : this.votes.mayKeep(id)
  }

  /**
   * Advances the consensus, and returns the next view once it is decided. `broadcast` sends the vote to all voters at
   * once.
   */
  govern(now: number, broadcast: () => void): MembershipView | undefined {
    if (this.view === undefined || !this.isVoter(this.self)) return undefined
    this.quorum.noteEnded(this.views, id => this.#members.ended(id), now)
    this.#trackIsolation(now)
    if (this.#isCoordinator() || this.#isNewcomerOverdue(now)) this.#coordinate(now, broadcast)
    const longest = this.#times.lease + this.#times.margin
    const ended = (id: NodeId): boolean => this.#members.ended(id)
    const enough = (has: (id: NodeId) => boolean): boolean => this.#isQuorum(has, now)
    return this.votes.decided(now, this.#leaseHolders, enough, ended, longest, this.quorum.settled(now))
  }
  /**
   * Counts silence only while this node reaches a quorum; otherwise a network outage would look like many failures.
   * After a long outage, reconnecting may take as long again, because retry delays double.
   */
  #trackIsolation(now: number): void {
    const fresh = 3 * this.#times.every
    const hears = (id: NodeId): boolean => id === this.self || (this.#peers.get(id)?.silence(now) ?? fresh) < fresh
    if (!this.#isQuorum(hears, now)) {
      this.#isolatedSince ??= now
    } else if (this.#isolatedSince !== undefined) {
      const missed = now - this.#isolatedSince + fresh
      this.#silenceCountsFrom = now + Math.max(this.#times.silence[1], Math.min(missed, MAX_RECONNECT_GRACE_MS))
      this.#isolatedSince = undefined
    }
  }
  countsSilence(now: number): boolean {
    return now >= this.#silenceCountsFrom
  }
  #isQuorum(has: (id: NodeId) => boolean, now: number): boolean {
    return this.quorum.test(this.view!, has, now)
  }
  #isReachable(id: NodeId): boolean {
    if (id === this.self) return true
    const peer = this.#peers.get(id)
    return peer !== undefined && peer.last.at >= 0 && !peer.detector.suspected && !this.#members.ended(id)
  }
  #isCoordinator(): boolean {
    return this.view!.voters.find(id => this.#isReachable(id)) === this.self
  }
  /**
   * True if a joining node has waited so long that this voter should propose it in the coordinator's place. Each voter
   * waits one timeout longer than the next more senior one.
   */
  #isNewcomerOverdue(now: number): boolean {
    if (now >= this.#newcomersCheckedAt + this.#times.every) {
      this.#newcomersCheckedAt = now
      this.#unadmittedSince = this.#newcomers().length > 0 ? (this.#unadmittedSince ?? now) : undefined
    }
    if (this.#unadmittedSince === undefined) return false
    const rank = this.view!.voters.filter(id => this.#isReachable(id)).indexOf(this.self)
    return now - this.#unadmittedSince >= (rank + 1) * this.#times.vote
  }
  #coordinate(now: number, broadcast: () => void): void {
    const { round, since } = this.votes
    const mine = round?.ballot.by === this.self
    if (round && mine && round.value === null && this.#isQuorum(id => round.promised.includes(id), now)) {
      this.votes.put(
        () => this.#desiredView(now) ?? { ...this.view!, number: this.number + 1, by: this.self },
        now,
        this.#granted(now),
      )
      return broadcast()
    }
    if (round && now - since < this.#times.vote) return
    // Do not restart a ballot whose proposal is spreading by gossip. A new one would cost each voter another disk
    // write, which slow disks might never finish in time.
    if (round?.value && this.#recorder !== undefined) return
    // Choosing voters is expensive in a large cluster, and voters get many messages, so do it once per tick.
    if (this.isLed && now < this.#computedAt + this.#times.tick) return
    this.#computedAt = now
    const undecided = round !== undefined && (round.value !== null || round.best !== null)
    if (!undecided && this.#desiredView(now) === undefined) return
    if (!this.#isQuorum(id => this.#isReachable(id), now)) return
    this.votes.open(now)
    if (this.#isQuorum(id => id === this.self, now)) return this.#coordinate(now, broadcast)
    broadcast()
  }

  /** Computes the desired next view; undefined if it would equal the current one. */
  #desiredView(now: number): MembershipView | undefined {
    const view = this.view!
    const changes = {
      stays: (id: NodeId) => !this.#members.ended(id) && !this.#isGone(id, now),
      held: (id: NodeId) => this.quorum.holds(id, now),
      newcomers: this.#newcomers(),
      elect: (members: readonly NodeId[]) => this.#electVoters(members),
    }
    const next = nextView(view, changes, this.self)
    const same = next.members.join() === view.members.join() && next.voters.join() === view.voters.join()
    return same ? undefined : next
  }
  #newcomers(): NodeId[] {
    const newcomers = this.#members.all().filter(({ id, state }) => {
      return !hasEnded(state) && !this.isMember(id) && this.#isReady(id) && this.#members.named(nameOf(id))?.id === id
    })
    return newcomers.map(({ id }) => id)
  }
  #isReady(id: NodeId): boolean {
    const peer = this.#peers.get(id)
    return peer !== undefined && peer.connected && peer.last.at >= 0 && !peer.detector.suspected
  }
  /**
   * Chooses the members that vote on membership. In a small cluster, all do that may. A voter keeps its vote unless a
   * failure domain has no voter, or it is leaving and can be replaced: a deployment may end all voters at once.
   */
  #electVoters(members: readonly NodeId[]): readonly NodeId[] {
    const eligible = members.filter(this.mayVote)
    // None is eligible if an earlier release has made this node a voter, and all others have gone.
    if (eligible.length === 0) return members
    if (eligible.length <= this.#maxVoters) return eligible
    const voters = eligible.filter(id => this.isVoter(id))
    const candidates = [
      ...voters.filter(id => !this.#isLeaving(id)),
      ...members.filter(id => this.#canReplaceVoter(id)),
    ]
    const elected = chooseVoters(candidates, this.#maxVoters, id => this.#domainsOf(this.#members.get(id)!))
    return [...elected, ...voters.filter(id => this.#isLeaving(id))].slice(0, this.#maxVoters)
  }
  #isLeaving(id: NodeId): boolean {
    return this.#members.get(id)?.state === 'leaving'
  }
  /** True if the member could take over the vote of a voter. */
  #canReplaceVoter(id: NodeId): boolean {
    return !this.isVoter(id) && this.#isReady(id) && !this.#isLeaving(id) && this.mayVote(id)
  }
  /** True if this node is a voter whose vote another member could take over. */
  get canHandOverVote(): boolean {
    if (!this.isLed || !this.isVoter(this.self)) return false
    const { members, voters } = this.view!
    // More voters than the limit mean that successors of the leaving voters already vote, and that the next view drops
    // the leaving ones.
    return voters.length > this.#maxVoters || members.some(id => this.#canReplaceVoter(id))
  }
  /**
   * True if a member has been silent long enough to be removed. A vote cannot be taken back, so none starts before the
   * member's leases have expired and one more heartbeat could have come. Waiting longer would miss the 2 s detection
   * target.
   */
  #isGone(id: NodeId, now: number): boolean {
    if (id === this.self || !this.countsSilence(now)) return false
    return this.age(id, now) >= this.#times.lease + this.#times.margin + this.#times.every
  }
}
