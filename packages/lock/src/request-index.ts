// An index of requests by owner, or by client.
//
// Invariants:
// - A key without requests is removed, so departed clients leave nothing behind.
// - A key with a single request, the usual case, allocates no set.
import { TombstoneMap } from './tombstone-map.ts'
import type { Request } from './lock.ts'

export class RequestIndex {
  readonly #byKey = new TombstoneMap<Request | Set<Request>>()

  get size(): number {
    return this.#byKey.size
  }

  /** Adds a request, and returns true if it is the key's only one. */
  add(key: string, request: Request): boolean {
    const known = this.#byKey.get(key)
    if (known === undefined) this.#byKey.set(key, request)
    else if (known instanceof Set) known.add(request)
    else this.#byKey.set(key, new Set([known, request]))
    return known === undefined
  }
  /** Removes a request, and returns true if it was the key's last one. */
  delete(key: string, request: Request): boolean {
    const known = this.#byKey.get(key)
    if (known instanceof Set) {
      known.delete(request)
      if (known.size > 0) return false
    } else if (known !== request) return false
    this.#byKey.delete(key)
    return true
  }
  /** Returns a key's requests in arrival order. */
  of(key: string): Request[] {
    const known = this.#byKey.get(key)
    return known === undefined ? [] : known instanceof Set ? [...known] : [known]
  }
}
