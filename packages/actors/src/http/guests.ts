// Other handlers that a gateway serves below paths of their own, such as the dashboard.
//
// Invariants:
// - A guest does its own admission. It gets only HTTP requests, and none that came over a WebSocket or NATS.
// - A guest's path is not that of a door, or of another guest.
import type { HttpAnswer } from './answer.ts'
import type { Incoming } from './incoming.ts'

/** The key under which a gateway holds its guests. */
export const guests: unique symbol = Symbol('guests')

/** `below` is what follows the guest's path and a slash, or undefined if nothing follows. */
type Guest = (incoming: Incoming, below: string | undefined, query: string | undefined) => Promise<HttpAnswer>

export class Guests {
  readonly #doorNames: readonly string[]
  readonly #all = new Map<string, Guest>()

  constructor(doorNames: readonly string[]) {
    this.#doorNames = doorNames
  }

  /** Paths are below the gateway's base, and have no leading slash. */
  isFree(path: string): boolean {
    return [...this.#doorNames, ...this.#all.keys()].every(taken => !isWithin(path, taken) && !isWithin(taken, path))
  }
  /** Adds a guest, and returns the function that removes it. */
  add(path: string, guest: Guest): () => void {
    this.#all.set(path, guest)
    return () => void this.#all.delete(path)
  }
  /** Returns undefined if the request is for no guest. */
  answer(incoming: Incoming, path: string, query: string | undefined): Promise<HttpAnswer> | undefined {
    if (this.#all.size === 0 || incoming.isMessage === true) return undefined
    for (const [root, guest] of this.#all)
      if (isWithin(path, root)) return guest(incoming, path === root ? undefined : path.slice(root.length + 1), query)
    return undefined
  }
}

const isWithin = (path: string, root: string): boolean => path === root || path.startsWith(`${root}/`)
