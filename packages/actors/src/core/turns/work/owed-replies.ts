// The deferred replies that an actor holds and has not sent yet. An actor that owes a reply is not idle.
//
// Invariant: only the newest MAX_TRACKED_REPLIES are kept. The bound is needed because a reply that is passed on, or
// whose asker gives up, is removed only by an idle check, and most actors are never checked.

const MAX_TRACKED_REPLIES = 64
/** The exclusive upper bound of ask numbers. */
const ASK_NUMBERS = 2 ** 31

export class OwedReplies {
  /** The asks that are owed a reply, oldest first. Each entry packs the asker's thread id and the ask's number. */
  readonly #keys = new Set<number>()

  get size(): number {
    return this.#keys.size
  }
  add(thread: number, ask: number): void {
    const keys = this.#keys.add(thread * ASK_NUMBERS + ask)
    if (keys.size > MAX_TRACKED_REPLIES) keys.delete(keys.values().next().value!)
  }
  delete(thread: number, ask: number): void {
    this.#keys.delete(thread * ASK_NUMBERS + ask)
  }
  /** Returns the numbers of the asks that are still owed a reply, grouped by the asking thread. */
  byThread(): Map<number, number[]> {
    const groups = Map.groupBy(this.#keys, key => Math.floor(key / ASK_NUMBERS))
    return new Map([...groups].map(([thread, keys]) => [thread, keys.map(key => key % ASK_NUMBERS)]))
  }

  forgetThreads(threads: ReadonlySet<number>): void {
    for (const key of this.#keys) if (threads.has(Math.floor(key / ASK_NUMBERS))) this.#keys.delete(key)
  }
}
