// The public API of goroutines: `goroutine()`, and the task that `go` returns. The implementation is in
// core/goroutines/runner.ts.
//
// A goroutine is an async function that any thread can run. Like a behavior, it is identified by its module and its
// name. It has no deadline and no turn limit: it runs until it returns, throws, or is stopped. It exchanges values over
// channels, asks actors through refs, and has its own mailbox.
import type { AnyBehavior, Log } from './behavior.ts'
import type { Receiver, Sender } from './channel.ts'
import { define } from '../core/behaviors/definition.ts'
import { type Module, urlOfModule } from '../core/behaviors/module-url.ts'
import { type ActorId, InvalidCall, describeValue } from '../core/errors.ts'
import { callable, goroutineValue } from '../core/goroutines/goroutine.ts'
import type { Keyed } from './ref.ts'
import type { Scope } from './scope.ts'

/**
 * `ctx`, the first argument of a goroutine's function. It can be used until the goroutine has ended; after that, its
 * methods fail with TurnEnded.
 */
export interface GoContext<M = never> extends Scope {
  /** The goroutine's inbox: receives the values sent to `task.mailbox`. It is closed when the goroutine has ended. */
  readonly mailbox: Receiver<M>
  /**
   * An AbortSignal. It is aborted when the goroutine is stopped, and every wait outside `shield` then rejects. For a
   * supervised goroutine, it is also aborted at a move or a graceful shutdown. Its waits then go on, so that it can finish
   * its job and return.
   */
  readonly signal: AbortSignal
  /** Writes lines for the system's `log` event. */
  readonly log: Log
  /** Gives the handle of a sharded group, as `ctx.group` of a handler does. */
  group<B extends AnyBehavior>(behavior: B, name?: string): Keyed<B>
  /**
   * Resolves after `ms` milliseconds. Rejects with ActorStopped if the goroutine is stopped meanwhile, and with Aborted if
   * `signal` is aborted. Pass `ctx.signal` to a sleep between two jobs, so that it does not delay a leave or an upgrade.
   */
  sleep(ms: number, options?: { readonly signal?: AbortSignal | undefined }): Promise<void>
  /**
   * Runs a job or a cleanup that must not be interrupted, and resolves with its result. Inside `work`, all operations and
   * `ctx.signal` behave as if the goroutine had been neither stopped nor asked to end. The deadlines of a stop, a leave
   * and a close still apply, and the log reports a shield that they cut.
   */
  shield<T>(work: () => T): Promise<Awaited<T>>
  /** The time of day, in ms since 1970. */
  now(): number
  /** A random number from 0 up to, but not including, 1. */
  random(): number
}

/**
 * A declared goroutine, as returned by `goroutine`. Calling it with the arguments starts nothing yet: pass the result
 * to `go`.
 */
export type Goroutine<A extends unknown[], R, M = never> = (...args: A) => Start<R, M>

/** A goroutine with its arguments, for `go`. */
export interface Start<R, M = never> {
  readonly '~start': { reply: R; mailbox: M }
}

/** The handle of a running goroutine, as returned by `go`. */
export interface Task<R, M = never> {
  /** The goroutine's unique id, which is never reused. For a supervised one: its actor's id and its `localName`. */
  readonly id: ActorId
  /**
   * Resolves with what the function returns, once all that it has spawned has stopped. Rejects with what it throws, or
   * with ActorStopped, ThreadLost, NodeLost, SystemClosed, BehaviorUnavailable, NameTaken or NotSendable. A rejection
   * that nobody handles is a `fault` event. An actor remembers the outcomes of only its last 100 supervised goroutines,
   * besides those of `started` and of tasks in its state, so read `done` of any other copy early.
   */
  readonly done: Promise<R>
  /**
   * Sends values to the goroutine's `ctx.mailbox`. That has the capacity of an actor's mailbox; when it is full, `send`
   * waits. This sender can be passed in messages. A supervised goroutine's unread values are kept for its next start,
   * unless their thread is lost; call `ctx.go` again then, for a task with the new mailbox.
   */
  readonly mailbox: Sender<M>
  /**
   * Aborts the goroutine's signal and rejects its waits, so that it can clean up within 5 seconds. Also stops what it
   * has started. Resolves when it has ended.
   */
  stop(): Promise<void>
}

/**
 * Declares an async function that any thread can run, at module level and above `await createSystem`: `export const
 * worker = goroutine(import.meta, 'worker', async (ctx, jobs: Receiver<Job>) => …)`. `system.go(worker(jobs))` starts
 * it. Throws InvalidCall when the declaration is wrong.
 */
export function goroutine<A extends unknown[], R, M = never>(
  meta: Module,
  name: string,
  body: (ctx: GoContext<M>, ...args: A) => Promise<R>,
): (this: void | object | null, ...args: A) => Start<R, M> {
  // The type of `this` lets `produce` tell a goroutine from a function that calls one. A brand would erase type parameters.
  const url = urlOfModule(meta, 'goroutine: the first argument must be import.meta, followed by a name and a function')
  if (typeof name !== 'string' || name === '') {
    throw new InvalidCall(
      `goroutine: the second argument must be a name, a string that is not empty, and not ${describeValue(name)}`,
    )
  }
  if (typeof body !== 'function') {
    throw new InvalidCall(`goroutine '${name}': the third argument must be a function, and not ${describeValue(body)}`)
  }
  const value = goroutineValue(url, name, body as never)
  define('behavior', meta, name, value)
  return callable(value) as never
}
