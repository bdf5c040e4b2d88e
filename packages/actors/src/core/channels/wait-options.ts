// The options by which a caller gives up a wait: those of `send`, `receive` and an offloaded function's `with`.
import { warnOfOptions } from '../../client/option-warnings.ts'
import { checkOptionKeys } from '../behaviors/definition.ts'
import { checkOption, checkPositive } from '../option-checks.ts'
import { isRecord } from '../values/fields.ts'

/** When to give up a `send`, a `receive` or a `run`. */
export interface WaitOptions {
  /** How long to wait, in ms. Then the call rejects with Expired. @default no limit */
  readonly deadline?: number | undefined
  /** Aborting it ends the wait: the call rejects with Aborted. @default none */
  readonly signal?: AbortSignal | undefined
}

/** True if the argument sets a limit. A bound `send` or `receive` may be a callback, and get any argument in this place. */
export function limitsWait(call: string, argument: unknown): boolean {
  if (typeof argument !== 'object' || argument === null) return false
  if ('deadline' in argument || 'signal' in argument) return true
  if (isRecord(argument)) warnOfOptions<WaitOptions>(call, argument, { deadline: 'number', signal: 'object' })
  return false
}

/** Throws InvalidCall for invalid options. */
export function checkWaitOptions(call: string, options: WaitOptions): void {
  checkOptionKeys(call, options, ['deadline', 'signal'])
  const { deadline, signal } = options
  checkPositive(call, 'deadline', deadline)
  const isSignal = signal === undefined || typeof signal?.addEventListener === 'function'
  checkOption(call, 'signal', signal, isSignal, 'an AbortSignal')
}
