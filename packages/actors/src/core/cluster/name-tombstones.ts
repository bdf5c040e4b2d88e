// Remembers which named actors have just stopped or left, so that a notice of an earlier move is ignored if it comes
// late. That notice would enter the name again.
//
// Invariants:
// - A tombstone lasts for at least PERIOD_MS.
// - Only new tombstones push out old ones, so the table holds those of two periods at most, and needs no timer.

const PERIOD_MS = 5_000

export class NameTombstones {
  readonly #now: () => number
  /** By actor id: when it stopped or left, on the clock that the threads share. */
  #current = new Map<string, number>()
  #previous = new Map<string, number>()
  #periodStart = -Infinity

  constructor(now: () => number) {
    this.#now = now
  }

  add(actor: string, at: number = this.#now()): void {
    const now = this.#now()
    if (now - this.#periodStart >= PERIOD_MS) {
      this.#previous = this.#current
      this.#current = new Map()
      this.#periodStart = now
    }
    if (!this.isGoneSince(actor, at)) this.#current.set(actor, at)
  }
  has(actor: string): boolean {
    return this.isGoneSince(actor, -Infinity)
  }
  /** True if the actor has stopped or left after the time `at`. */
  isGoneSince(actor: string, at: number): boolean {
    return (this.#current.get(actor) ?? this.#previous.get(actor) ?? -Infinity) > at
  }
}
