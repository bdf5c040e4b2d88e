// The options by which a caller gives up a wait: those of `send`, `receive` and an offloaded function's `with`.
import { checkOptionKeys } from '../behaviors/definition.ts'
import { checkOption, checkPositive } from '../option-checks.ts'

/** When to give up a `send`, a `receive` or a `run`. */
export interface WaitOptions {
  /** How long to wait, in ms. Then the call rejects with Expired. @default no limit */
  readonly deadline?: number | undefined
  /** Aborting it ends the wait: the call rejects with Aborted. @default none */
  readonly signal?: AbortSignal | undefined
}

/** Throws InvalidCall for invalid options. */
export function checkWaitOptions(call: string, options: WaitOptions): void {
  checkOptionKeys(call, options, ['deadline', 'signal'])
  const { deadline, signal } = options
  checkPositive(call, 'deadline', deadline)
  const isSignal = signal === undefined || typeof signal?.addEventListener === 'function'
  checkOption(call, 'signal', signal, isSignal, 'an AbortSignal')
}
