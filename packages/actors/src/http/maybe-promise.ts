// Most steps of a call have nothing to wait for. They return their result at once, as promises for all of them would
// make a short call a sixth slower.

/** A result, or its promise. A function that returns this may throw or reject. */
export type MaybePromise<T> = T | Promise<T>

/** Calls `step` with the result: at once if it is there, or else when it comes. */
export const andThen = <T, U>(result: MaybePromise<T>, step: (value: T) => MaybePromise<U>): MaybePromise<U> =>
  result instanceof Promise ? result.then(step) : step(result)
