// The actors that hear of one actor's end. Most watched actors have one watcher, such as the shard of a key's actor,
// and a Map would take more memory than all the rest of their watch.
//
// Invariant: a watcher is in it once, however often it has begun to watch.
import type { Address } from '../actors/address.ts'
import type { ActorId } from '../errors.ts'

/** A Map by the watchers' ids is one. */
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

/** Adds a watcher. What it gives takes the place of `watchers`. */
export function withWatcher(watchers: Watchers | undefined, watcher: Address): Watchers {
  if (watchers === undefined) return new OneWatcher(watcher)
  const byId = watchers instanceof Map ? watchers : new Map([...watchers.values()].map(one => [one.id, one]))
  return byId.set(watcher.id, watcher)
}
