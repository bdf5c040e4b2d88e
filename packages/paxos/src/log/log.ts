// A replica's log in memory: the last accepted entry and ballot of each slot, and how far the slots are decided.
//
// Invariants:
// - Slots count from 1, and those from `first` to `end` are present without a gap.
// - Slots up to `decided` never change. Later slots may be accepted again in later ballots.
// - Slots before `first` are in a snapshot: first <= decided + 1.
// - If the disk has lost votes, the log ends before them until all are decided, or accepted in a ballot that is no
//   earlier.
import type { Vote } from '../decree/messages.ts'

/** The gap that a damaged disk has left in a log, and the votes that survive after it. */
export type Damage<Value> = {
  /** The last slot whose vote may be lost. */
  readonly upTo: number
  /** The votes after slot `upTo`. */
  readonly rest: readonly Vote<Value>[]
  /**
   * The last slot that the damaged disk had recorded as decided. It counts only once the lost votes are fetched again.
   */
  readonly decided: number
}

/** The most bytes of values in one message, unless it has only one value. */
const MAX_BATCH_BYTES = 4 * 2 ** 20
/** The most memory that a log spends on slots that only a lagging replica needs. */
const MAX_RETAINED_BYTES = 256 * 2 ** 20
/** An estimate of the memory that a slot takes besides its value. */
const SLOT_BYTES = 512

export class Log<Value> {
  #first: number
  #votes: Vote<Value>[]
  #decided: number
  #damage: Damage<Value> | undefined
  #found = 0
  /** Returns the size of a value in bytes. */
  sizeOf: (value: Value) => number = () => 0

  constructor(first: number, votes: readonly Vote<Value>[], decided: number, damage?: Damage<Value>) {
    this.#first = first
    this.#votes = [...votes]
    this.#decided = decided
    this.#damage = damage
    if (decided < first - 1 || decided > this.end)
      throw new RangeError(`a log of slots ${first} to ${this.end} cannot be decided up to ${decided}`)
  }

  get first(): number {
    return this.#first
  }
  /** The last slot; first - 1 if the log is empty. */
  get end(): number {
    return this.#first + this.#votes.length - 1
  }
  get decided(): number {
    return this.#decided
  }
  /** True if the log has no gap from disk damage. */
  get isWhole(): boolean {
    return this.#damage === undefined
  }
  /** The last slot of the gap from disk damage, or 0. */
  get gapEnd(): number {
    return this.#damage?.upTo ?? 0
  }
  /**
   * After a gap from disk damage is refilled: the last slot that the disk had recorded as decided, which may now be
   * applied. Otherwise 0.
   */
  get found(): number {
    return this.#found
  }
  at(slot: number): Vote<Value> {
    const vote = this.#votes[slot - this.#first]
    if (vote === undefined) throw new RangeError(`slot ${slot} is not among ${this.#first} to ${this.end}`)
    return vote
  }
  /** Returns the votes from `from` to `to`, both inclusive, as far as the log has them. */
  slice(from: number, to: number): Vote<Value>[] {
    return this.#votes.slice(Math.max(0, from - this.#first), Math.max(0, to + 1 - this.#first))
  }
  /** Returns the last slot, up to `to`, of a message that starts at `from`. */
  batchEnd(from: number, to: number): number {
    if (from >= to) return to
    for (let slot = from, bytes = 0; slot <= to; slot++) {
      bytes += this.sizeOf(this.#votes[slot - this.#first]!.value)
      if (bytes > MAX_BATCH_BYTES) return Math.max(from, slot - 1)
    }
    return to
  }
  /** Returns the first slot that the log can afford to keep for a replica that needs those from `needed` on. */
  retainable(needed: number): number {
    let slot = this.#decided
    for (let bytes = 0; slot >= Math.max(needed, this.#first) && bytes < MAX_RETAINED_BYTES; slot--)
      bytes += SLOT_BYTES + this.sizeOf(this.at(slot).value)
    return slot + 1
  }

  /** Writes votes from slot `from` on. Later slots are kept. */
  write(from: number, votes: readonly Vote<Value>[]): void {
    if (from <= this.#decided || from > this.end + 1)
      throw new RangeError(`slot ${from} cannot follow ${this.end}, of which ${this.#decided} are decided`)
    for (const [at, vote] of votes.entries()) this.#votes[from + at - this.#first] = vote
    this.#join()
  }
  decide(slot: number): void {
    if (slot < this.#decided || slot > this.end)
      throw new RangeError(`slot ${slot} cannot be decided: ${this.#decided} are, and ${this.end} is the last`)
    this.#decided = slot
  }
  /** Drops the slots up to `slot`, which a snapshot now covers. */
  drop(slot: number): void {
    if (slot < this.#first) return
    if (slot > this.#decided) throw new RangeError(`slot ${slot} is needed: only ${this.#decided} are decided`)
    this.#votes = this.#votes.slice(slot + 1 - this.#first)
    this.#first = slot + 1
  }
  /** Advances to a snapshot that is ahead of the decided slots. Votes after the snapshot are kept. */
  skip(slot: number): void {
    this.#votes = slot < this.end ? this.#votes.slice(slot + 1 - this.#first) : []
    this.#first = slot + 1
    this.#decided = slot
    this.#join()
  }
  /** Reattaches the surviving votes once the gap from disk damage is filled. */
  #join(): void {
    if (this.#damage === undefined || this.end < this.#damage.upTo) return
    const { upTo, rest, decided } = this.#damage
    this.#damage = undefined
    this.#votes.push(...rest.slice(this.end - upTo))
    this.#found = Math.min(decided, this.end)
  }
}
