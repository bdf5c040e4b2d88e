// A replica of a log: acceptor, learner and, if elected, leader, as a pure step from an event to ordered effects. The
// host has the network, the disk and the clock.
//
// Invariants:
// - An entry is applied in the step in which it is known to be decided, and never before.
// - A replica takes part only in ballots of its own epoch.
// - A leader learns decisions only from its own quorum. If others know more, it is deposed, and heartbeats reveal that.
// - A replica that gives up a ballot leads again only with a later one.
import { type Ballot, compareBallots } from '../ballot.ts'
import { PeerProgress, RollbackCheck } from './rollback.ts'
import { Election, type ElectionView, type Verdict } from './election.ts'
import { Leadership } from './leadership.ts'
import { Learner } from './learner.ts'
import { LogAcceptor } from './acceptor.ts'
import { LogClock } from './log-clock.ts'
import {
  type Accept,
  type Accepted,
  type Alive,
  type ClockReading,
  type Entry,
  type Heartbeat,
  type LogMessage,
  type Prepare,
  type Promised,
  timeAfter,
} from './messages.ts'
import { founders, isVoter } from '../membership.ts'
import type { Vote } from '../decree/messages.ts'
import { Outbox } from './outbox.ts'
import { unknownMessage } from '../paxos-error.ts'
import { Quiescence } from './quiescence.ts'
import { Freshness, Lease } from './reads.ts'
import {
  checkReplicaOptions,
  DEFAULTS,
  type ReplicaEffect,
  type ReplicaEvent,
  type ReplicaOptions,
  type ReplicaStatus,
  type RequestId,
} from './replica-events.ts'
import { Rounds } from './rounds.ts'
import { type Snapshot, StateMachine } from './state-machine.ts'
import { emptyStore, type Stored } from './storage.ts'

/** How long a quiescent replica holds a stale read while it asks the leader whether its state is current. */
const STALE_READ_WAIT_MS = 20

/**
 * One replica of a log that several nodes agree on (Multi-Paxos). It has no network, disk or clock: the host calls
 * `step(event, now)` and carries out the effects that it returns. docs/cluster/paxos.md explains how.
 */
export class Replica<Command, Reply> {
  readonly #options: ReplicaOptions<Command, Reply> & typeof DEFAULTS
  readonly #member: string
  readonly #learner: Learner<Command, Reply>
  readonly #acceptor: LogAcceptor<Entry<Command>>
  readonly #election: Election
  readonly #clock: LogClock
  readonly #lease: Lease
  readonly #freshness = new Freshness()
  readonly #outbox = new Outbox<Command, Reply>()
  readonly #leadership: Leadership<Command, Reply>
  readonly #rounds: Rounds
  /** Set if the replica is one of many, and runs rounds of heartbeats only on demand. */
  readonly #quiescence: Quiescence | undefined
  /** The stale reads that a quiescent replica holds, oldest first. */
  readonly #staleReads: { readonly id: RequestId; readonly query: Command; readonly until: number }[] = []
  readonly #rollback: RollbackCheck
  readonly #progress = new PeerProgress()
  /** If the replica started from a copied disk or a restored backup, the last decided slot on that disk. */
  readonly #copied: number | undefined
  /**
   * The last decided slot at the start of this heartbeat round and (next field) of the previous one, to detect that
   * this replica has stalled and must fetch entries.
   */
  #decidedAtRound = -1
  #decidedAtLastRound = -1
  /** True if the last heartbeat round found no leader, although the round before it did. */
  #isMissed = false
  /**
   * True if another replica, as leader, has sent this one an `accept` in the current heartbeat round. `#wasLed` is the
   * same for the previous round.
   */
  #isLed = false
  #wasLed = false
  /** True if the next heartbeats must make the other replicas leave idle mode, in which heartbeats are rare. */
  #wakesOthers = false
  /** The heartbeat of the current round. */
  #heartbeat: Heartbeat | undefined = undefined
  /** The last decided slot when this replica last sent a `fetch` in this round, or -1. Prevents duplicate fetches. */
  #fetched = -1
  /** While true, the replica votes but is no candidate for leader. The code that drives the replica sets it. */
  abstains = false
  /** While true, `compactAfter` causes no snapshot. A host sets it while a large snapshot waits for its disk. */
  defersCompaction = false

