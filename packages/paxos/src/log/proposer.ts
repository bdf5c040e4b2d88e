// The proposer for all slots of one ballot (Lamport: Paxos Made Simple, 2001, section 3). Phase 1 runs once, for all
// undecided slots. The votes in the promises are proposed again, and new entries follow them. The proposer is discarded
// when the replica steps down.
//
// Invariants:
// - Each slot gets one entry in this ballot.
// - Nothing is proposed after an entry that changes the members, since other voters decide those slots.
// - Each voter is sent the entries in order, and acknowledges a prefix. A prefix that a quorum has is decided.
import { type Ballot, compareBallots } from '../ballot.ts'
import type { Accept, Accepted, Entry, Promised } from './messages.ts'
import type { Log } from './log.ts'
import type { Vote } from '../decree/messages.ts'
import type { Quorums } from '../quorum.ts'

interface Follower {
  /** The next log slot that the leader will send to this follower. */
  next: number
  /** The follower has acknowledged all slots up to this one. */
  acked: number
  /** The number of the latest leadership check (probe) that the follower has answered. */
  probe: number
  /**
   * The slot after which entries were last resent to the follower, so that one gap causes one resend. Each probe resets
   * it to -1.
   */
  resent: number
  /** True after a snapshot or a full message. The follower gets no entries until it has acknowledged or missed that. */
  isPaused: boolean
}
export interface ProposerLimits {
  /** The most entries in one message. */
  readonly batch: number
  /** The most unacknowledged entries in flight to one voter. */
  readonly window: number
}

export class LogProposer<Command> {
  readonly ballot: Ballot
  /** The other voters. */
  readonly others: readonly string[]
  readonly #member: string
  readonly #quorums: Quorums
  readonly #limits: ProposerLimits
  readonly #promises = new Map<string, Promised<Command>>()
  readonly #followers = new Map<string, Follower>()
  #isLeading = false
  #last = 0
  /** The last slot that an earlier leader may have decided before this one took over. */
  #recovered = 0
  #isClosed = false
  #probe = 0
  readonly #probedAt = new Map<number, number>()
  /** The last `accept` with entries, cached for reuse with the next voter. */
  #sent: Accept<Command> | undefined = undefined

