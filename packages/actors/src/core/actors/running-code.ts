// Records whose code is running, in one value that follows that code across awaits and callbacks.
//
// Invariants:
// - The platform's async context holds a RunningCode or nothing, and only this file reads it.
// - A plain handler runs without a record, because setting one costs many times as much as a short turn.
import type { Platform, DeterministicTimeAndRandom } from '../platform.ts'
import type { Asker } from './ask.ts'
import type { Chain } from './chain.ts'
import type { RevocableTurn } from './revocable-turn.ts'

interface RunningCode {
  /** The call chain of the turn, which tells its code from the actor's background work. */
  readonly turn?: Chain
  /** The ask that a cancellable turn handles. */
  readonly cancellation?: Asker | undefined
  /** True while an abort listener of a cancelled turn's signal is running. */
  readonly isInAbortListener?: true
  /** The turn of a persistent actor. Null for code that is certain to work for none, such as a system's listener. */
  readonly transaction?: RevocableTurn | null
  /** Set in the function of a transaction over several actors, which runs in no turn. */
  readonly coordinator?: Partial<Pick<RevocableTurn, 'held'>>
  /** Identifies the innermost `ctx.shield` that has called the code. */
  readonly shield?: object
  /** The owner of the lock whose `using` has called the code. */
  readonly lock?: object
  /** Takes the unhandled rejections of a workflow's function, where a branch may fail days before it is awaited. */
  readonly onRejection?: (reason: unknown) => void
  /** Set in a workflow function: returns its replayed time and random numbers while it runs. */
  readonly replayed?: () => DeterministicTimeAndRandom | undefined
  /** Set while a workflow function runs: called for each of its `Promise.race` and `Promise.any` calls. */
  readonly onPromiseRaceOrAny?: (entrants: Iterable<unknown>, result: Promise<unknown>) => void
  /** Set while a workflow function runs: called with the file and line whenever the function draws random bytes. */
  readonly onRandomBytes?: (call: string) => void
}
type Carrier = { readonly asyncContext?: Platform['asyncContext'] | undefined }

const UNKNOWN: RunningCode = {}

export function runningCode({ asyncContext }: Carrier): RunningCode {
  return (asyncContext?.getStore() as RunningCode | undefined) ?? UNKNOWN
}
/** Runs code that is no part of the calling code, such as a turn. */
export function runAs<T>({ asyncContext }: Carrier, code: RunningCode, run: () => T): T {
  return asyncContext === undefined ? run() : asyncContext.run(code, run)
}
/** Runs a part of the calling code. It inherits the fields that `inner` does not set. */
export function runWith<T>(carrier: Carrier, inner: RunningCode, run: () => T): T {
  return runAs(carrier, { ...runningCode(carrier), ...inner }, run)
}
