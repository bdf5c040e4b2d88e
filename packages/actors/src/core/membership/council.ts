// The part of a node in what all decide together: the roster it knows, its votes, its quorum, and its turn as the
// chair.
//
// The chair is the most senior voter that is heard; it alone puts a new roster to the vote, when somebody has ended,
// was heard by nobody for too long, or wants to join. Two that both take themselves for it, as they do not hear each
// other, cost time and nothing else. One roster at a time: what is wanted meanwhile waits for the next. If the chair
// leaves a newcomer waiting, as the two cannot reach each other, the next voter that hears the newcomer proposes it.
//
// Invariant: a member is left out only if it has ended, or no voter whom this node hears, directly or through others,
// hears it, while this node heard a quorum all the time.
import type { MembershipSettings } from './events.ts'
import { type Members, hasEnded } from './members.ts'
import type { Peer } from './peer.ts'
import { Quorum } from './quorum.ts'
import { electorate, isLed, nameOf, type NodeId, type Roster, rosterAfter } from './roster.ts'
import type { MembershipTimes } from './times.ts'
import { type VoteRecord, VoteRecorder } from './vote-records.ts'
import { type Motion, Votes } from './votes.ts'

/** So many members vote, where there are more. */
const MOST_VOTERS = 5
/** After it heard no quorum for a time, this node waits for as long for those who come back, and this long at most, ms. */
const RETURN = 5_000

export class Council {
  readonly self: NodeId
  readonly #members: Members
  readonly #peers: ReadonlyMap<NodeId, Peer>
  readonly #times: MembershipTimes
  readonly votes: Votes
  readonly quorum: Quorum
  /** Undefined: this node has no folder. */
  readonly #recorder: VoteRecorder | undefined
  roster: Roster | undefined = undefined
  /** The roster's members, each with its place there, and voters. */
  #all: ReadonlyMap<NodeId, number> = new Map()
  #voting: ReadonlySet<NodeId> = new Set()
  readonly #most: number
  readonly #placesOf: NonNullable<MembershipSettings['placesOf']>
  /** When it last looked for what the next roster should be. */
  #looked = 0
  /** Since when it hears no quorum; and from when on silence counts. */
  #alone: number | undefined
  #counting = 0
  /** Since when a newcomer that this node hears has waited without any new roster; and when it last checked that. */
  #unadmittedSince: number | undefined
  #newcomersCheckedAt = 0

