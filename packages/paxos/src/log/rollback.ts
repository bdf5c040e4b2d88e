// Detects a disk that was rolled back. A restored or copied disk may lack promises and votes that other replicas rely
// on. The check first asks every other voter ('asks'). If one knows more, the replica must catch up ('lacks') before it
// is 'sure'.
//
// Invariants:
// - A replica that asks takes part in no ballot, and one that lacks data makes no promises. That suffices: any
//   candidate that it promised has promised as much itself, and another voter has each vote that a client relies on.
// - Voters of earlier epochs are not asked, so the replica's promise rises above all ballots of those epochs.
// - If all disks are copies and nothing was decided since, no replica can rely on more, so all are sure.
// - A replica that does not report the end of its log is taken to end at its last decided slot.
import { type Ballot, compareBallots, laterBallot } from '../ballot.ts'
import type { Alive, Heard } from './messages.ts'
import type { Members } from '../membership.ts'

/** The local replica's state, which is compared with the other voters' answers to detect a rolled-back disk. */
interface LocalProgress {
  readonly member: string
  readonly members: Members
  readonly promised: Ballot | undefined
  /**
   * `end` is the last slot in the local log. All slots up to `upTo` are decided, or accepted in the promised ballot.
   */
  readonly end: number
  readonly upTo: number
}

/** Returns a ballot that is later than all of earlier epochs, and earlier than any with which a replica leads `epoch`. */
function epochStart(epoch: number): Ballot | undefined {
  return epoch === 0 ? undefined : { epoch, round: 0, node: '' }
}

export class RollbackCheck {
  #state: 'asks' | 'lacks' | 'sure'
  readonly #answers = new Map<string, Alive>()
  /** The slot up to which a replica with a rolled-back disk must catch up before it makes promises again. */
  #upTo = 0
  /** True if the check has found only copies, so that the whole log may have lost entries that were decided. */
  areAllCopies = false

  constructor(isCopy: boolean) {
    this.#state = isCopy ? 'asks' : 'sure'
  }
  get isSure(): boolean {
    return this.#state === 'sure'
  }
  get asks(): boolean {
    return this.#state === 'asks'
  }
  /** The slot up to which the replica is known to lack data, or 0. */
  get lacksUpTo(): number {
    return this.#state === 'lacks' ? this.#upTo : 0
  }
  /**
   * Restarts the rollback check, because the voters have changed, or a peer has seen a promise or vote from this
   * replica that is missing on its disk.
   */
  begin(): void {
    this.#state = 'asks'
    this.#answers.clear()
  }
  /** Records an answer to one of this incarnation's heartbeats. */
  recordAnswer(from: string, alive: Alive): void {
    if (this.asks) this.#answers.set(from, alive)
  }
  /**
   * Advances the check of whether this replica's disk was rolled back, as by a restored backup. Returns the latest
   * ballot that the replica may have promised, as far as is known.
   */
  judge({ member, members, promised, end, upTo }: LocalProgress): Ballot | undefined {
    if (this.#state === 'lacks' && upTo >= this.#upTo) this.#state = 'sure'
    if (!this.asks) return promised
    const others = members.quorums.members.filter(other => other !== member)
    const answers = others.flatMap(other => this.#answers.get(other) ?? [])
    if (answers.length < others.length || answers.some(({ epoch }) => epoch > members.epoch)) return promised
    const own = laterBallot(promised, epochStart(members.epoch))
    let latest = own
    for (const answer of answers) {
      latest = laterBallot(latest, answer.promised)
      // A voter may have heard a `prepare` of this replica without promising it. A promise below that ballot would
      // restart the check at the voter's next answer. One of a later epoch would block the elections of this epoch.
      const heard = answer.heard?.ballot
      if ((heard?.epoch ?? 0) <= members.epoch) latest = laterBallot(latest, heard)
    }
    this.#upTo = Math.max(end, ...answers.map(({ last, decided }) => last ?? decided))
    const isSame = this.#upTo === end && compareBallots(latest, own) === 0
    this.areAllCopies = answers.every(({ isCopy }) => isCopy === true)
    this.#state = isSame || this.areAllCopies ? 'sure' : 'lacks'
    return latest
  }
}

/**
 * Tracks what each other replica has acknowledged to have on disk, so that one that returns with less can be warned. It
 * is updated for each answer, so it avoids allocation.
 */
export class PeerProgress {
  readonly #progress = new Map<string, { ballot: Ballot; upTo: number }>()

  of(member: string): Heard | undefined {
    const heard = this.#progress.get(member)
    return heard && { ...heard }
  }
  note(member: string, ballot: Ballot, upTo = 0): void {
    const known = this.#progress.get(member)
    if (known === undefined) return void this.#progress.set(member, { ballot, upTo })
    if (upTo > known.upTo) known.upTo = upTo
    if (compareBallots(ballot, known.ballot) > 0) known.ballot = ballot
  }
  /** Drops the replicas that are no longer voters. */
  keep({ quorums }: Members): void {
    for (const member of this.#progress.keys()) if (!quorums.members.includes(member)) this.#progress.delete(member)
  }
}
