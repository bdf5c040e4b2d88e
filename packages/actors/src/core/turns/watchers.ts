// The set of actors that watch one actor. Most watched actors have a single watcher, such as a keyed actor's shard, and
// a Map would take more memory than the rest of the watch.
//
// Invariant: the set holds each watcher once, however often it has called `watch`.
import type { Address } from '../actors/address.ts'
import type { ActorId } from '../errors.ts'

/** A set of watchers. A Map keyed by the watchers' ids satisfies this interface. */
export interface Watchers {
  values(): Iterable<Address>
  delete(id: ActorId): unknown
  clear(): void
}

class OneWatcher implements Watchers {
  #address: Address | undefined
  constructor(address: Address) {
    this.#address = address
  }
  values(): Address[] {
    return this.#address === undefined ? [] : [this.#address]
  }
  delete(id: ActorId): void {
    if (this.#address?.id === id) this.clear()
  }
  clear(): void {
    this.#address = undefined
  }
}

/** Adds a watcher, and returns the set to use in place of `watchers`. */
export function withWatcher(watchers: Watchers | undefined, watcher: Address): Watchers {
  if (watchers === undefined) return new OneWatcher(watcher)
  if (watchers instanceof OneWatcher && watchers.values()[0]?.equals(watcher) === true) return watchers
  const byId =
    watchers instanceof Map ? watchers : new Map([...watchers.values()].map(address => [address.id, address]))
  return byId.set(watcher.id, watcher)
}
