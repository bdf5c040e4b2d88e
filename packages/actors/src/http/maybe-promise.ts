// Most steps of a call have nothing to wait for. They return their result at once, as promises for all of them would
// make a short call a sixth slower.

/** A value, or a promise of it. A function that returns this type may either throw or reject. */
export type MaybePromise<T> = T | Promise<T>

/** Calls `step` with a result: synchronously for a plain value, or once it has resolved for a promise. */
export const andThen = <T, U>(result: MaybePromise<T>, step: (value: T) => MaybePromise<U>): MaybePromise<U> =>
  result instanceof Promise ? result.then(step) : step(result)
