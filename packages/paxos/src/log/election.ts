// Which replica is to lead, found out in rounds of heartbeats (after the ballot leader election of OmniPaxos: Ng,
// Haridi, Carbone, EuroSys 2023, section 5). Who gets answers of a quorum in a round can lead; of those that can, the
// greatest ballot does. Who hears of none that can, and can itself, takes a ballot above all that it knows. So a leader
// is found as long as one replica can reach a quorum directly, whoever else cannot.
//
// Invariants: its own ballot only grows; one that it has led with, or that lies below its promise, is never stood for
// again. Who hears of a leader only through others keeps still: two that cannot hear each other would else depose each
// other for ever. Nothing here is needed to be safe: the acceptors see to that.
import { type Ballot, ballotAfter, compareBallots, laterBallot } from '../ballot.ts'
import type { Alive, Heartbeat } from './messages.ts'
import { isVoter, type Members } from '../membership.ts'

/** What the replica knows of itself. */
export interface ElectionView {
  readonly members: Members
  readonly promised: Ballot | undefined
  /** The ballot with which it leads, or prepares to. */
  readonly leads: Ballot | undefined
  readonly decided: number
  /** What it has accepted is known. */
  readonly isWhole: boolean
  /** It leaves the leadership to others. */
  readonly abstains?: boolean
}
export type Verdict =
  /** It is to lead with this ballot, or to go on. */
  | { readonly kind: 'lead'; readonly ballot: Ballot }
  | { readonly kind: 'follow'; readonly ballot: Ballot }
  /** Nobody that it can hear leads; or it hears no quorum, or has no vote. */
  | { readonly kind: 'none'; readonly ballot?: undefined }

export class Election {
  readonly #member: string
  readonly #begun: number
  #round: number
  #ballot: Ballot
  /** The latest that it knows to have been stood for. */
  #known: Ballot | undefined
  #reaches = false
  #follows: Ballot | undefined = undefined
  #answers = new Map<string, Alive>()
  /** Whom it has followed, and who has ended since the last verdict. */
  #ended: string | undefined = undefined
  /**
   * It leads on although answers of this round are missing: a quorum has just promised, or a new epoch has begun of which
   * the others may not have known yet.
   */
  #leadsOn = false

  /**
   * `promised`: by an earlier life. `isFirst`: of a new group, the one that is to lead it first if it can: above the
   * ballots that the others begin with. `round`: after it, answers that an earlier life was given are not taken for
   * this one's.
   */
  constructor(member: string, promised: Ballot | undefined, isFirst = false, round = 0) {
    this.#begun = round
    this.#round = round
    this.#member = member
    this.#known = promised
    this.#ballot = { round: isFirst ? 2 : 0, node: member }
  }

  /** The last round has found a leader. */
  get isFollowing(): boolean {
    return this.#follows !== undefined
  }

  /** A quorum has answered in the last round. */
  get reachesQuorum(): boolean {
    return this.#reaches
  }

