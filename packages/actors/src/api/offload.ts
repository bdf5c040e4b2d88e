// `offload(import.meta, name, work)` declares a function that may block, and so runs on a separate thread pool.
//
// Like a behavior it is a module-level value: the pool's threads find it by `import.meta` and its name.
import { type Module, urlOfModule } from '../core/behaviors/module-url.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import { defineOffload, type Work } from '../core/offload/offload.ts'
import type { Moved } from './transfer.ts'

/** A blocking function declared with `offload`. Pass it to `run` to execute it on a separate thread pool. */
export interface Offload<A extends unknown[], R> {
  readonly name: string
  readonly '~run': (...args: A) => R
}

/** The result type of `run`: the function's result, with `moved(bytes)` unwrapped to the bytes. */
export type ResultOf<R> = Awaited<R> extends infer V ? (V extends Moved<infer T> ? T : V) : never

/**
 * Declares a function that may block its thread, for `run`: `export const resize = offload(import.meta, 'resize',
 * (image: Uint8Array, width: number) => …)`. Call it at module level and above `await createSystem`. The function may
 * be async. Its arguments and its result are copied; refs, deferred replies and channels cannot be passed. Bytes that
 * it returns as `moved(bytes)` are not copied. Throws InvalidCall when the declaration is wrong.
 */
export function offload<A extends unknown[], R>(
  meta: Module,
  name: string,
  work: (...args: A) => R,
): Offload<A, ResultOf<R>> {
  const url = urlOfModule(meta, 'offload: the first argument must be import.meta, followed by a name and a function')
  if (typeof name !== 'string' || name === '') {
    throw new InvalidCall('offload: the second argument must be a name, a string that is not empty')
  }
  if (typeof work !== 'function')
    throw new InvalidCall(`offload '${name}': the third argument must be a function, and not ${describeValue(work)}`)
  return defineOffload(url, name, work as unknown as Work) as unknown as Offload<A, ResultOf<R>>
}
