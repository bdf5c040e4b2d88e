// A replica's role as candidate and leader, and the client requests that it serves. A candidate leads once a quorum has
// promised. Both step down on a later ballot, on losing the quorum, or when the members change.
//
// Invariants:
// - The replica's ballot is on disk before it asks for promises.
// - Its own promise and votes are sent to itself like any other's, after they are on disk.
// - Reads are served only once it leads, since a candidate does not know what was decided.
// - No request waits here after it has stepped down.
import { type Ballot, compareBallots } from '../ballot.ts'
import { LogProposer, type ProposerLimits } from './proposer.ts'
import type { Learner } from './learner.ts'
import type { LogAcceptor } from './acceptor.ts'
import type { LogClock } from './log-clock.ts'
import type { Accepted, Entry, Promised } from './messages.ts'
import type { Outbox } from './outbox.ts'
import { type Freshness, type Lease, Reads } from './reads.ts'
import type { ReplicaEvent, RequestId } from './replica-events.ts'
import { Requests } from './requests.ts'
import { NO_SESSION } from './state-machine.ts'

/** The components of a replica that its `Leadership` uses. */
export interface LeadershipDeps<Command, Reply> {
  readonly member: string
  readonly learner: Learner<Command, Reply>
  readonly acceptor: LogAcceptor<Entry<Command>>
  readonly clock: LogClock
  readonly lease: Lease
  readonly freshness: Freshness
  readonly outbox: Outbox<Command, Reply>
  readonly limits: ProposerLimits & { readonly electionTimeout: number; readonly waiting: number }
}
type Request<Command> = Exclude<ReplicaEvent<Command>, { on: 'tick' | 'wanted' | 'gone' | 'message' }>

export class Leadership<Command, Reply> {
  readonly #deps: LeadershipDeps<Command, Reply>
  readonly #requests: Requests<Command, Reply>
  readonly #reads = new Reads<Command>()
  #proposer: LogProposer<Command> | undefined = undefined

