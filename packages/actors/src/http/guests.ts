// Other handlers that a gateway serves below paths of their own, such as the dashboard.
//
// Invariants:
// - A guest does its own admission. It gets only HTTP requests with canonical paths, and none over a WebSocket or NATS.
// - A guest's path is not that of a door, or of another guest.
// - A guest learns when the gateway or its server closes, because a server's close waits for open streams.
import type { HttpAnswer } from './answer.ts'
import type { Incoming } from './incoming.ts'

/** The key under which a gateway holds its guests. */
export const guests: unique symbol = Symbol('guests')

/**
 * `below` is what follows the guest's path and a slash, or undefined if nothing follows. A response that is a stream
 * must end when `closing` aborts.
 */
type Guest = (
  incoming: Incoming,
  below: string | undefined,
  query: string | undefined,
  closing: AbortSignal,
) => Promise<HttpAnswer>

export class Guests {
  readonly #doorNames: readonly string[]
  readonly #all = new Map<string, Guest>()
  #streams = new AbortController()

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
  answer(
    incoming: Incoming,
    path: string,
    query: string | undefined,
    isClosing: boolean,
  ): Promise<HttpAnswer> | undefined {
    if (this.#all.size === 0 || incoming.isMessage === true) return undefined
    for (const [root, guest] of this.#all) {
      if (!isWithin(path, root)) continue
      const below = path === root ? undefined : path.slice(root.length + 1)
      return guest(incoming, below, query, isClosing ? AbortSignal.abort() : this.#streams.signal)
    }
    return undefined
  }
  /** Ends the streams that are open. Later ones run, as the gateway may have another server, or open again. */
  endStreams(): void {
    this.#streams.abort()
    this.#streams = new AbortController()
  }
}

const isWithin = (path: string, root: string): boolean => path === root || path.startsWith(`${root}/`)
