// The options by which a caller gives up a wait: those of `send`, `receive` and an offloaded function's `with`.
import { checkOptions } from '../../client/check-options.ts'

/** When to give up a `send`, a `receive` or a `run`. */
export interface WaitOptions {
  /** How long to wait, in ms. Then the call rejects with Expired. @default no limit */
  readonly deadline?: number | undefined
  /** Aborting it ends the wait: the call rejects with Aborted. @default none */
  readonly signal?: AbortSignal | undefined
}

const WAIT_OPTIONS = { deadline: 'positive', signal: 'signal' } as const

/** Throws InvalidCall for invalid options. */
export function checkWaitOptions(call: string, options: WaitOptions): void {
  checkOptions(call, options, WAIT_OPTIONS)
}
