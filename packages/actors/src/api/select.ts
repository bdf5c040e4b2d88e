// The public API of `select`, which waits for several cases at once and lets exactly one of them happen.
//
// Invariant: this file holds no logic. The cases are in core/channels/select/cases.ts, and core/channels/select/select.ts picks one.
import { type Cases, PromiseCase, TimeCase } from '../core/channels/select/cases.ts'
import { selectFrom, tryFrom } from '../core/channels/select/select.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'

/**
 * One thing that `select` can wait for. `receiving()`, `sending(value)`, `after(ms)` and `settled(promise)` make one.
 */
export interface Case<R> {
  readonly '~won': R
}
type Flat<T> = T extends unknown ? { [K in keyof T]: T[K] } : never
/** The result of `select`: the name of the case that happened, and its result. */
export type Won<C> = {
  [K in keyof C & string]: NonNullable<C[K]> extends Case<infer R>
    ? R extends unknown
      ? Flat<{ readonly case: K } & R>
      : never
    : never
}[keyof C & string]

type CaseRecord = Record<string, Case<any> | null | undefined>

/**
 * Waits until one of the cases can happen, lets exactly that one happen, and says which: `{ case: 'job', value }`. If
 * several are ready, one is chosen at random. A case that is `null` never happens. Rejects with Aborted, ChannelClosed,
 * NotSendable, InvalidCall or ThreadLost, and with ActorStopped, TurnEnded or SystemClosed when the waiting code ends.
 * A select without any channel ends by its `signal` alone.
 */
export function select<C extends CaseRecord>(cases: C, options?: { signal?: AbortSignal }): Promise<Won<C>> {
  try {
    return selectFrom(cases as unknown as Cases, options) as Promise<Won<C>>
  } catch (error) {
    return Promise.reject(error)
  }
}

/** Like `select` over Go-style channels, but never waits: `undefined` if no case is ready. Throws like `tryReceive`. */
export function trySelect<C extends CaseRecord>(cases: C): Won<C> | undefined {
  return tryFrom(cases as unknown as Cases) as Won<C> | undefined
}

/**
 * A case that happens `ms` milliseconds after the select began. In a loop, each select starts the time again. Throws
 * InvalidCall if `ms` is not a finite number; use `null` for a case that never happens.
 */
export function after(ms: number): Case<{}> {
  if (!(typeof ms === 'number' && ms < Infinity))
    throw new InvalidCall(
      `after: the time must be a number of ms, and not ${describeValue(ms)}; use null for a case that never happens`,
    )
  return new TimeCase(Math.max(0, ms)) as unknown as Case<{}>
}

/**
 * A case that happens when the promise has settled. Its result is that of `Promise.allSettled`. Create it outside a
 * loop, because each one listens until the promise settles.
 */
export function settled<T>(promise: Promise<T>): Case<PromiseSettledResult<T>> {
  if (typeof (promise as Promise<T> | undefined)?.then !== 'function')
    throw new InvalidCall('settled(…): pass a promise')
  return new PromiseCase(promise) as unknown as Case<PromiseSettledResult<T>>
}