  constructor(
    self: NodeId,
    members: Members,
    peers: ReadonlyMap<NodeId, Peer>,
    times: MembershipTimes,
    { voters = MOST_VOTERS, placesOf = () => [], records }: Pick<MembershipSettings, 'voters' | 'placesOf' | 'records'>,
  ) {
    this.#most = voters
    this.#placesOf = placesOf
    this.self = self
    this.#members = members
    this.#peers = peers
    this.#times = times
    this.#recorder = records && new VoteRecorder(self)
    this.votes = new Votes(self, proposal => this.#recorder?.isStored(proposal) ?? true)
    this.quorum = new Quorum(self, peers, times, voters)
  }

  begin(roster: Roster, now: number): void {
    this.quorum.begin(roster, this.roster, now)
    this.roster = roster
    this.#all = new Map(roster.members.map((id, place) => [id, place]))
    this.#voting = new Set(roster.voters)
    this.votes.begin(roster.number)
    this.#unadmittedSince = undefined
  }
  get number(): number {
    return this.roster?.number ?? 0
  }
  isMember(id: NodeId): boolean {
    return this.#all.has(id)
  }
  /** How many members have been there for longer; undefined for whoever is none. */
  seniority(id: NodeId): number | undefined {
    return this.#all.get(id)
  }
  isVoter(id: NodeId): boolean {
    return this.#voting.has(id)
  }
  /** Whether a few decide for all, and this node is one of all. */
  get isLed(): boolean {
    return this.roster !== undefined && isLed(this.roster) && this.isMember(this.self)
  }
  /** The roster, and the next one where this node has accepted it. */
  get rosters(): Roster[] {
    const next = this.votes.accepted?.roster
    return next ? [this.roster!, next] : [this.roster!]
  }

  /** For how long nobody has heard a member, as far as this node knows, ms. */
  age(id: NodeId, now: number): number {
    if (id === this.self) return 0
    const own = this.#peers.get(id)
    let least = own ? own.silence(now) : Infinity
    if (own?.isDistant === true || !this.isVoter(id)) return least
    for (const peer of this.#peers.values()) {
      if (peer.id !== id && this.isVoter(peer.id) && !this.#members.ended(peer.id)) {
        least = Math.min(least, peer.age(id, now))
      }
    }
    return least
  }
  /**
   * What a peer should know of members that have been silent; of those that it asks about, exactly. Voters tell each
   * other of those who do not vote in another way.
   */
  ages(peer: Peer, now: number): [NodeId, number][] {
    const ages: [NodeId, number][] = []
    if (this.roster === undefined || (isLed(this.roster) && !this.isVoter(this.self))) return ages
    const { members, voters } = this.roster
    for (const id of this.isVoter(peer.id) ? voters : members) {
      if (id === this.self || id === peer.id) continue
      const own = this.#peers.get(id)?.silence(now) ?? Infinity
      // of whom nothing is said, counts as heard just now: so what is said late makes silence look shorter, for good
      if (own < 1.5 * this.#times.every && !peer.ages.has(id)) continue
      ages.push([id, Math.min(this.age(id, now), Number.MAX_SAFE_INTEGER / 4)])
    }
    return ages
  }

  /** Leases granted to those not heard lately: who, and for how long they still run. */
  readonly #granted = (now: number) => (next: Roster) => {
    const longest = this.#times.lease + this.#times.margin
    const late = longest - 3 * this.#times.every
    const left = (id: NodeId): number => Math.max(0, (this.#peers.get(id)?.granted ?? 0) - now)
    const quiet = this.#bound(next).filter(id => id !== this.self && left(id) <= late)
    return { quiet, wait: Math.max(0, ...quiet.map(left)) }
  }

  /** Whose leases bear on that decision: those of all who vote on it, and of whom it leaves out. */
  readonly #bound = (next: Roster): NodeId[] => {
    const stay = new Set(next.members)
    return this.roster!.members.filter(id => this.isVoter(id) || !stay.has(id))
  }

  hear(motion: Motion, now: number): boolean {
    return this.isVoter(this.self) && this.votes.merge(motion, now, this.#granted(now))
  }
  /** What this node must store before it can vote. Each record is returned once. */
  nextRecord(): VoteRecord | undefined {
    return this.isMember(this.self) ? this.#recorder?.next(this.roster!, this.votes.pending) : undefined
  }
  /** A record of this node is on disk. True if it has voted because of that. */
  stored(record: VoteRecord, now: number): boolean {
    this.#recorder?.stored(record)
    return this.votes.accept(now, this.#granted(now))
  }
  /** A voter has ended, and left this record. This node's roster must be at least as new as the record's. */
  inherit({ id, roster, accepted }: VoteRecord, now: number): void {
    if (!this.isVoter(id) || this.quorum.isExcluded(id)) return
    if (accepted !== null && roster?.number === this.number && this.isVoter(this.self))
      this.votes.inherit(accepted, now, this.#granted(now))
    this.quorum.exclude(id, now)
  }
  /**
   * Only a voter's lease is a promise: others decide nothing. One that does not have the roster yet gets it with the
   * same heartbeat: so a newcomer can go on from its first moment as a member, if whoever admitted it ends.
   */
  mayGrant(peer: Peer): boolean {
    const { id, number, cluster } = peer
    if (!this.isVoter(this.self) || !this.isMember(id) || number > this.number) return false
    if (cluster !== '' && cluster !== this.roster!.cluster) return false
    return this.isVoter(id) ? this.votes.mayGrant(id) : this.votes.mayKeep(id)
  }

  /** The next roster, when it is decided. `spread`: everybody should hear of the vote at once. */
  govern(now: number, spread: () => void): Roster | undefined {
    if (this.roster === undefined || !this.isVoter(this.self)) return undefined
    this.quorum.heed(this.rosters, id => this.#members.ended(id), now)
    this.#count(now)
    if (this.#isChair() || this.#isNewcomerOverdue(now)) this.#preside(now, spread)
    const longest = this.#times.lease + this.#times.margin
    const ended = (id: NodeId): boolean => this.#members.ended(id)
    const enough = (has: (id: NodeId) => boolean): boolean => this.#enough(has, now)
    return this.votes.decided(now, this.#bound, enough, ended, longest, this.quorum.settled(now))
  }
  /**
   * Silence counts only while this node hears a quorum: else a fault of the whole network would look like many ends. Who
   * was cut off for long may take as long to connect again, as waits are doubled.
   */
  #count(now: number): void {
    const fresh = 3 * this.#times.every
    const hears = (id: NodeId): boolean => id === this.self || (this.#peers.get(id)?.silence(now) ?? fresh) < fresh
    if (!this.#enough(hears, now)) {
      this.#alone ??= now
    } else if (this.#alone !== undefined) {
      const missed = now - this.#alone + fresh
      this.#counting = now + Math.max(this.#times.silence[1], Math.min(missed, RETURN))
      this.#alone = undefined
    }
  }
  countsSilence(now: number): boolean {
    return now >= this.#counting
  }
  #enough(has: (id: NodeId) => boolean, now: number): boolean {
    return this.quorum.test(this.roster!, has, now)
  }
  #heard(id: NodeId): boolean {
    if (id === this.self) return true
    const peer = this.#peers.get(id)
    return peer !== undefined && peer.at >= 0 && !peer.detector.suspected && !this.#members.ended(id)
  }
  #isChair(): boolean {
    return this.roster!.voters.find(id => this.#heard(id)) === this.self
  }
  /** Each voter waits one more turn than the voter before it, so that they do not compete. */
  #isNewcomerOverdue(now: number): boolean {
    if (now >= this.#newcomersCheckedAt + this.#times.every) {
      this.#newcomersCheckedAt = now
      this.#unadmittedSince = this.#newcomers().length > 0 ? (this.#unadmittedSince ?? now) : undefined
    }
    if (this.#unadmittedSince === undefined) return false
    const rank = this.roster!.voters.filter(id => this.#heard(id)).indexOf(this.self)
    return now - this.#unadmittedSince >= (rank + 1) * this.#times.vote
  }
  #preside(now: number, spread: () => void): void {
    const { motion, since } = this.votes
    const mine = motion?.ballot.by === this.self
    if (motion && mine && motion.value === null && this.#enough(id => motion.promised.includes(id), now)) {
      this.votes.put(
        () => this.#wanted(now) ?? { ...this.roster!, number: this.number + 1, by: this.self },
        now,
        this.#granted(now),
      )
      return spread()
    }
    if (motion && now - since < this.#times.vote) return
    // a proposal spreads by itself; another ballot costs each voter another write, which slow disks would never finish
    if (motion?.value && this.#recorder !== undefined) return
    // who is to vote of many takes its time to find, and voters hear from many all the time
    if (this.isLed && now < this.#looked + this.#times.tick) return
    this.#looked = now
    const undecided = motion !== undefined && (motion.value !== null || motion.best !== null)
    if (!undecided && this.#wanted(now) === undefined) return
    if (!this.#enough(id => this.#heard(id), now)) return
    this.votes.open(now)
    if (this.#enough(id => id === this.self, now)) return this.#preside(now, spread)
    spread()
  }

  /** The roster as it should be, if that is another one. */
  #wanted(now: number): Roster | undefined {
    const roster = this.roster!
    const changes = {
      stays: (id: NodeId) => !this.#members.ended(id) && !this.#isGone(id, now),
      held: (id: NodeId) => this.quorum.holds(id, now),
      newcomers: this.#newcomers(),
      elect: (members: readonly NodeId[]) => this.#elect(members),
    }
    const next = rosterAfter(roster, changes, this.self)
    const same = next.members.join() === roster.members.join() && next.voters.join() === roster.voters.join()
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
    return peer !== undefined && peer.connected && peer.at >= 0 && !peer.detector.suspected
  }
  /**
   * All members vote where they are few, or one of them has an earlier release, which knows nothing else: also one that
   * is left out only now, as it may pass on what is voted on. Who votes goes on, unless a place has nobody who does,
   * or it leaves and another one can take its vote: a deployment may end all voters at once.
   */
  #elect(members: readonly NodeId[]): readonly NodeId[] {
    const canBeLed = (id: NodeId): boolean => {
      return id === this.self || (isLed(this.roster!) && this.isMember(id)) || this.#peers.get(id)?.canBeLed === true
    }
    if (members.length <= this.#most || ![...this.roster!.members, ...members].every(canBeLed)) return members
    const voters = members.filter(id => this.isVoter(id))
    const candidates = [...voters.filter(id => !this.#leaves(id)), ...members.filter(id => this.#isHeir(id))]
    const elected = electorate(candidates, this.#most, id => this.#placesOf(this.#members.get(id)!))
    return [...elected, ...voters.filter(id => this.#leaves(id))].slice(0, this.#most)
  }
  #leaves(id: NodeId): boolean {
    return this.#members.get(id)?.state === 'leaving'
  }
  /** Whether it could take the place of one that votes. */
  #isHeir(id: NodeId): boolean {
    return !this.isVoter(id) && this.#isReady(id) && !this.#leaves(id)
  }
  /** Whether this node has a vote that another member could have. */
  get canHandOver(): boolean {
    if (!this.isLed || !this.isVoter(this.self)) return false
    const { members, voters } = this.roster!
    // more than usual: the heirs vote already, and the next roster is without those who leave
    return voters.length > this.#most || members.some(id => this.#isHeir(id))
  }
  /**
   * A vote cannot be taken back when a slow one is heard again. So none begins before the leases have run out for which
   * it would wait anyway, and one more heartbeat could have come: later than that, an end would not be known within 2 s.
   */
  #isGone(id: NodeId, now: number): boolean {
    if (id === this.self || !this.countsSilence(now)) return false
    return this.age(id, now) >= this.#times.lease + this.#times.margin + this.#times.every
  }
}
