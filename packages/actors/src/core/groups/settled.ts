// The promise that a wrapper's `next` returns in a turn that cannot wait, as those of a replicated actor.
//
// Invariant: a Settled runs its callbacks inside `then`, so a wrapper that returns it stays synchronous.

/**
 * An already settled thenable, which a wrapper's `next` returns in a synchronous turn. Returning it makes it the turn's
 * answer. Awaiting it makes the handler asynchronous, which such turns refuse.
 */
export class Settled {
  readonly #run: () => unknown
  constructor(run: () => unknown) {
    let error: unknown
    try {
      const value = run()
      const inner = value instanceof Settled ? value.#run : undefined
      this.#run = inner ?? (() => value)
      return
    } catch (thrown) {
      error = thrown
    }
    this.#run = () => {
      throw error
    }
  }
  /** Returns the value, or throws the rejection reason. */
  get value(): unknown {
    return this.#run()
  }
  // oxlint-disable-next-line no-thenable -- wrappers take it for a promise
  then(done?: ((value: unknown) => unknown) | null, failed?: ((error: unknown) => unknown) | null): Settled {
    return new Settled(() => {
      let value: unknown
      try {
        value = this.#run()
      } catch (error) {
        if (failed) return failed(error)
        throw error
      }
      return done ? done(value) : value
    })
  }
  catch(failed?: ((error: unknown) => unknown) | null): Settled {
    return this.then(undefined, failed)
  }
  finally(run?: (() => void) | null): Settled {
    run?.()
    return this
  }
}
