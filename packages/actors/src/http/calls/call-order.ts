// Keeps the calls of one WebSocket in order, although `identify`, `enter` or a schema may wait for only some of them.
//
// Invariants:
// - A call is passed to its actor only when all earlier calls with the same door and key have been passed, or have ended.
// - The checks of all calls run side by side, and the calls of other actors do not wait.

/** A call's position behind the earlier calls of its actor. */
export interface Position {
  /** Resolves when all earlier calls have been sent to the actor, or have ended. Undefined if there were none. */
  readonly ahead: Promise<void> | undefined
  /** Lets later calls go on, as soon as the earlier ones have left too. It may be called more than once. */
  readonly leave: () => void
}

export class CallOrder {
  /** For each door and key with a call that is not yet sent to its actor: resolves when the latest one is. */
  readonly #latest = new Map<string, Promise<void>>()

  /** Adds a call. `target` is its path, which ends with the handler, and its query. */
  add(target: string): Position {
    const queryStart = target.indexOf('?')
    const actor = target.slice(0, target.lastIndexOf('/', queryStart < 0 ? Infinity : queryStart))
    const ahead = this.#latest.get(actor)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#latest.set(actor, promise)
    const letNextGo = (): void => {
      if (this.#latest.get(actor) === promise) this.#latest.delete(actor)
      resolve()
    }
    return { ahead, leave: ahead === undefined ? letNextGo : () => void ahead.then(letNextGo) }
  }
}