  constructor(member: string, ballot: Ballot, quorums: Quorums, limits: ProposerLimits) {
    this.#member = member
    this.ballot = ballot
    this.#quorums = quorums
    this.others = quorums.members.filter(other => other !== member)
    this.#limits = limits
  }
  get isLeading(): boolean {
    return this.#isLeading
  }
  /** True once a change of members is proposed. Nothing may be proposed after it. */
  get isClosed(): boolean {
    return this.#isClosed
  }
  get last(): number {
    return this.#last
  }
  get recovered(): number {
    return this.#recovered
  }
  /** The number of the latest probe, which asks the voters whether this replica still leads. */
  get probe(): number {
    return this.#probe
  }
  /** The last acknowledged slot of each voter. */
  get acked(): ReadonlyMap<string, number> {
    return new Map([...this.#followers].map(([member, { acked }]) => [member, acked]))
  }
  /** True if all entries have been sent to each other voter. */
  get hasSentAll(): boolean {
    return this.others.every(other => this.#followers.get(other)!.next > this.#last)
  }
  hasPromised(member: string): boolean {
    return this.#promises.has(member)
  }

  /**
   * Records a voter's promise. The caller must first have learned the slots that the promise reports as decided. Once a
   * quorum has promised, returns the undecided entries of earlier leaders, to propose again.
   */
  promised(from: string, promise: Promised<Command>, decided: number): Entry<Command>[] | undefined {
    if (!this.#quorums.members.includes(from) || promise.from > decided + 1) return undefined
    if (this.#isLeading) return undefined
    this.#followers.set(from, {
      next: promise.decided + 1,
      acked: promise.decided,
      probe: 0,
      resent: -1,
      isPaused: false,
    })
    this.#promises.set(from, promise)
    if (this.#promises.size < this.#quorums.prepare) return undefined
    this.#isLeading = true
    const entries = adopted([...this.#promises.values()], decided + 1, this.ballot)
    for (const member of this.#quorums.members) {
      if (!this.#followers.has(member))
        this.#followers.set(member, { next: decided + 1, acked: 0, probe: 0, resent: -1, isPaused: false })
    }
    this.#recovered = decided + entries.length
    this.#promises.clear()
    this.#last = decided
    this.append(entries)
    return entries
  }
  /** Assigns the next slots to these entries. The caller writes them to the log. */
  append(entries: readonly Entry<Command>[]): void {
    if (this.#isClosed) throw new Error('nothing can be proposed behind a change of members')
    this.#last += entries.length
    const last = entries.at(-1)
    this.#isClosed = last !== undefined && endsEpoch(last, this.ballot)
  }

  /**
   * Returns the messages to send to a voter now, limited by the window. Voters at the same slot get the same message
   * object, so that it is serialized once.
   */
  toSend(to: string, log: Log<Entry<Command>>): Accept<Command>[] {
    const follower = this.#followers.get(to)!
    const messages: Accept<Command>[] = []
    const end = Math.min(this.#last, Math.max(follower.acked, log.first - 1) + this.#limits.window)
    while (!follower.isPaused && follower.next <= end && follower.next >= log.first) {
      const last = Math.min(end, follower.next + this.#limits.batch - 1)
      const message = this.#entries(follower.next, last, log)
      messages.push(message)
      follower.next += message.entries.length
      follower.isPaused = follower.next <= last
    }
    return messages
  }
  #entries(from: number, to: number, log: Log<Entry<Command>>): Accept<Command> {
    const sent = this.#sent
    const isSame = sent?.from === from && sent.entries.length === to + 1 - from
    if (isSame && sent.decided === log.decided && sent.probe === this.#probe) return sent
    const entries = log.slice(from, log.batchEnd(from, to)).map(({ value }) => value)
    return (this.#sent = this.#accept(from, entries, log.decided))
  }
  /** Returns an empty `accept`, which probes the leadership and reports the decided slot. */
  probeMessage(to: string, decided: number): Accept<Command> {
    return this.#accept(this.#followers.get(to)!.next, [], decided)
  }
  /** Records that a voter was sent a snapshot up to `slot`. */
  skip(to: string, slot: number): void {
    const follower = this.#followers.get(to)!
    follower.next = slot + 1
    follower.isPaused = true
  }
  needsSnapshot(to: string, first: number): boolean {
    return this.#followers.get(to)!.next < first
  }
  #accept(from: number, entries: readonly Entry<Command>[], decided: number): Accept<Command> {
    return { kind: 'accept', ballot: this.ballot, from, entries, decided, probe: this.#probe }
  }

  /**
   * Records a voter's acknowledgement. Returns false if this replica does not lead, or the acknowledgement is for
   * another ballot or from a non-voter.
   */
  recordAck(from: string, { ballot, upTo, isMissing, probe }: Accepted): boolean {
    const follower = this.#followers.get(from)
    if (!this.#isLeading || follower === undefined || compareBallots(ballot, this.ballot) !== 0) return false
    follower.probe = Math.max(follower.probe, probe)
    follower.acked = Math.max(follower.acked, Math.min(upTo, this.#last))
    follower.next = Math.max(follower.next, follower.acked + 1)
    // every message after a lost one reports the gap; resend only once
    if (isMissing && follower.resent !== upTo) {
      follower.resent = upTo
      follower.next = upTo + 1
    }
    if (follower.next <= upTo + 1) follower.isPaused = false
    return true
  }
  /** Returns the last slot that a quorum has acknowledged. */
  decided(): number {
    return this.#ofQuorum('acked')
  }

  /** Starts a new probe of whether this replica still leads. */
  startProbe(now: number): void {
    this.#probedAt.set(++this.#probe, now)
    for (const follower of this.#followers.values()) follower.resent = -1
  }
  /** Returns the latest probe that a quorum, including this replica, has answered, and when it was sent. */
  confirmed(): { readonly probe: number; readonly askedAt: number | undefined } {
    const self = this.#followers.get(this.#member)
    if (self !== undefined) self.probe = this.#probe
    const probe = this.#ofQuorum('probe')
    for (const old of this.#probedAt.keys()) if (old < probe) this.#probedAt.delete(old)
    return { probe, askedAt: this.#probedAt.get(probe) }
  }
  /**
   * Returns the greatest value of a field that a quorum has reached. It runs for each answer and voters are few, so it
   * neither sorts nor allocates.
   */
  #ofQuorum(of: 'acked' | 'probe'): number {
    let max = 0
    for (const follower of this.#followers.values()) {
      const reached = follower[of]
      if (reached <= max) continue
      let count = 0
      for (const other of this.#followers.values()) if (other[of] >= reached) count++
      if (count >= this.#quorums.accept) max = reached
    }
    return max
  }
}

/**
 * True if the entry changes the voters, and so ends the membership (epoch) that the ballot belongs to. An undecided
 * change from an earlier epoch may remain in a log, and has no effect.
 */
function endsEpoch<Command>(entry: Entry<Command>, { epoch = 0 }: Ballot): boolean {
  return entry.kind === 'members' && entry.members.epoch === epoch + 1
}
/**
 * Picks, for each slot, the entry with the latest ballot in the promises. Stops at a change of members, as other voters
 * decide the slots after it.
 */
function adopted<Command>(promises: readonly Promised<Command>[], from: number, ballot: Ballot): Entry<Command>[] {
  const entries: Entry<Command>[] = []
  for (let slot = from; ; slot++) {
    let latest: Vote<Entry<Command>> | undefined
    for (const promise of promises) {
      const vote = promise.votes[slot - promise.from]
      if (vote !== undefined && compareBallots(vote.ballot, latest?.ballot) > 0) latest = vote
    }
    if (latest === undefined) return entries
    entries.push(latest.value)
    if (endsEpoch(latest.value, ballot)) return entries
  }
}
