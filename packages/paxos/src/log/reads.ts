// Linearizable reads without a log entry (Ongaro: Consensus, 2014, section 6.4). The leader notes the end of its log,
// probes a quorum to confirm that it still leads, and answers once it has applied that much. With a lease it answers at
// once, as no other replica can lead while a quorum honors the lease (Gray, Cheriton: Leases, SOSP 1989).
//
// Invariants:
// - The probe that confirms a read was sent after the read arrived.
// - A leader counts its lease from sending, and voters from receiving. So the leader's ends first, within the stated
//   drift.
import type { Ballot } from '../ballot.ts'
import type { ReadMode, RequestId } from './replica-events.ts'

interface Read<Command> {
  readonly id: RequestId
  readonly query: Command
  /** The slot that must be applied before the read is answered. */
  readonly slot: number
  /** The number of the leadership probe that a quorum must acknowledge before the read is answered. */
  readonly probe: number
}

/** The reads that wait at a leader, in arrival order. */
export class Reads<Command> {
  #waiting: Read<Command>[] = []

  get size(): number {
    return this.#waiting.length
  }
  get lastProbe(): number {
    return this.#waiting.at(-1)?.probe ?? 0
  }
  add(read: Read<Command>): void {
    this.#waiting.push(read)
  }
  /**
   * Removes and returns the reads that may be answered: a quorum has confirmed the leadership (up to check number
   * `probe`) since they arrived, and their slot is applied.
   */
  take(probe: number, applied: number): Read<Command>[] {
    const end = this.#waiting.findIndex(read => read.probe > probe || read.slot > applied)
    return this.#waiting.splice(0, end === -1 ? this.#waiting.length : end)
  }
  takeAll(): Read<Command>[] {
    return this.#waiting.splice(0)
  }
}

/** Both sides of a leader lease: the leader's, and that of a voter that honors it. */
export class Lease {
  readonly #mode: ReadMode
  #heldUntil = -Infinity
  #heldFor: string | undefined = undefined
  #until = -Infinity

  /**
   * After a restart (`hasRestarted`) the voter does not know whose lease it honored, so it refuses all candidates for
   * the duration of one lease.
   */
  constructor(mode: ReadMode, hasRestarted: boolean, now: number) {
    this.#mode = mode
    if (mode !== 'quorum' && hasRestarted) this.#heldUntil = now + mode.lease
  }
  /**
   * On a voter: refuses other candidates than this ballot's leader for one lease from `now`. Does nothing if reads use
   * no lease.
   */
  hold({ node }: Ballot, now: number): void {
    if (this.#mode === 'quorum') return
    this.#heldFor = node
    this.#heldUntil = now + this.#mode.lease
  }
  /** True if this voter must refuse the ballot, because it honors another leader's lease. */
  blocks({ node }: Ballot, now: number): boolean {
    return now < this.#heldUntil && node !== this.#heldFor
  }
  /** Ends both sides of the lease when the members change. That is safe, as the leader learned of the change first. */
  release(): void {
    this.#heldUntil = -Infinity
    this.#until = -Infinity
  }

  /**
   * Extends the leader's lease, counted from `askedAt`, when it sent the leadership check that a quorum has answered.
   */
  extend(askedAt: number): void {
    if (this.#mode === 'quorum') return
    const { lease, drift } = this.#mode
    this.#until = Math.max(this.#until, askedAt + (lease * (1 - drift)) / (1 + drift))
  }
  isValid(now: number): boolean {
    return now < this.#until
  }
  /** Ends the leader's side of the lease. */
  end(): void {
    this.#until = -Infinity
  }
}

/** Bounds the staleness of a replica's state, in ms by its own clock. */
export class Freshness {
  #at = -Infinity
  /** The leader's last decided slot at time `at`. Once this replica has applied it, its state is as fresh as `at`. */
  #next: { readonly decided: number; readonly at: number } | undefined = undefined

  reported(decided: number, askedAt: number, applied: number): void {
    if (this.#next === undefined || decided <= applied) this.#next = { decided, at: askedAt }
    this.applied(applied)
  }
  applied(slot: number): void {
    if (this.#next === undefined || this.#next.decided > slot) return
    this.#at = Math.max(this.#at, this.#next.at)
    this.#next = undefined
  }
  age(now: number): number {
    return Math.max(0, now - this.#at)
  }
}
