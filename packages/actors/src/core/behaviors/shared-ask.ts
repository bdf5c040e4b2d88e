// An ask whose reply a gateway shares among several external callers. Its caller is ANYBODY.
//
// Invariant: if the handler reads `ctx.caller`, the ask is refused, because its reply may then depend on who asks.
import { Refusal } from '../errors.ts'

export const ANYBODY = { '~identity': '~anybody', who: undefined as unknown }
const CALLER_READ_CODE = '~looked'

export const isAnybody = (caller: unknown): caller is typeof ANYBODY =>
  (caller as typeof ANYBODY | undefined)?.['~identity'] === ANYBODY['~identity']
/** True if `error` is the refusal of a shared ask, so that each caller needs an ask of its own. */
export const hasReadCaller = (error: unknown): boolean => error instanceof Refusal && error.code === CALLER_READ_CODE

/** Returns the value of `ctx.caller`. Throws a Refusal in a shared ask. */
export function readCaller(caller: unknown): unknown {
  if (!isAnybody(caller)) return caller
  caller.who = CALLER_READ_CODE // marks the message's own copy, which `ctx.forward` passes on
  throw new Refusal(CALLER_READ_CODE)
}

/** Runs the handler of a shared ask. It may catch the refusal of `readCaller`, so this throws that again at its end. */
export function runShared(caller: typeof ANYBODY, handler: () => unknown): unknown {
  const check = (): void => {
    if (caller.who === CALLER_READ_CODE) throw new Refusal(CALLER_READ_CODE)
  }
  let result: unknown
  try {
    result = handler()
  } finally {
    if (!(result instanceof Promise)) check()
  }
  return result instanceof Promise ? result.finally(check) : result
}
