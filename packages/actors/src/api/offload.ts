// `offload(import.meta, name, work)` declares a function that may block, and so runs on a separate thread pool.
//
// Like a behavior it is a module-level value: the pool's threads find it by `import.meta` and its name.
import { type Module, urlOfModule } from '../core/behaviors/module-url.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import type { WaitOptions } from '../core/channels/wait-options.ts'
import { ProgressListener } from '../core/offload/progress-listener.ts'
import { defineOffload, type Work } from '../core/offload/offload.ts'
import type { Moved } from './transfer.ts'

/** A blocking function declared with `offload`. Pass it to `run` to execute it on a separate thread pool. */
export interface Offload<A extends unknown[], R> {
  /** The name by which threads find the function in its module. */
  readonly name: string
  /**
   * Returns the function with a deadline or a signal for its runs: `system.run(hash.with({ deadline: 500 }), text)`. The
   * wait for a thread counts too. A run that is given up never starts. If it has started and does not return within
   * 100 ms, its thread is terminated. Throws InvalidCall.
   */
  with(options: WaitOptions): Offload<A, R>
  readonly '~run': (...args: A) => R
}

/** A listener marked with `progress()`. The offloaded function gets a callback in its place. */
export interface Progress<T> {
  readonly '~progress': (value: T) => void
}

/** The types below look this many levels into a value, so that they end for recursive types. */
type MaxDepth = 4
type Bytes = ArrayBufferLike | ArrayBufferView
type AnyFunction = (...args: never[]) => unknown

/** What `run` takes for a parameter: its type, with `moved` for any bytes in it and `progress` for any callback. */
export type ArgumentOf<T, Depth extends 0[] = []> = T | Moved<T> | MarkedInside<T, Depth>
type MarkedInside<T, Depth extends 0[]> = T extends (value: infer V) => void
  ? Progress<Unmoved<V>>
  : T extends Bytes | AnyFunction
    ? never
    : Depth['length'] extends MaxDepth
      ? never
      : T extends object
        ? { [K in keyof T]: ArgumentOf<T[K], [...Depth, 0]> }
        : never

/** The result type of `run`: the function's result, with each `moved(bytes)` unwrapped to the bytes. */
export type ResultOf<R> = Unmoved<Awaited<R>>
type Unmoved<T, Depth extends 0[] = []> =
  T extends Moved<infer B>
    ? B
    : true extends HoldsMoved<T, Depth>
      ? { [K in keyof T]: Unmoved<T[K], [...Depth, 0]> }
      : T
type HoldsMoved<T, Depth extends 0[]> = 0 extends 1 & T
  ? false
  : T extends Moved<unknown>
    ? true
    : Depth['length'] extends MaxDepth
      ? false
      : T extends Bytes | AnyFunction
        ? false
        : T extends object
          ? HoldsMoved<T extends readonly unknown[] ? T[number] : T[keyof T], [...Depth, 0]>
          : false

/**
 * Passes a callback to an offloaded function: `system.run(hashAll, texts, progress(done => bar.update(done)))`. Each
 * value that the function passes to it is copied to the listener, in order and before the result. The function gets
 * nothing back. An async listener is awaited. If it throws, the run is cancelled and rejects with that error.
 * Throws InvalidCall.
 */
export function progress<T>(listener: (value: T) => unknown): Progress<T> {
  if (typeof listener !== 'function')
    throw new InvalidCall(`progress: pass a function, and not ${describeValue(listener)}`)
  return new ProgressListener(listener as (value: unknown) => void) as unknown as Progress<T>
}

/**
 * Declares a function that may block its thread, for `run`: `export const resize = offload(import.meta, 'resize',
 * (image: Uint8Array, width: number) => …)`. Call it at module level and above `await createSystem`. The function may
 * be async. Its arguments and its result are copied; refs, deferred replies and channels cannot be passed. Shared
 * memory and `moved(bytes)` are not copied, nor are the keys, blobs, ports and streams that Node.js can clone or
 * transfer. Throws InvalidCall when the declaration is wrong.
 */
export function offload<A extends unknown[], R>(
  meta: Module,
  name: string,
  work: (...args: A) => R,
): Offload<A, ResultOf<R>> {
  urlOfModule(meta, 'offload: the first argument must be import.meta, followed by a name and a function')
  if (typeof name !== 'string' || name === '') {
    throw new InvalidCall('offload: the second argument must be a name, a string that is not empty')
  }
  if (typeof work !== 'function')
    throw new InvalidCall(`offload '${name}': the third argument must be a function, and not ${describeValue(work)}`)
  return defineOffload(meta, name, work as unknown as Work) as unknown as Offload<A, ResultOf<R>>
}
