// Decides the next view by single-decree Paxos among the voters of the current one. Pure. The whole state of a round is
// one mergeable record in the heartbeats, so order, loss and duplication do not matter, and votes can be relayed.
//
// A voter that accepts a proposal grants no more leases to voters that have not, or to members that it removes. A view
// is decided when a quorum has accepted it, and all those nodes have ended or their leases have expired.
//
// Invariants:
// - At most one view of each number is decided.
// - A node that holds the leases of a quorum has accepted every view that is decided meanwhile.
// - Safety needs no disk, because a restarted process is a different voter.
import type { NodeId, MembershipView } from './membership-view.ts'

export interface Ballot {
  readonly round: number
  readonly by: NodeId
}
export interface Proposal {
  readonly ballot: Ballot
  readonly roster: MembershipView
}
export interface Acceptance {
  readonly by: NodeId
  /**
   * The nodes whose leases from this Paxos acceptor expire within `wait` ms of its acceptance. For all others, a full
   * lease must be waited out before the new membership view is decided.
   */
  readonly quiet: readonly NodeId[]
  readonly wait: number
}
/** The state of one Paxos round, as heartbeats carry it. The wire fixes its field names and those of its parts. */
export interface PaxosRoundWire {
  /** The number of the current membership view, whose voters decide the next one in this Paxos round. */
  readonly base: number
  readonly ballot: Ballot
  readonly promised: readonly NodeId[]
  /** The proposal with the highest ballot that any promising voter had accepted earlier. */
  readonly best: Proposal | null
  /** The proposed view, once a quorum has promised. */
  readonly value: MembershipView | null
  readonly accepted: readonly Acceptance[]
}

/** Negative if ballot `a` is lower than `b`. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return a.round - b.round || (a.by < b.by ? -1 : a.by > b.by ? 1 : 0)
}
const higher = (a: Proposal | null, b: Proposal | null): Proposal | null =>
  a === null || (b !== null && compareBallots(b.ballot, a.ballot) > 0) ? b : a

/**
 * Returns the leases that a voter has stopped renewing, and the ms until they expire, to report as it accepts view
 * `next`.
 */
export type Granted = (next: MembershipView) => { quiet: NodeId[]; wait: number }

export class Votes {
  readonly #self: NodeId
  readonly #isStored: (proposal: Proposal) => boolean
  #base = 0
  round: PaxosRoundWire | undefined = undefined
  /** When this node first saw the current ballot. */
  since = 0
  /**
   * The proposal that this voter accepted last. `with`: the other voters known to have accepted it, which still get
   * leases.
   */
  accepted: (Proposal & { readonly with: ReadonlySet<NodeId> }) | undefined = undefined
  /** By voter: when this node first saw its acceptance. */
  readonly #known = new Map<NodeId, number>()

  /**
   * `isStored` returns true once a proposal is on disk (vote-records.ts). This voter accepts no proposal before that.
   */
  constructor(self: NodeId, isStored: (proposal: Proposal) => boolean = () => true) {
    this.#self = self
    this.#isStored = isStored
  }

  /** Resets the voting after the view with number `base` has been decided. */
  begin(base: number): void {
    this.#base = base
    this.round = undefined
    this.accepted = undefined
    this.#known.clear()
  }

