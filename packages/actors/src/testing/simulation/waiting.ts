// Tracks what each actor of a simulation waits for, to detect turns that wait for the real world and to explain
// deadlocks.
//
// Each handler, and the simulation's callback, runs in a WaitScope that follows it across awaits. Each promise that the
// framework returns is recorded in the caller's scope until it settles.
//
// Invariant: recording a promise does not count as handling it, so unhandled rejections are still reported.
import { AsyncLocalStorage } from 'node:async_hooks'
import type { Cell } from '../../core/turns/cell.ts'
import type { SimThread } from './thread.ts'

export class WaitScope {
  /** The actor whose waits this scope tracks, or undefined for the test's callback to `simulate`. */
  readonly cell: Cell | undefined
  readonly thread: SimThread
  /**
   * What the code in this scope (an actor, or the test's callback) is awaiting, to detect real I/O and explain
   * deadlocks.
   */
  readonly waits = new Set<{ readonly what: string }>()

  constructor(thread: SimThread, cell?: Cell) {
    this.thread = thread
    this.cell = cell
  }

  get waitsFor(): string[] {
    return Array.from(this.waits, ({ what }) => what)
  }

  /** Records the promise in `waits` until it settles, and returns an equivalent promise. */
  track<T>(what: string, promise: Promise<T>): Promise<T> {
    const wait = { what }
    this.waits.add(wait)
    return promise.then(
      value => {
        this.waits.delete(wait)
        return value
      },
      (error: unknown) => {
        this.waits.delete(wait)
        this.thread.world.scheduler.unseenFaults.see(error)
        throw error
      },
    )
  }
}

const scopes = new AsyncLocalStorage<WaitScope>()

export function within<T>(scope: WaitScope, run: () => T): T {
  return scopes.run(scope, run)
}

/** Runs work that belongs to no actor, and not to the callback either. */
export function outsideOfScopes<T>(run: () => T): T {
  return scopes.exit(run)
}

export function currentScope(): WaitScope | undefined {
  return scopes.getStore()
}

/** Records the promise as a simulated wait of the calling code until it settles, and returns an equivalent promise. */
export function trackWait<T>(what: string, promise: Promise<T>): Promise<T> {
  return scopes.getStore()?.track(what, promise) ?? promise
}