  /** Starts from `options.stored`. Throws `bad-members` and `bad-quorum`. */
  constructor(options: ReplicaOptions<Command, Reply>, now: number) {
    checkReplicaOptions(options)
    const { member, machine, sessions, stored = emptyStore, reads = 'quorum' } = options
    const given = Object.entries(options).filter(([, value]) => value !== undefined)
    this.#options = { ...DEFAULTS, ...(Object.fromEntries(given) as typeof options) }
    this.#member = member
    const state = new StateMachine(machine, founders(options.founders, options.quorums), sessions)
    this.#learner = new Learner(state, stored, this.#options)
    this.#acceptor = new LogAcceptor(this.#learner.log, stored.promised)
    const isNew = stored === emptyStore
    const isFirst = isNew && options.founders[0] === member
    this.#rollback = new RollbackCheck(stored.isCopy === true)
    this.#copied = stored.isCopy === true ? stored.decided : undefined
    this.#election = new Election(member, stored.promised, isFirst, stored.isCopy === true ? Math.floor(now) : 0)
    this.#lease = new Lease(reads, stored.promised !== undefined, now)
    const { log } = this.#learner
    this.#clock = new LogClock(
      {
        member,
        voters: () => state.members.quorums.members,
        latest: () => this.#learner.latestTime(),
        // a restored log has lost leases anyway, and must not continue from the time of its backup
        mayHoldLeases: () => !this.isRestored && machine.mayHoldLeases?.(log.decided === log.end) === true,
      },
      options.storedAge,
      now,
    )
    this.#leadership = new Leadership({
      member,
      learner: this.#learner,
      acceptor: this.#acceptor,
      clock: this.#clock,
      lease: this.#lease,
      freshness: this.#freshness,
      outbox: this.#outbox,
      limits: this.#options,
    })
    this.#quiescence = options.silenceOf && new Quiescence(this.#options.electionTimeout, now)
    const mayIdle = reads === 'quorum' && this.#quiescence === undefined
    // in a new log, the other replicas wait for the first founder, which may start a little later
    this.#rounds = new Rounds(this.#options.electionTimeout, now, isFirst || !isNew, mayIdle)
  }

  /** When to call `step` with a `tick` next, by the same clock as `now`. */
  get deadline(): number {
    if (this.#quiescence === undefined) return this.#rounds.next
    const { until = this.#rounds.next, checkAt } = this.#quiescence
    return Math.min(until, checkAt, this.#staleReads[0]?.until ?? Infinity)
  }
  /** Whether the log has entries that this replica does not know to be decided. */
  get hasUndecided(): boolean {
    return this.#decided < this.#learner.log.end
  }
  /** Whether this replica leads. */
  get isLeading(): boolean {
    return this.#leadership.isLeading
  }
  /** Whether this replica leads, but has not yet applied everything that earlier leaders may have decided. */
  get isCatchingUp(): boolean {
    return this.#leadership.isCatchingUp
  }
  /** Whether this replica is a voter that reached neither a quorum nor a leader in the last round of heartbeats. */
  get lacksQuorum(): boolean {
    return this.#isVoter && !this.#election.reachesQuorum && !this.#wasLed && !this.#election.isFollowing
  }
  /** The replica that leads, as far as this one knows. */
  get leader(): string | undefined {
    return this.#outbox.leader
  }
  /** The timestamp that a log entry would get if it were proposed now. Replicas use it in place of their own clocks. */
  logTime(now: number): number {
    return this.#clock.timeAt(now)
  }
  /** The age of the log's latest timestamp, for the `storedAge` of a later incarnation. */
  clockReading(now: number): ClockReading {
    return this.#clock.reading(now)
  }
  /** The replica's whole state, on disk or not, from which another incarnation can start. */
  get stored(): Stored<Command> {
    return this.#learner.stored(this.#acceptor.promised)
  }
  /** The last slot that this replica knows to be decided. */
  get decided(): number {
    return this.#decided
  }
  /** The same as `status.voters`, but cheaper. */
  get voters(): readonly string[] {
    return this.#learner.state.members.quorums.members
  }
  /** The same as `status.isWhole`, but cheaper. */
  get isWhole(): boolean {
    return this.#learner.log.isWhole && this.#rollback.isSure
  }
  /** Whether all voters have started from copied disks, as after a restore, which may have lost decided entries. */
  get isRestored(): boolean {
    return this.#copied !== undefined && this.#rollback.areAllCopies
  }
  /** The latest snapshot that this replica has taken or received. */
  get lastSnapshot(): Snapshot | undefined {
    return this.#learner.lastSnapshot
  }
  /** The replica's role, its leader, the voters, and the extent of its log. */
  get status(): ReplicaStatus {
    const { epoch, quorums, growsTo } = this.#learner.state.members
    const { ballot, isLeading, acked } = this.#leadership
    const other = this.#isVoter ? 'follower' : 'learner'
    const needsSlot = Math.max(this.#rollback.lacksUpTo, this.#learner.log.gapEnd)
    return {
      role: isLeading ? 'leader' : ballot === undefined ? other : 'candidate',
      leader: this.#outbox.leader,
      promised: this.#acceptor.promised,
      epoch,
      voters: quorums.members,
      ...(growsTo !== undefined && { growsTo }),
      decided: this.#learner.log.decided,
      first: this.#learner.log.first,
      last: this.#learner.log.end,
      isWhole: this.isWhole,
      ...(needsSlot > 0 && { needsSlot }),
      sessions: this.#learner.state.sessions,
      acked,
    }
  }

  /**
   * Handles one event, and returns the effects to carry out. `now` is in ms, by one clock that does not jump during an
   * incarnation. A jump costs time; with a lease it can make reads stale (`ReadMode`).
   */
  step(event: ReplicaEvent<Command>, now: number): ReplicaEffect<Command, Reply>[] {
    const quiescence = this.#quiescence
    if (quiescence !== undefined) this.#requestRounds(quiescence, event, now)
    else if (wantsLog(event)) this.#wake(now)
    if (event.on === 'message') this.#receive(event.from, event.message, now)
    else if (event.on === 'tick') this.#tick(now)
    else if (event.on === 'gone') this.#gone(event.member, now)
    else if (event.on === 'read' && event.isStale === true) {
      if (quiescence === undefined) this.#answerStale(event, now)
      else this.#staleReads.push({ ...event, until: now + (this.#election.isFollowing ? STALE_READ_WAIT_MS : 0) })
    } else if (event.on !== 'wanted') this.#leadership.handleRequest(event, now)
    if (!this.#rollback.isSure) this.#checkRollback()
    this.#leadership.propose(now)
    if (quiescence !== undefined) this.#runTimers(quiescence, now)
    return this.#outbox.take()
  }
  #answerStale({ id, query }: { readonly id: RequestId; readonly query: Command }, now: number): void {
    const reply = this.#learner.query(query, this.#clock.timeAt(now))
    this.#outbox.reply(id, { kind: 'read', reply, age: this.#freshness.age(now) })
  }

  /**
   * Repeats the heartbeat of a running round for a member that has a new address. With `silenceOf`, the round would
   * otherwise wait seconds for the answer, as that member's host is alive. Returns the effects to carry out.
   */
  reconnected(member: string): ReplicaEffect<Command, Reply>[] {
    const isRunning = this.#quiescence !== undefined && this.#quiescence.until === undefined
    if (isRunning && this.#heartbeat !== undefined && this.#election.answerOf(member) === undefined)
      this.#outbox.send(member, this.#heartbeat, true)
    return this.#outbox.take()
  }
  /** Takes a snapshot now, if anything has been decided since the last one. Returns the effects to carry out. */
  snapshot(): ReplicaEffect<Command, Reply>[] {
    const effect = this.#learner.compact(1)
    return effect === undefined ? [] : [effect]
  }
  /**
   * Replaces this replica's state with another replica's snapshot, even one of a slot that is already applied here. A
   * host uses it to repair a state that has diverged. Returns the effects to carry out.
   */
  replaceState(snapshot: Snapshot, now: number): ReplicaEffect<Command, Reply>[] {
    if (snapshot.slot <= this.#decided) {
      const effect = this.#learner.rebuild(snapshot)
      if (effect !== undefined) this.#outbox.add(effect)
    } else if (!this.#leadership.isLeading) this.#install(snapshot, now)
    return this.#outbox.take()
  }

  // ── messages ──────────────────────────────────────────────────────────────────────────────────────────────────
  get #decided(): number {
    return this.#learner.log.decided
  }
  get #epoch(): number {
    return this.#learner.state.members.epoch
  }
  get #isVoter(): boolean {
    return isVoter(this.#learner.state.members, this.#member)
  }
  get #view(): ElectionView {
    const { log, state } = this.#learner
    const { promised } = this.#acceptor
    const { members } = state
    const { isWhole } = this
    return { members, promised, leads: this.#leadership.ballot, decided: log.decided, isWhole, abstains: this.abstains }
  }
  #receive(from: string, message: LogMessage<Command>, now: number): void {
    switch (message.kind) {
      case 'prepare':
        return this.#onPrepare(from, message, now)
      case 'promise':
        return this.#onPromise(from, message, now)
      case 'accept':
        return this.#onAccept(from, message, now)
      case 'accepted':
        return this.#onAccepted(from, message, now)
      case 'heartbeat':
        this.#leadership.requests.seen(from, message.decided, now)
        this.#outbox.send(from, this.#answer(from, message.round, now), true)
        // the sender may be ahead, and may be a voter that this replica does not know yet
        return this.#fetchIfBehind(from, message.decided)
      case 'alive':
        return this.#onAlive(from, message, now)
      case 'fetch':
        return this.#catchUp(from, message.decided)
      case 'learn': {
        // a leader has proposed its own entries for these slots, and must not overwrite them
        if (this.#leadership.isLeading) return
        this.#learn(message.from, message.votes, now)
        return this.#decided < message.decided ? this.#fetch(from) : undefined
      }
      case 'install':
        return this.#leadership.isLeading ? undefined : this.#install(message.snapshot, now)
      default:
        return unknownMessage(message)
    }
  }

  #onPrepare(from: string, { ballot, decided }: Prepare, now: number): void {
    if (from !== this.#member) this.#progress.note(from, ballot)
    if (!this.#isOfThisEpoch(from, ballot, decided) || this.#lease.blocks(ballot, now)) return
    // a replica whose disk has lost votes makes no promise, as a promise must report all its votes
    if (!this.isWhole) return
    const promise = this.#acceptor.promise(ballot)
    if (promise === undefined) return
    this.#leadership.yieldTo(ballot)
    this.#outbox.persist(promise.record)
    const { log } = this.#learner
    // a candidate that lacks more than one message holds must catch up first; it repeats its `prepare` each round
    if (log.batchEnd(Math.max(decided + 1, log.first), log.decided) < log.decided) return this.#catchUp(from, decided)
    if (decided + 1 < log.first) this.#catchUp(from, decided)
    this.#outbox.send(from, { ...this.#learner.promise(ballot, decided), clock: this.#clock.reading(now) })
  }
  #onPromise(from: string, promise: Promised<Command>, now: number): void {
    if (from !== this.#member) this.#progress.note(from, promise.ballot)
    if (!this.#leadership.awaits(promise)) return
    this.#learn(promise.from, promise.votes.slice(0, Math.max(0, promise.decided + 1 - promise.from)), now)
    if (from !== this.#member) this.#clock.receive(from, promise.clock, now)
    this.#leadership.promised(from, promise, now)
    if (this.#leadership.isLeading) this.#election.won()
    this.#leadership.adjustClock(now)
  }
  #onAccept(from: string, { ballot, from: slot, entries, decided, probe }: Accept<Command>, now: number): void {
    if (!this.#isOfThisEpoch(from, ballot, decided) || this.#rollback.asks) return
    const answer = this.#acceptor.accept(ballot, slot, entries)
    if (answer === undefined) return
    this.#leadership.yieldTo(ballot)
    this.#isLed ||= from !== this.#member
    this.#lease.hold(ballot, now)
    this.#outbox.setLeader(ballot.node)
    if (this.#quiescence !== undefined && this.#mayQuiesce && this.#election.follow(ballot)) this.#quiesce(true, now)
    const { record, upTo, isMissing } = answer
    // entries may be hours old if they are decided already, or if a new leader repeats them before its first probe
    if (record?.votes !== undefined && upTo > decided && probe > 0) this.#clock.observe(timeAfter(entries.at(-1)!), now)
    this.#outbox.persist(record)
    this.#outbox.send(from, { kind: 'accepted', ballot, upTo, isMissing, probe })
    this.#decide(Math.min(decided, upTo), now)
  }
  #onAccepted(from: string, message: Accepted, now: number): void {
    if (from !== this.#member) this.#progress.note(from, message.ballot, message.upTo)
    const decided = this.#leadership.recordAck(from, message)
    if (decided === undefined) return
    const { isCatchingUp } = this.#leadership
    this.#decide(decided, now)
    this.#leadership.continueAfterAck(from, message.ballot, now)
    if (isCatchingUp) this.#leadership.adjustClock(now)
  }
  /** True if this replica may vote in the ballot's epoch. If the epochs differ, helps the lagging side to catch up. */
  #isOfThisEpoch(from: string, { epoch = 0 }: Ballot, decided: number): boolean {
    if (epoch > this.#epoch) this.#fetch(from)
    if (epoch < this.#epoch) this.#catchUp(from, decided)
    return epoch === this.#epoch && this.#isVoter
  }

  // ── learning ──────────────────────────────────────────────────────────────────────────────────────────────────
  #decide(to: number, now: number): void {
    const upTo = Math.max(to, this.#learner.log.found)
    while (this.#decided < upTo) {
      const epoch = this.#epoch
      this.#leadership.requests.applied(this.#decided + 1, this.#learner.decideNext())
      // the voters are to compact such an entry away at once, too
      if (this.#learner.state.clockSetAt === this.#decided) this.#leadership.broadcastProbe()
      if (this.#epoch !== epoch) this.#enterEpoch(now)
    }
    this.#freshness.applied(this.#decided)
    const snapshot = this.#learner.compact(this.defersCompaction ? Infinity : undefined)
    if (snapshot !== undefined) this.#outbox.add(snapshot)
  }
  #learn(from: number, votes: readonly Vote<Entry<Command>>[], now: number): void {
    const record = this.#learner.learn(from, votes)
    this.#outbox.persist(record)
    if (record !== undefined) this.#decide(record.decided, now)
  }
  #install(snapshot: Snapshot, now: number): void {
    const epoch = this.#epoch
    const effect = this.#learner.install(snapshot)
    if (effect === undefined) return
    this.#outbox.add(effect)
    this.#freshness.applied(this.#decided)
    if (this.#epoch !== epoch) this.#enterEpoch(now)
    this.#decide(this.#decided, now)
  }
  #catchUp(to: string, decided: number): void {
    const lacking = this.#learner.answer({ decided })
    if (lacking !== undefined) this.#outbox.send(to, lacking)
  }
  #fetch(from: string): void {
    if (this.#fetched === this.#decided) return
    this.#fetched = this.#decided
    this.#outbox.send(from, { kind: 'fetch', decided: this.#decided })
  }

  /** Starts the epoch of new members. The previous leader continues if it is still a voter, or else is replaced at once. */
  #enterEpoch(now: number): void {
    const { isLeading } = this.#leadership
    this.#leadership.broadcastProbe()
    this.#outbox.add({ do: 'members', members: this.#learner.state.members })
    this.#lease.release()
    this.#quiescence?.requestLeader(now)
    this.#clock.forgetNonVoters()
    this.#progress.keep(this.#learner.state.members)
    if (!this.#rollback.isSure) this.#rollback.begin()
    const ballot = this.#election.begin(this.#epoch, isLeading && this.#isVoter)
    if (ballot === undefined) this.#leadership.stepDown()
    else this.#leadership.campaign(ballot, now)
    const { leader } = this.#outbox
    if (leader === undefined || !this.#isVoter || this.voters.includes(leader)) return
    if (this.#quiescence !== undefined) this.#quiescence.until = undefined
    this.#rounds.hurry(now)
    this.#wakesOthers = true
    this.#startRound(now)
  }

  // ── rounds of heartbeats ──────────────────────────────────────────────────────────────────────────────────────
  #tick(now: number): void {
    // the check whether this replica's disk is an old copy needs every voter's heartbeat answer, so leave idle mode
    if (this.#rollback.asks) this.#rounds.wake(now)
    if (this.#quiescence?.until !== undefined) return
    const isSettled = this.#election.isSettled(this.#view)
    const isDue = now >= this.#rounds.next
    if (!this.#rounds.isOver(now, isSettled, !isSettled && this.#awaitsBusyHost)) {
      if (isDue && this.#quiescence !== undefined) this.#rounds.awaitAnswer(now)
      return
    }
    this.#endRound(now)
    this.#leadership.adjustClock(now)
    if (this.#quiescence?.until === undefined) this.#startRound(now)
  }
  #startRound(now: number): void {
    this.#wasLed = this.#isLed
    this.#isLed = false
    this.#fetched = -1
    ;[this.#decidedAtLastRound, this.#decidedAtRound] = [this.#decidedAtRound, this.#decided]
    this.#rounds.begin(now)
    this.#heartbeat = this.#election.startRound(this.#decided, this.#wakesOthers)
    this.#wakesOthers = false
    const others = new Set([...this.#learner.state.members.quorums.members, ...(this.#options.contacts ?? [])])
    others.delete(this.#member)
    for (const other of others) this.#outbox.send(other, this.#heartbeat, true)
  }
  /** Leaves idle mode, in which heartbeats are rare for lack of requests, by starting a heartbeat round at once. */
  #wake(now: number): void {
    if (!this.#rounds.wake(now)) return
    this.#wakesOthers = true
    this.#tick(now)
  }
  #gone(member: string, now: number): void {
    // a leader of less than one round is known from its `accept` messages, but the election does not follow it yet
    if (this.#election.gone(member, this.#outbox.leader === member)) {
      this.#rounds.hurry(now)
      // judge by the answers of the last round, however old, so that the next leader campaigns at once
      if (this.#quiescence !== undefined) this.#quiescence.until = undefined
    }
    this.#tick(now)
  }
  #endRound(now: number): void {
    const { isFollowing } = this.#election
    const verdict = this.#election.judge(this.#view)
    const { ballot } = this.#leadership
    const goesOn = ballot !== undefined && compareBallots(verdict.ballot, ballot) === 0
    if (ballot !== undefined && !goesOn) this.#leadership.stepDown()
    const isMissedAgain = this.#isMissed && verdict.kind === 'none'
    this.#isMissed = isFollowing && verdict.kind === 'none'
    if (this.#quiescence !== undefined && this.#tryQuiesce(this.#quiescence, verdict, now)) return
    // a leader that misses one heartbeat round may only be busy; after two, hurry the election of the next
    if (isMissedAgain) return this.#rounds.hurry(now)
    if (verdict.kind === 'none') return void this.#rounds.wake(now)
    this.#rounds.endShortRounds()
    if (verdict.kind === 'follow') return this.#outbox.setLeader(verdict.ballot.node)
    if (goesOn) this.#leadership.afterRound(now)
    else this.#leadership.campaign(verdict.ballot, now)
  }
  #onAlive(from: string, alive: Alive, now: number): void {
    this.#rounds.answered(this.#election.recordAnswer(from, alive), now)
    const { epoch, ballot, stands, follows, decided } = alive
    if (stands && compareBallots(follows, ballot) === 0) {
      this.#freshness.reported(decided, this.#rounds.at, this.#decided)
      // a non-voter receives no `accept`, so it learns the leader only from heartbeat answers
      if (!this.#isVoter && epoch >= this.#epoch) this.#outbox.setLeader(from)
    }
    this.#fetchIfBehind(from, decided, epoch)
    this.#detectRollback(from, alive)
    this.#clock.receive(from, alive.clock, now)
    this.#leadership.adjustClock(now)
  }
  #answer(to: string, round: number, now: number): Alive {
    const heard = this.#progress.of(to)
    // a copy that has caught up with an original counts as one, or restores in turn would look like a restore of all
    const isCopy = this.#copied === this.#decided && (!this.#rollback.isSure || this.isRestored)
    return {
      ...this.#election.answer(round, this.#view),
      last: this.#learner.log.end,
      clock: this.#clock.reading(now),
      ...(isCopy && { isCopy }),
      ...(heard && { heard }),
    }
  }

  // ── rounds on demand (quiescence.ts) ──────────────────────────────────────────────────────────────────────────
  /** A learner, and a replica that lacks data or must give up leading, depend on their rounds. */
  get #mayQuiesce(): boolean {
    return this.#isVoter && this.isWhole && !this.abstains
  }
  /** True if the round lacks an answer that the leader's term depends on, from a host that answers in other logs. */
  get #awaitsBusyHost(): boolean {
    if (this.#quiescence === undefined || !this.#election.isFollowing) return false
    const { leader } = this
    const isFollower = this.#leadership.ballot === undefined && leader !== undefined
    // a leader that steps down is replaced for sure, so it bears a whole timeout of silence
    const isAwaited = (member: string): boolean =>
      this.#election.answerOf(member) === undefined && this.#isHostAlive(member, isFollower ? 0.5 : 1)
    return isFollower ? isAwaited(leader) : this.voters.some(isAwaited)
  }
  #isHostAlive(member: string | undefined, withinTimeouts: number): boolean {
    const { silenceOf, electionTimeout } = this.#options
    return member !== undefined && member !== this.#member && silenceOf!(member) < withinTimeouts * electionTimeout
  }
  #requestRounds(quiescence: Quiescence, event: ReplicaEvent<Command>, now: number): void {
    const { electionTimeout, reads = 'quorum' } = this.#options
    if (event.on === 'tick') return
    if (event.on === 'message') {
      if (event.message.kind === 'prepare') quiescence.requestLeader(now)
      else if (event.message.kind === 'heartbeat' && event.message.stirs === true) quiescence.requestRound(now)
    } else if (event.on === 'gone' || event.on === 'reconfigure') {
      this.#wakesOthers = true // a change of members needs a recent heartbeat from each voter
      quiescence.requestLeader(now)
    } else if (event.on === 'read' && (event.isStale === true || (reads !== 'quorum' && this.isLeading))) {
      // a round renews the age of the state, and the lease
      if (now - this.#rounds.at >= electionTimeout / 2) quiescence.requestRound(now)
    } else if (!this.isLeading && !(this.#election.isFollowing && this.#isHostAlive(this.leader, 0.1)))
      quiescence.requestLeader(now)
  }
  #runTimers(quiescence: Quiescence, now: number): void {
    const leadership = this.#leadership
    if (now >= quiescence.checkAt) {
      quiescence.checkAt = Infinity
      if (leadership.awaitsQuorum && this.#decided === quiescence.decidedBefore) quiescence.requestLeader(now)
      else if (this.#decided > quiescence.announced) {
        quiescence.announced = this.#decided
        leadership.afterRound(now)
      }
    }
    const mustCheck = leadership.awaitsQuorum || (this.isLeading && this.#decided > quiescence.announced)
    if (mustCheck && quiescence.checkAt === Infinity) quiescence.scheduleCheck(this.#decided, now)
    if (quiescence.until !== undefined && (now >= quiescence.until || !this.#mayQuiesce)) {
      quiescence.until = undefined
      leadership.afterRound(now)
      this.#startRound(now)
    }
    const isFresh = this.#freshness.age(now) <= this.#options.electionTimeout
    if (this.#staleReads.length > 0 && (isFresh || now >= this.#staleReads[0]!.until))
      for (const read of this.#staleReads.splice(0)) this.#answerStale(read, now)
  }
  /** After a round: stops the rounds if the log has a leader, or nobody needs one. Otherwise asks the others to join in. */
  #tryQuiesce(quiescence: Quiescence, { kind, ballot }: Verdict, now: number): boolean {
    if (this.#isMissed) quiescence.requestLeader(now)
    const isLed =
      kind === 'follow'
        ? this.leader === ballot.node &&
          compareBallots(ballot, this.#acceptor.promised) === 0 &&
          this.#decided >= this.#election.answerOf(ballot.node)!.decided
        : this.isLeading
    if (!isLed && (kind === 'lead' || quiescence.needsLeader(this.#election.reachesQuorum, now)))
      this.#wakesOthers = this.#isVoter
    else if (!this.#mayQuiesce) this.#wakesOthers = this.#isVoter && this.#election.reachesQuorum
    else if (!this.#wakesOthers) this.#quiesce(isLed, now)
    return quiescence.until !== undefined
  }
  #quiesce(hasLeader: boolean, now: number): void {
    this.#isMissed = false
    this.#rounds.endShortRounds()
    this.#quiescence!.enter(hasLeader, now)
  }

  // ── detecting a disk that was rolled back ─────────────────────────────────────────────────────────────────────
  #detectRollback(from: string, alive: Alive): void {
    const { log } = this.#learner
    const { promised } = this.#acceptor
    const { heard } = alive
    // the peer has seen a later promise or vote from this replica than its disk holds; unless the log is known to be
    // damaged, the disk was rolled back
    const isBehind = heard !== undefined && (compareBallots(heard.ballot, promised) > 0 || heard.upTo > log.end)
    if (isBehind && log.isWhole && this.#rollback.isSure) {
      this.#leadership.stepDown()
      this.#rollback.begin()
    }
    if (this.#election.isOfThisIncarnation(alive)) this.#rollback.recordAnswer(from, alive)
  }
  /**
   * Re-evaluates whether this replica still lacks promises or votes that its disk lost, as by a restored backup. Runs
   * after each step, which may have supplied them.
   */
  #checkRollback(): void {
    const { log, state } = this.#learner
    const { promised } = this.#acceptor
    const upTo = promised === undefined ? log.decided : this.#acceptor.upTo(promised)
    const local = { member: this.#member, members: state.members, promised, end: log.end, upTo }
    const latest = this.#rollback.judge(local)
    if (latest !== undefined) this.#outbox.persist(this.#acceptor.promise(latest)?.record)
    if (this.#rollback.isSure) this.#outbox.persist({ decided: log.decided, isSure: true })
  }

  /**
   * Fetches entries from a replica that is ahead. A voter normally gets them from its leader, and fetches only if it
   * stalls.
   */
  #fetchIfBehind(from: string, decided: number, epoch = this.#epoch): void {
    if (this.#leadership.isLeading || decided <= this.#decided) return
    if (epoch > this.#epoch || !this.#isVoter || this.#decided === this.#decidedAtLastRound) this.#fetch(from)
  }
}

/**
 * True if the event should wake an idle log: a request, or a message about an election or new entries. Ticks and
 * routine heartbeats do not.
 */
function wantsLog<Command>(event: ReplicaEvent<Command>): boolean {
  if (event.on !== 'message') return event.on !== 'tick'
  const { message } = event
  switch (message.kind) {
    case 'heartbeat':
      return message.stirs === true
    case 'accept':
      return message.entries.length > 0
    case 'accepted':
    case 'alive':
      return false
    default:
      return true
  }
}