  /** Starts a ballot that is higher than all ballots seen so far. */
  open(now: number): void {
    const round = (this.round?.ballot.round ?? 0) + 1
    const ballot = { round, by: this.#self }
    const best = this.accepted ? { ballot: this.accepted.ballot, roster: this.accepted.roster } : null
    this.#adopt({ base: this.#base, ballot, promised: [this.#self], best, value: null, accepted: [] }, now)
  }
  /** After a quorum has promised: proposes the highest previously accepted view, or else the desired one. */
  put(desired: () => MembershipView, now: number, granted: Granted): void {
    const current = this.round!
    this.round = { ...current, value: current.best?.roster ?? desired() }
    this.accept(now, granted)
  }

  /**
   * Merges a peer's state of the round. Returns true if this voter has promised or accepted, so the proposer should be
   * told.
   */
  merge(theirs: PaxosRoundWire, now: number, granted: Granted): boolean {
    if (theirs.base !== this.#base) return false
    const order = this.round ? compareBallots(theirs.ballot, this.round.ballot) : 1
    if (order < 0) return false
    if (order > 0) this.#adopt(theirs, now)
    else this.#join(theirs, now)
    const promising = !this.round!.promised.includes(this.#self)
    if (promising) this.#promise()
    return this.accept(now, granted) || promising
  }
  /**
   * Takes over the last vote of a voter that has ended. That proposal may have been decided, so this voter treats it as
   * accepted, and reports it to every later ballot.
   */
  inherit(proposal: Proposal, now: number, granted: Granted): void {
    const { ballot, roster: view } = proposal
    this.merge({ base: this.#base, ballot, promised: [], best: null, value: view, accepted: [] }, now, granted)
    if (higher(this.accepted ?? null, proposal) === proposal) this.accepted = { ballot, roster: view, with: new Set() }
    const current = this.round!
    if (current.value === null) this.round = { ...current, best: higher(current.best, proposal) }
  }
  #adopt(current: PaxosRoundWire, now: number): void {
    this.round = current
    this.since = now
    this.#known.clear()
    this.#note(now)
  }
  #join(theirs: PaxosRoundWire, now: number): void {
    const ours = this.round!
    this.round = {
      ...ours,
      promised: [...new Set([...ours.promised, ...theirs.promised])],
      best: higher(ours.best, theirs.best),
      value: ours.value ?? theirs.value,
      accepted: [...ours.accepted, ...theirs.accepted.filter(({ by }) => !ours.accepted.some(one => one.by === by))],
    }
    this.#note(now)
  }
  #note(now: number): void {
    const current = this.round!
    for (const { by } of current.accepted) if (!this.#known.has(by)) this.#known.set(by, now)
    if (this.accepted && compareBallots(this.accepted.ballot, current.ballot) === 0) {
      this.accepted = { ...this.accepted, with: new Set(current.accepted.map(({ by }) => by)) }
    }
  }
  #promise(): void {
    const current = this.round!
    const mine = this.accepted ? { ballot: this.accepted.ballot, roster: this.accepted.roster } : null
    this.round = { ...current, promised: [...current.promised, this.#self], best: higher(current.best, mine) }
  }
  /** The proposal that is being voted on, if this voter has not accepted it yet. */
  get pending(): Proposal | null {
    const { round: current } = this
    if (current === undefined || current.value === null || current.accepted.some(({ by }) => by === this.#self))
      return null
    return { ballot: current.ballot, roster: current.value }
  }
  /** Accepts the pending proposal once it is stored. Returns true if it did. */
  accept(now: number, granted: Granted): boolean {
    const { pending } = this
    if (pending === null || !this.#isStored(pending)) return false
    const current = this.round!
    this.round = { ...current, accepted: [...current.accepted, { by: this.#self, ...granted(pending.roster) }] }
    this.accepted = { ...pending, with: new Set() }
    this.#note(now)
    return true
  }

  /**
   * True if this voter may grant a lease to voter `id`: it has accepted nothing, or both have accepted the same
   * proposal.
   */
  mayGrant(id: NodeId): boolean {
    return this.accepted === undefined || this.accepted.with.has(id)
  }
  /** True if this voter may grant a lease to the non-voter `id`: the accepted view, if any, keeps it as a member. */
  mayKeep(id: NodeId): boolean {
    return this.accepted === undefined || this.accepted.roster.members.includes(id)
  }

  /**
   * Returns the view that this round has decided, if any. `bound`: the nodes whose leases must expire first. `longest`:
   * the duration of a lease for its grantor, in ms. `settled`: all leases of ended or former voters have expired.
   */
  decided(
    now: number,
    bound: (next: MembershipView) => readonly NodeId[],
    quorum: (has: (id: NodeId) => boolean) => boolean,
    dead: (id: NodeId) => boolean,
    longest: number,
    settled: boolean,
  ): MembershipView | undefined {
    const current = this.round
    if (current === undefined || current.value === null) return undefined
    const accepted = current.accepted.filter(({ by }) => !dead(by))
    if (!quorum(id => accepted.some(({ by }) => by === id))) return undefined
    const runs = ({ by, quiet, wait }: Acceptance, id: NodeId): boolean =>
      now < this.#known.get(by)! + (quiet.includes(id) ? wait : longest)
    for (const id of bound(current.value)) {
      if (dead(id) || current.accepted.some(({ by }) => by === id)) continue
      if (!settled || accepted.some(one => runs(one, id))) return undefined
    }
    return current.value
  }
}
