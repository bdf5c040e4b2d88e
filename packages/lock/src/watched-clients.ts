// The clients that a lock server watches, to hear of their ends. To begin or to end a watch takes a message, and
// whoever had a lock mostly wants one again soon. So clients without a request stay watched, as long as they are few.
//
// Invariants: all who have a request are watched; of those who have none any more, the last RESTING.
import { TombstoneMap } from './tombstone-map.ts'

const RESTING = 1_024

export class WatchedClients<Ref extends {}> {
  readonly #refs = new TombstoneMap<Ref>()
  readonly #resting = new Set<string>()

  /** It has a request now. True: it is to be watched from now on. */
  wants(id: string, ref: Ref): boolean {
    if (this.#resting.delete(id)) return false
    this.#refs.set(id, ref)
    return true
  }
  /** It has none any more. Gives one that is not to be watched any longer. */
  rests(id: string): Ref | undefined {
    if (this.#refs.get(id) === undefined) return undefined
    this.#resting.add(id)
    if (this.#resting.size <= RESTING) return undefined
    const [eldest] = this.#resting as Iterable<string> as [string]
    const ref = this.#refs.get(eldest)
    this.gone(eldest)
    return ref
  }
  gone(id: string): void {
    this.#refs.delete(id)
    this.#resting.delete(id)
  }

  /** In an order that does not depend on tombstones, as replicas compare their snapshots. */
  snapshot(): [id: string, ref: Ref, rests: boolean][] {
    const active = [...this.#refs.entries()].map(([id]) => id).filter(id => !this.#resting.has(id))
    return [...active.toSorted(), ...this.#resting].map(id => [id, this.#refs.get(id)!, this.#resting.has(id)])
  }
  static restore<Ref extends {}>(
    all: readonly (readonly [id: string, ref: Ref, rests: boolean])[],
  ): WatchedClients<Ref> {
    const watched = new WatchedClients<Ref>()
    for (const [id, ref, rests] of all) {
      watched.#refs.set(id, ref)
      if (rests) watched.#resting.add(id)
    }
    return watched
  }
}