  /** What to ask all others, in a new round. */
  ask(decided: number, stirs: boolean): Heartbeat {
    this.#answers = new Map()
    return { kind: 'heartbeat', round: ++this.#round, decided, ...(stirs && { stirs }) }
  }
  answer(round: number, view: ElectionView): Alive {
    const { members, promised, decided, isWhole } = view
    return {
      kind: 'alive',
      round,
      epoch: members.epoch,
      ballot: this.#ballot,
      stands: this.#reaches && this.#isFit(view),
      isWhole,
      promised,
      follows: this.#follows,
      decided,
    }
  }
  /** Gives of how many rounds ago that is. */
  heard(from: string, alive: Alive): number {
    if (alive.round === this.#round) this.#answers.set(from, alive)
    return this.#round - alive.round
  }
  /** A quorum has promised. Those who had much to tell in their promises may answer the heartbeat late. */
  won(): void {
    this.#leadsOn = true
  }
  /** Nobody is missed in this round: a quorum has answered, and whom it follows. */
  isSettled({ members, leads }: ElectionView): boolean {
    if (!isVoter(members, this.#member)) return true
    const { prepare, accept } = members.quorums
    const follows = leads === undefined ? this.#follows : undefined
    const isLed = follows === undefined || follows.node === this.#member || this.#answers.has(follows.node)
    return isLed && this.#answers.size + 1 >= Math.max(prepare, accept)
  }

  /** Whether it answers what this life has asked. */
  isOfThisLife({ round }: Alive): boolean {
    return round > this.#begun && round <= this.#round
  }

  /**
   * That one is said to have ended: gives whether it was to be followed. It is heard again if it has not. `hasLed`: it
   * is known by what it proposes.
   */
  gone(member: string, hasLed: boolean): boolean {
    this.#answers.delete(member)
    // what others say of it is older than this news
    for (const [from, alive] of this.#answers)
      if (alive.follows?.node === member) this.#answers.set(from, { ...alive, follows: undefined })
    if (this.#follows?.node !== member && !hasLed) return false
    this.#follows = undefined
    this.#ended = member
    return true
  }

  /** The round is over. */
  judge(view: ElectionView): Verdict {
    const { members, leads } = view
    const { prepare, accept } = members.quorums
    const [ended, leadsOn] = [this.#ended, this.#leadsOn]
    this.#ended = undefined
    this.#leadsOn = false
    // nothing more will be heard of that one's ballot
    if (ended !== undefined && view.promised?.node === ended) this.#known = laterBallot(this.#known, view.promised)
    const answers = [...this.#answers].filter(([from, { epoch }]) => epoch === members.epoch && isVoter(members, from))
    const promising = answers.filter(([, { isWhole }]) => isWhole)
    const isEnough = answers.length + 1 >= accept && (leads !== undefined || promising.length + 1 >= prepare)
    this.#follows = undefined
    this.#reaches = isVoter(members, this.#member) && (isEnough || (leadsOn && leads !== undefined))
    if (!this.#reaches) return { kind: 'none' }
    // all who are left hear of it at about the same time, and take ballots of one round: the greatest would lead after
    // the next round, and need not wait for that
    const isNext = ended !== undefined && answers.every(([other]) => other < this.#member)
    return this.#choose(
      answers.map(([, alive]) => alive),
      view,
      isNext,
    )
  }
  #choose(answers: readonly Alive[], view: ElectionView, isNext: boolean): Verdict {
    // the others have begun without their first founder, which nobody has heard stand yet
    const isLed = answers.some(({ ballot, stands, follows }) => stands && compareBallots(follows, ballot) === 0)
    if (isLed && this.#known === undefined && view.leads === undefined) this.#ballot = { ...this.#ballot, round: 0 }
    let best = this.#isFit(view) ? this.#ballot : undefined
    let highest = laterBallot(this.#known, view.promised)
    let reported: Ballot | undefined
    for (const { ballot, stands, promised, follows } of answers) {
      if (stands) best = laterBallot(best, ballot)
      highest = laterBallot(highest, promised)
      reported = laterBallot(reported, follows)
    }
    highest = laterBallot(highest, laterBallot(best, reported))
    if (best !== undefined && compareBallots(best, highest) >= 0) {
      this.#known = best
      this.#follows = best
      return { kind: best.node === this.#member ? 'lead' : 'follow', ballot: best }
    }
    if (reported !== undefined && compareBallots(reported, highest) >= 0) this.#known = reported
    // it has been promised within this round, too late for the answers: the next ones will tell
    else if (compareBallots(view.promised, this.#known) > 0) this.#known = view.promised
    else {
      this.#ballot = ballotAfter(highest, this.#member, view.members.epoch)
      if (isNext && this.#isFit(view)) {
        this.#known = this.#follows = this.#ballot
        return { kind: 'lead', ballot: this.#ballot }
      }
    }
    return { kind: 'none' }
  }
  /** Ballots of round 0 are nobody's. One that has been promised may have been led with, by an earlier life. */
  #isFit({ promised, leads, members, isWhole, abstains }: ElectionView): boolean {
    if (!isWhole || abstains === true || this.#ballot.round === 0 || (this.#ballot.epoch ?? 0) !== members.epoch)
      return false
    return compareBallots(leads, this.#ballot) === 0 || compareBallots(this.#ballot, promised) > 0
  }

  /** A new epoch begins. Who has led the last one may go on at once, with the ballot that this gives. */
  begin(epoch: number, goesOn: boolean): Ballot | undefined {
    this.#answers = new Map()
    this.#known = undefined
    this.#reaches = this.#leadsOn = goesOn
    this.#ballot = ballotAfter({ epoch, round: 0, node: this.#member }, this.#member, epoch)
    if (!goesOn) this.#ballot = { ...this.#ballot, round: 0 }
    this.#follows = goesOn ? this.#ballot : undefined
    return this.#follows
  }
}
