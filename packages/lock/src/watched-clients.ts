// The clients that a lock server watches, so that it can end their requests when they stop. Starting or ending a watch
// costs a message, and a client usually wants another lock soon. So a limited number of idle clients stay watched.
//
// Invariant: every client with a request is watched, and so are the last MAX_IDLE_CLIENTS clients that became idle.
import { TombstoneMap } from './tombstone-map.ts'

const MAX_IDLE_CLIENTS = 1_024

export class WatchedClients<Ref extends {}> {
  readonly #refs = new TombstoneMap<Ref>()
  readonly #idle = new Set<string>()

  /** Records that a client has a request. Returns true if the server must start watching it. */
  markActive(id: string, ref: Ref): boolean {
    if (this.#idle.delete(id)) return false
    this.#refs.set(id, ref)
    return true
  }
  /** Records that a client has no more requests. Returns the ref of a client to stop watching, if too many are idle. */
  markIdle(id: string): Ref | undefined {
    if (this.#refs.get(id) === undefined) return undefined
    this.#idle.add(id)
    if (this.#idle.size <= MAX_IDLE_CLIENTS) return undefined
    const [oldest] = this.#idle as Iterable<string> as [string]
    const ref = this.#refs.get(oldest)
    this.gone(oldest)
    return ref
  }
  gone(id: string): void {
    this.#refs.delete(id)
    this.#idle.delete(id)
  }

  /**
   * Lists the watched clients for a snapshot; `rests` marks the idle ones. The order is independent of the map's
   * deletion history, because replicas compare their snapshots.
   */
  snapshot(): [id: string, ref: Ref, rests: boolean][] {
    const active = [...this.#refs.entries()].map(([id]) => id).filter(id => !this.#idle.has(id))
    return [...active.toSorted(), ...this.#idle].map(id => [id, this.#refs.get(id)!, this.#idle.has(id)])
  }
  static restore<Ref extends {}>(
    all: readonly (readonly [id: string, ref: Ref, rests: boolean])[],
  ): WatchedClients<Ref> {
    const watched = new WatchedClients<Ref>()
    for (const [id, ref, rests] of all) {
      watched.#refs.set(id, ref)
      if (rests) watched.#idle.add(id)
    }
    return watched
  }
}
