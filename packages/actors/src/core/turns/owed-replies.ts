// The late replies that an actor holds and has not given yet. An actor that owes one is not idle.
//
// Invariant: it holds the newest MAX_TRACKED_REPLIES. A reply that is handed on, or whose asker gives up, leaves only
// when an idle check finds that out, and most actors are never checked.

const MAX_TRACKED_REPLIES = 64
/** The numbers of asks are below this. */
const ASK_NUMBERS = 2 ** 31

export class OwedReplies {
  /** The asker's thread and the number of its ask, as one number. Oldest first. */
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
  /** The numbers of the asks, by the thread that waits for them. */
  byThread(): Map<number, number[]> {
    const groups = Map.groupBy(this.#keys, key => Math.floor(key / ASK_NUMBERS))
    return new Map([...groups].map(([thread, keys]) => [thread, keys.map(key => key % ASK_NUMBERS)]))
  }
}
