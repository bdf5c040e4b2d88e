// The learner: applies decided entries, takes snapshots, compacts the log, and supplies what other replicas lack.
//
// Invariants:
// - Decided entries are applied at once, in order.
// - The kept snapshot covers at least all slots before the log's first, so any lagging replica can catch up.
import type { Ballot } from '../ballot.ts'
import { type Entry, type Fetch, type Install, type Learn, type Promised, timeAfter } from './messages.ts'
import { Log } from './log.ts'
import type { StoredRecord } from './acceptor.ts'
import type { Vote } from '../decree/messages.ts'
import type { Applied, Snapshot, StateMachine } from './state-machine.ts'
import type { Stored, StoreEffect } from './storage.ts'

export interface LearnerLimits<Command> {
  readonly compactAfter: number
  readonly retain: number
  readonly batch: number
  readonly sizeOf?: (command: Command) => number
  readonly retainFrom?: (snapshot: Snapshot) => number
}

export class Learner<Command, Reply> {
  readonly log: Log<Entry<Command>>
  readonly state: StateMachine<Command, Reply>
  readonly #limits: LearnerLimits<Command>
  #snapshot: Snapshot | undefined
  /**
   * The slot at which taking a snapshot last failed. The next attempt waits for as many slots as it would after a
   * success.
   */
  #failedAt = 0

  constructor(state: StateMachine<Command, Reply>, stored: Stored<Command>, limits: LearnerLimits<Command>) {
    this.state = state
    this.#limits = limits
    this.#snapshot = stored.snapshot
    if (stored.snapshot !== undefined) state.restore(stored.snapshot)
    this.log = new Log(stored.first, stored.votes, stored.decided, stored.damage)
    const { sizeOf } = limits
    if (sizeOf !== undefined) this.log.sizeOf = entry => (entry.kind === 'command' ? sizeOf(entry.command) : 0)
    this.#replay()
  }
  #replay(): void {
    const { log, state } = this
    for (let slot = state.slot + 1; slot <= log.decided; slot++) state.apply(slot, log.at(slot).value)
  }
  get lastSnapshot(): Snapshot | undefined {
    return this.#snapshot
  }

  /** Returns the replica's whole state as a `Stored`, with the given promise. */
  stored(promised: Ballot | undefined): Stored<Command> {
    const { log } = this
    const snapshot = this.state.trySnapshot() ?? this.#snapshot
    const first = (snapshot?.slot ?? 0) + 1
    const votes = log.slice(first, log.end)
    return { ...(promised && { promised }), ...(snapshot && { snapshot }), first, votes, decided: log.decided }
  }
  /** Returns the log time after the slots up to `end`, whether they are decided or not. */
  latestTime(end = this.log.end): number {
    let { time } = this.state
    for (let slot = this.log.decided + 1; slot <= end; slot++) time = Math.max(time, timeAfter(this.log.at(slot).value))
    return time
  }
  /**
   * Answers a read at the log time `time`. The read comes before the undecided entries up to `end`, so it must not see a
   * later time than they will.
   */
  query(command: Command, time: number, end = this.log.end): Reply {
    const next = this.log.decided + 1
    return this.state.query(command, next > end ? time : Math.min(time, this.log.at(next).value.time))
  }
  /** False while the machine refuses snapshots, or the last one has failed. */
  get canCompact(): boolean {
    return this.state.canSnapshot && this.#failedAt <= (this.#snapshot?.slot ?? 0)
  }
  /** Marks the next slot as decided, and applies it. */
  decideNext(): Applied<Reply> {
    const slot = this.log.decided + 1
    this.log.decide(slot)
    return this.state.apply(slot, this.log.at(slot).value)
  }
  /**
   * Writes decided votes from another replica into the in-memory log, and returns the record for the disk; undefined if
   * none extends the log. The caller stores and then applies them.
   */
  learn(
    from: number,
    votes: readonly Vote<Entry<Command>>[],
  ): (StoredRecord<Entry<Command>> & { readonly from: number }) | undefined {
    const next = this.log.decided + 1
    const unlearned = from > next ? [] : votes.slice(next - from)
    if (unlearned.length === 0) return undefined
    this.log.write(next, unlearned)
    return { from: next, votes: unlearned, decided: next + unlearned.length - 1 }
  }
  /** Installs another replica's snapshot. Returns undefined if its slots are already decided here. */
  install(snapshot: Snapshot): StoreEffect<Command> | undefined {
    if (snapshot.slot <= this.log.decided) return undefined
    this.state.restore(snapshot)
    this.log.skip(snapshot.slot)
    this.#snapshot = snapshot
    return { do: 'snapshot', snapshot, first: this.log.first }
  }
  /**
   * Replaces the state with a snapshot of a decided slot, and reapplies the later slots. Undefined if the snapshot is
   * too old.
   */
  rebuild(snapshot: Snapshot): StoreEffect<Command> | undefined {
    if (snapshot.slot < (this.#snapshot?.slot ?? 0)) return undefined
    this.state.restore(snapshot)
    this.#snapshot = snapshot
    this.#replay()
    this.log.drop(snapshot.slot - this.#limits.retain)
    return { do: 'snapshot', snapshot, first: this.log.first }
  }
  /**
   * Takes a snapshot and shortens the log, if at least `slots` slots were decided since the last snapshot. An entry that
   * sets the clock is dropped at once: an older release would apply it differently, but reads the snapshot alike.
   */
  compact(slots = this.#limits.compactAfter): StoreEffect<Command> | undefined {
    const { retain, retainFrom } = this.#limits
    const since = Math.max(this.#snapshot?.slot ?? 0, this.#failedAt)
    const { clockSetAt } = this.state
    const isDue = this.log.decided - since >= slots || clockSetAt > since
    if (!isDue || !this.state.canSnapshot) return undefined
    const snapshot = this.state.trySnapshot()
    if (snapshot === undefined) {
      this.#failedAt = this.log.decided
      return undefined
    }
    this.#snapshot = snapshot
    const needed = this.log.retainable(retainFrom?.(snapshot) ?? Infinity)
    this.log.drop(Math.max(Math.min(snapshot.slot - retain, needed - 1), clockSetAt))
    return { do: 'snapshot', snapshot, first: this.log.first }
  }

  /**
   * Builds a promise with all votes after the candidate's `decided` slot. If some of them are compacted, the caller
   * must send the snapshot first.
   */
  promise(ballot: Ballot, decided: number): Promised<Command> {
    const from = Math.max(decided + 1, this.log.first)
    return { kind: 'promise', ballot, decided: this.log.decided, from, votes: this.log.slice(from, this.log.end) }
  }
  /**
   * Returns the entries or snapshot for a replica that knows the log up to `decided`. Undefined if it lacks nothing.
   */
  answer({ decided }: Pick<Fetch, 'decided'>): Learn<Command> | Install | undefined {
    if (decided >= this.log.decided) return undefined
    if (decided + 1 < this.log.first) return { kind: 'install', snapshot: this.#snapshot! }
    const to = this.log.batchEnd(decided + 1, Math.min(this.log.decided, decided + this.#limits.batch))
    return { kind: 'learn', from: decided + 1, votes: this.log.slice(decided + 1, to), decided: this.log.decided }
  }
}