  constructor(deps: LeadershipDeps<Command, Reply>) {
    this.#deps = deps
    this.#requests = new Requests((id, outcome) => deps.outbox.reply(id, outcome))
  }
  /** The ballot with which this replica leads or campaigns. */
  get ballot(): Ballot | undefined {
    return this.#proposer?.ballot
  }
  get isLeading(): boolean {
    return this.#proposer?.isLeading === true
  }
  get isCatchingUp(): boolean {
    return this.#proposer?.isLeading === true && this.#decided < this.#proposer.recovered
  }
  /** True if this replica leads, and an entry or a read waits for a quorum. */
  get awaitsQuorum(): boolean {
    return this.#proposer?.isLeading === true && (this.#decided < this.#proposer.last || this.#reads.size > 0)
  }
  get acked(): ReadonlyMap<string, number> {
    return this.#proposer?.acked ?? new Map()
  }
  get requests(): Requests<Command, Reply> {
    return this.#requests
  }
  get #decided(): number {
    return this.#deps.learner.log.decided
  }

  // ── requests ──────────────────────────────────────────────────────────────────────────────────────────────────
  handleRequest(event: Request<Command>, now: number): void {
    const proposer = this.#proposer
    const isEntry = event.on === 'propose' || event.on === 'open'
    if (proposer === undefined || !(isEntry || proposer.isLeading)) return this.#refuse(event)
    const room = this.#deps.limits.waiting - this.#requests.size - this.#reads.size
    if (event.on === 'propose') {
      for (const call of event.calls.slice(0, room)) this.#requests.command(call)
      for (const { id } of event.calls.slice(room)) this.#deps.outbox.reply(id, { kind: 'full' })
      return
    }
    if (room <= 0) return this.#deps.outbox.reply(event.id, { kind: 'full' })
    switch (event.on) {
      case 'open':
        return this.#requests.open(event.id)
      case 'read':
        return this.#read(event.id, event.query, proposer, now)
      case 'reconfigure': {
        const { electionTimeout, batch } = this.#deps.limits
        const { isClosed } = proposer
        const known = { decided: this.#decided, lag: batch, since: now - 2 * electionTimeout, isClosed }
        return this.#requests.reconfigure(event, this.#deps.learner.state.members, known)
      }
      default:
        return unknownEvent(event)
    }
  }
  #refuse(event: Request<Command>): void {
    const { outbox } = this.#deps
    const leader = outbox.leader === this.#deps.member ? undefined : outbox.leader
    const ids = event.on === 'propose' ? event.calls.map(({ id }) => id) : [event.id]
    for (const id of ids) outbox.reply(id, { kind: 'not-leader', leader })
  }
  /** Proposes all queued requests in one message and one record. The message need not wait for the disk. */
  propose(now: number): void {
    const proposer = this.#proposer
    if (proposer === undefined || !this.#requests.hasQueued || !proposer.isLeading || proposer.isClosed) return
    const from = proposer.last + 1
    const time = this.#deps.clock.timeAt(now)
    const entries = this.#requests.take(from, time)
    this.#deps.clock.observe(time, now)
    proposer.append(entries)
    this.#write(proposer, from, entries)
  }
  /**
   * Steers log time towards the time of day. A clock that is behind is set by an entry, once all voters have just shown
   * that they can apply it, and are close enough to need no snapshot when the log is compacted behind it.
   */
  adjustClock(now: number): void {
    const proposer = this.#proposer
    if (proposer === undefined || !proposer.isLeading || proposer.isClosed || this.isCatchingUp) return
    const { clock, learner, limits } = this.#deps
    const lag = clock.lag(now)
    const mustSet = lag > 0 && learner.state.canSetClock
    clock.slew(mustSet ? 0 : lag, now)
    if (!mustSet || !learner.canCompact || !clock.hasAllReadings(now - limits.electionTimeout / 2)) return
    if (!proposer.hasSentAll) return
    const time = clock.timeAt(now)
    const setsClock = time + lag
    const entries: Entry<Command>[] = [{ kind: 'skip', time, session: NO_SESSION, number: 0, answered: 0, setsClock }]
    clock.set(setsClock, now)
    proposer.append(entries)
    this.#write(proposer, proposer.last, entries)
  }
  #write(proposer: LogProposer<Command>, from: number, entries: readonly Entry<Command>[]): void {
    const { acceptor, outbox } = this.#deps
    const answer = acceptor.accept(proposer.ballot, from, entries)
    if (answer === undefined) throw new Error('a leader has promised a later ballot than its own')
    for (const other of proposer.others) this.#replicate(proposer, other)
    outbox.persist(answer.record)
    this.#acknowledge(proposer)
  }
  #acknowledge({ ballot, probe }: LogProposer<Command>): void {
    const { member, acceptor, outbox } = this.#deps
    outbox.send(member, { kind: 'accepted', ballot, upTo: acceptor.upTo(ballot), isMissing: false, probe })
  }
  #replicate(proposer: LogProposer<Command>, to: string): void {
    const { learner, outbox } = this.#deps
    if (proposer.needsSnapshot(to, learner.log.first)) {
      const lacking = learner.answer({ decided: learner.log.first - 2 })
      if (lacking?.kind !== 'install') return
      outbox.send(to, lacking)
      proposer.skip(to, lacking.snapshot.slot)
      outbox.send(to, proposer.probeMessage(to, this.#decided)) // its answer acknowledges the snapshot
    }
    for (const message of proposer.toSend(to, learner.log)) outbox.send(to, message, true)
  }
  #read(id: RequestId, query: Command, proposer: LogProposer<Command>, now: number): void {
    if (this.#deps.lease.isValid(now) && this.#decided >= proposer.last) return this.#answer(id, query, proposer, now)
    const isIdle = proposer.confirmed().probe === proposer.probe
    this.#reads.add({ id, query, slot: proposer.last, probe: proposer.probe + 1 })
    if (isIdle) this.#probe(proposer, now)
  }
  #answer(id: RequestId, query: Command, { last }: LogProposer<Command>, now: number): void {
    const { clock, learner, outbox } = this.#deps
    outbox.reply(id, { kind: 'read', reply: learner.query(query, clock.timeAt(now), last), age: 0 })
  }

  // ── leading ───────────────────────────────────────────────────────────────────────────────────────────────────
  campaign(ballot: Ballot, now: number): void {
    const { acceptor, learner, lease, limits, member, outbox } = this.#deps
    this.#refuseReads()
    const promise = acceptor.promise(ballot)
    if (promise === undefined) return this.stepDown()
    lease.hold(ballot, now)
    this.#deps.clock.endTerm()
    this.#proposer = new LogProposer(member, ballot, learner.state.members.quorums, limits)
    outbox.persist(promise.record)
    this.#prepare(this.#proposer)
  }
  #prepare(proposer: LogProposer<Command>): void {
    const { learner, member, outbox } = this.#deps
    const { ballot } = proposer
    for (const other of proposer.others) {
      if (!proposer.hasPromised(other)) outbox.send(other, { kind: 'prepare', ballot, decided: this.#decided })
    }
    outbox.send(member, learner.promise(ballot, this.#decided))
  }
  /** True if this replica is a candidate, and the promise is for its ballot. */
  awaits({ ballot }: Promised<Command>): boolean {
    return (
      this.#proposer !== undefined && !this.#proposer.isLeading && compareBallots(this.#proposer.ballot, ballot) === 0
    )
  }
  /**
   * Counts a promise, and starts leading once a quorum has promised. Ignores a promise from a voter that knows more
   * decided slots than this replica has learned.
   */
  promised(from: string, promise: Promised<Command>, now: number): void {
    if (this.#proposer === undefined || !this.awaits(promise) || this.#decided < promise.decided) return
    const proposer = this.#proposer
    const entries = proposer.promised(from, promise, this.#decided)
    if (entries === undefined) return
    this.#deps.outbox.setLeader(this.#deps.member)
    this.#write(proposer, this.#decided + 1, entries)
    this.#deps.clock.startTerm(this.#deps.learner.latestTime(proposer.last), now)
    this.#probe(proposer, now)
  }
  /**
   * Records a voter's acknowledgement, and returns the last slot that a quorum has accepted. Returns undefined if the
   * acknowledgement is not for this replica's current term as leader.
   */
  recordAck(from: string, message: Accepted): number | undefined {
    return this.#proposer?.recordAck(from, message) === true ? this.#proposer.decided() : undefined
  }
  /**
   * After an acknowledgement is applied: sends the voter its next entries, and answers the reads that are confirmed.
   */
  continueAfterAck(from: string, ballot: Ballot, now: number): void {
    const proposer = this.#proposer
    if (proposer === undefined || compareBallots(ballot, proposer.ballot) !== 0) return
    if (from !== this.#deps.member) this.#replicate(proposer, from)
    this.#confirm(proposer, now)
  }
  /** Runs after each heartbeat round in which this replica keeps its ballot. Resends what may have been lost. */
  afterRound(now: number): void {
    const proposer = this.#proposer
    if (proposer === undefined) return
    if (!proposer.isLeading) return this.#prepare(proposer)
    this.#acknowledge(proposer)
    this.#probe(proposer, now)
  }
  #probe(proposer: LogProposer<Command>, now: number): void {
    proposer.startProbe(now)
    this.broadcastProbe()
    this.#confirm(proposer, now)
  }
  /** Sends all voters an empty `accept`, which carries the decided slot and probes whether this replica still leads. */
  broadcastProbe(): void {
    const proposer = this.#proposer
    if (proposer === undefined || !proposer.isLeading) return
    for (const other of proposer.others)
      this.#deps.outbox.send(other, proposer.probeMessage(other, this.#decided), true)
  }
  /**
   * Acts on the latest leadership check (probe) that a quorum has answered: extends the leader's lease, and answers the
   * reads that waited for that check.
   */
  #confirm(proposer: LogProposer<Command>, now: number): void {
    const { probe, askedAt } = proposer.confirmed()
    if (askedAt !== undefined) {
      this.#deps.lease.extend(askedAt)
      this.#deps.freshness.reported(Math.max(this.#decided, proposer.recovered), askedAt, this.#decided)
    }
    for (const { id, query } of this.#reads.take(probe, this.#decided)) this.#answer(id, query, proposer, now)
    if (probe === proposer.probe && this.#reads.lastProbe > probe) this.#probe(proposer, now)
  }

  /** Steps down if `ballot` is later than this replica's own. */
  yieldTo(ballot: Ballot): void {
    if (this.#proposer !== undefined && compareBallots(ballot, this.#proposer.ballot) > 0) this.stepDown()
  }
  stepDown(): void {
    const { clock, lease, member, outbox } = this.#deps
    clock.endTerm()
    this.#proposer = undefined
    if (outbox.leader === member) outbox.setLeader(undefined)
    lease.end()
    this.#refuseReads()
    this.#requests.refuseAll()
  }
  #refuseReads(): void {
    for (const { id } of this.#reads.takeAll()) this.#deps.outbox.reply(id, { kind: 'not-leader', leader: undefined })
  }
}

function unknownEvent(event: never): never {
  throw new TypeError(`an event '${(event as { on: string }).on}' is not known`)
}
