// Chooses one of several connections between two nodes, when both dial at once or one notices a disconnect first. The
// node with the lower id decides; the other follows its latest GO message.
//
// Invariants:
// - The decider has at most one current connection. It sends GO on the next only after destroying the previous one, and
//   each GO has a higher generation. So the nodes never write to two connections at once.
// - A node stamps its handshake messages with a counter. So the decider can tell whether the peer opened a connection
//   before it adopted the current one (a duplicate) or after (a reconnect).
// - While a GO is unconfirmed, a further connection waits, since it may be either.
import type { LinkState } from './handshake-messages.ts'

interface Candidate<C> {
  readonly connection: C
  readonly standing: LinkState
}

export interface Verdicts<C> {
  /**
   * Makes `connection` the one in use between two nodes. The callee must first destroy the previous one, then tell the
   * peer in a GO message with this generation.
   */
  go(connection: C, generation: number, previous: C | undefined): void
  duplicate(connection: C): void
}

export class LinkChoice<C> {
  readonly #verdicts: Verdicts<C>
  #current: C | undefined
  /**
   * The peer's handshake counter when it confirmed the current connection, or undefined. A later connection with a
   * higher counter may be a reconnect; any other is a duplicate.
   */
  #confirmed: number | undefined
  #waiting: Candidate<C> | undefined
  #generation = 0

  constructor(verdicts: Verdicts<C>) {
    this.#verdicts = verdicts
  }

  /**
   * Adopts a newly authenticated connection, lets it wait, or rejects it as a duplicate. `standing`: the counters that
   * the peer sent on it.
   */
  offer(connection: C, standing: LinkState): void {
    if (this.#current === undefined) return this.#go(connection)
    if (this.#confirmed === undefined) {
      const older = this.#waiting
      this.#waiting = { connection, standing }
      if (older !== undefined) this.#verdicts.duplicate(older.connection)
      return
    }
    if (standing.stamp > this.#confirmed && standing.generation !== this.#generation) this.#go(connection)
    else this.#verdicts.duplicate(connection)
  }

  /**
   * Records that the peer has switched to the current connection, and decides on any connection that waited for that.
   */
  confirm(connection: C, stamp: number): void {
    if (connection !== this.#current) return
    this.#confirmed = stamp
    const waiting = this.#waiting
    this.#waiting = undefined
    if (waiting !== undefined) this.offer(waiting.connection, waiting.standing)
  }

  /** Forgets a connection that has closed. If it was the current one, switches to a waiting connection, if any. */
  ended(connection: C): void {
    if (this.#waiting?.connection === connection) this.#waiting = undefined
    if (this.#current !== connection) return
    this.#current = undefined
    const waiting = this.#waiting
    this.#waiting = undefined
    if (waiting !== undefined) this.#go(waiting.connection)
  }

  #go(connection: C): void {
    const previous = this.#current
    this.#current = connection
    this.#confirmed = undefined
    this.#verdicts.go(connection, ++this.#generation, previous)
  }
}
