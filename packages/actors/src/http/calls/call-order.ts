// Keeps the calls of one WebSocket in order, although `identify`, `enter` or a schema may wait for only some of them.
//
// Invariants:
// - A call is passed to its actor only when all earlier calls with the same door and key have been passed, or have ended.
// - The checks of all calls run side by side, and the calls of other actors do not wait.

/** A WebSocket call's place in the queue of calls to the same actor. */
export interface CallQueuePosition {
  /** Resolves when all earlier calls have been sent to the actor, or have ended. Undefined if there were none. */
  readonly ahead: Promise<void> | undefined
  /** Removes the call from the queue, so later calls go on once the earlier ones have. It may be called repeatedly. */
  readonly leave: () => void
}

export class CallOrder {
  /** For each actor with a WebSocket call that is not yet sent to it: resolves once the latest such call is sent. */
  readonly #lastCallByActor = new Map<string, Promise<void>>()

  /** Queues a WebSocket call behind earlier ones to the same actor. `target` is its path, with handler and query. */
  add(target: string): CallQueuePosition {
    const queryStart = target.indexOf('?')
    const actor = target.slice(0, target.lastIndexOf('/', queryStart < 0 ? Infinity : queryStart))
    const ahead = this.#lastCallByActor.get(actor)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#lastCallByActor.set(actor, promise)
    const letNextGo = (): void => {
      if (this.#lastCallByActor.get(actor) === promise) this.#lastCallByActor.delete(actor)
      resolve()
    }
    return { ahead, leave: ahead === undefined ? letNextGo : () => void ahead.then(letNextGo) }
  }
}
