// A learner: applies what is decided, takes snapshots, forgets what they hold, and tells others what they lack.
//
// Invariants: what is decided is applied at once, in order. A snapshot is kept that reaches at least to the slot in
// front of the log's first one, so that a replica that knows less than that can be given it.
import type { Ballot } from '../ballot.ts'
import type { Entry, Fetch, Install, Learn, Promised } from './messages.ts'
import { Log } from './log.ts'
import type { StoredRecord } from './acceptor.ts'
import type { Vote } from '../decree/messages.ts'
import type { Applied, Snapshot, StateMachine } from './state-machine.ts'
import type { Stored, StoreEffect } from './storage.ts'

export interface LearnerLimits {
  readonly compactAfter: number
  readonly retain: number
  readonly batch: number
}

export class Learner<Command, Reply> {
  readonly log: Log<Entry<Command>>
  readonly state: StateMachine<Command, Reply>
  readonly #limits: LearnerLimits
  #snapshot: Snapshot | undefined
  /** When the last entry was applied, if it was decided just then. */
  #seenAt: number | undefined = undefined
  /** The last slot that an earlier life has accepted: its entries may be hours old when they are decided. */
  readonly #storedEnd: number
  /** The slot at which a snapshot has last failed. The next attempt waits as long as after one that has worked. */
  #failedAt = 0

  constructor(state: StateMachine<Command, Reply>, stored: Stored<Command>, limits: LearnerLimits) {
    this.state = state
    this.#limits = limits
    this.#snapshot = stored.snapshot
    if (stored.snapshot !== undefined) state.restore(stored.snapshot)
    this.log = new Log(stored.first, stored.votes, stored.decided, stored.damage)
    this.#storedEnd = this.log.end
    this.#replay()
  }
  #replay(): void {
    const { log, state } = this
    for (let slot = state.slot + 1; slot <= log.decided; slot++) state.apply(slot, log.at(slot).value)
  }
  get lastSnapshot(): Snapshot | undefined {
    return this.#snapshot
  }

  /** All that this replica knows, with what it has promised. */
  stored(promised: Ballot | undefined): Stored<Command> {
    const { log } = this
    const snapshot = this.state.trySnapshot() ?? this.#snapshot
    const first = (snapshot?.slot ?? 0) + 1
    const votes = log.slice(first, log.end)
    return { ...(promised && { promised }), ...(snapshot && { snapshot }), first, votes, decided: log.decided }
  }
  /**
   * What a leader writes as the time now: log time goes on from the last entry by as much as has gone by here since,
   * whatever the clocks of several leaders say of the time of day, which it approaches by a thousandth. A replica that
   * has not seen that entry come has nothing to go by but its own clock.
   */
  timeAt(now: number): number {
    if (this.#seenAt === undefined) return now
    const passed = Math.max(0, now - this.#seenAt)
    const time = this.state.time + passed
    return time + Math.max(-passed / 1_000, Math.min(passed / 1_000, now - time))
  }
  /** Whether log time goes on from an entry that it has seen come, and not by its own clock. */
  get followsLogTime(): boolean {
    return this.#seenAt !== undefined
  }
  /** The next slot is decided. `now`: undefined where that was long ago, perhaps. */
  decideNext(now?: number): Applied<Reply> {
    const slot = this.log.decided + 1
    this.#seenAt = slot > this.#storedEnd ? now : undefined
    this.log.decide(slot)
    return this.state.apply(slot, this.log.at(slot).value)
  }
  /** These slots are decided: takes over those that are next, to be stored and then applied. */
  learn(
    from: number,
    votes: readonly Vote<Entry<Command>>[],
  ): (StoredRecord<Entry<Command>> & { readonly from: number }) | undefined {
    const next = this.log.decided + 1
    const news = from > next ? [] : votes.slice(next - from)
    if (news.length === 0) return undefined
    this.log.write(next, news)
    return { from: next, votes: news, decided: next + news.length - 1 }
  }
  /** Undefined: it is known already. */
  install(snapshot: Snapshot): StoreEffect<Command> | undefined {
    if (snapshot.slot <= this.log.decided) return undefined
    this.state.restore(snapshot)
    this.#seenAt = undefined
    this.log.skip(snapshot.slot)
    this.#snapshot = snapshot
    return { do: 'snapshot', snapshot, first: this.log.first }
  }
  /** Replaces the state by a snapshot of a decided slot, and applies the later slots again. Undefined: it is too old. */
  rebuild(snapshot: Snapshot): StoreEffect<Command> | undefined {
    if (snapshot.slot < (this.#snapshot?.slot ?? 0)) return undefined
    this.state.restore(snapshot)
    this.#snapshot = snapshot
    this.#replay()
    this.log.drop(snapshot.slot - this.#limits.retain)
    return { do: 'snapshot', snapshot, first: this.log.first }
  }
  /** A snapshot, if at least `slots` slots have been decided since the last one. */
  compact(slots = this.#limits.compactAfter): StoreEffect<Command> | undefined {
    const { retain } = this.#limits
    const since = Math.max(this.#snapshot?.slot ?? 0, this.#failedAt)
    if (this.log.decided - since < slots || !this.state.canSnapshot) return undefined
    const snapshot = this.state.trySnapshot()
    if (snapshot === undefined) {
      this.#failedAt = this.log.decided
      return undefined
    }
    this.#snapshot = snapshot
    this.log.drop(snapshot.slot - retain)
    return { do: 'snapshot', snapshot, first: this.log.first }
  }

  /** A promise to who knows so much: all votes behind that, or behind the snapshot, which it has to be given first. */
  promise(ballot: Ballot, decided: number): Promised<Command> {
    const from = Math.max(decided + 1, this.log.first)
    return { kind: 'promise', ballot, decided: this.log.decided, from, votes: this.log.slice(from, this.log.end) }
  }
  /** What a replica lacks that knows so much; undefined: nothing that is known here. */
  answer({ decided }: Pick<Fetch, 'decided'>): Learn<Command> | Install | undefined {
    if (decided >= this.log.decided) return undefined
    if (decided + 1 < this.log.first) return { kind: 'install', snapshot: this.#snapshot! }
    const to = Math.min(this.log.decided, decided + this.#limits.batch)
    return { kind: 'learn', from: decided + 1, votes: this.log.slice(decided + 1, to), decided: this.log.decided }
  }
}
