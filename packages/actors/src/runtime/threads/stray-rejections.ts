// Offers unhandled rejections to the actor systems of one thread.
//
// Invariants:
// - Each system is asked once whether a rejection belongs to it.
// - A rejection that no system claims and no other listener receives gets Node's default treatment: it ends the
//   process, unless `--unhandled-rejections` sets another mode.
// - A rejection that any system claims does not end the process.
// - Only the process's list of listeners references a system; this module does not.
import { nodeFlag } from '../modules/node-flags.ts'

const EVENT = 'unhandledRejection'
const ours = new WeakSet<object>()
const taken = new WeakSet<Promise<unknown>>()

/** Listens for unhandled rejections. `take` returns true if it handled one. Returns a function that unsubscribes. */
export function onStrayRejection(take: (reason: unknown) => boolean): () => void {
  const listener = (reason: unknown, promise: Promise<unknown>): void => {
    if (take(reason)) taken.add(promise)
    const all = process.listeners(EVENT)
    const last = all.at(-1) === listener
    if (last && !taken.has(promise) && all.every(other => ours.has(other))) applyNodeDefault(reason)
  }
  ours.add(listener)
  process.on(EVENT, listener)
  adjustMaxListeners(1) // This listener must not count towards Node's warning about too many listeners.
  return () => {
    process.off(EVENT, listener)
    adjustMaxListeners(-1)
  }
}

/** Applies Node's default for an unhandled rejection, which Node skips because this module has a listener. */
function applyNodeDefault(reason: unknown): void {
  switch (nodeFlag('unhandled-rejections')) {
    case 'none':
    case 'warn': // Node.js has already warned, with or without listeners.
    case 'strict': // Node.js has already thrown it, and a handler has caught it.
      return
    case 'warn-with-error-code':
      process.exitCode = 1
      return process.emitWarning(
        String((reason as Error | undefined)?.stack ?? reason),
        'UnhandledPromiseRejectionWarning',
      )
    default:
      throw reason
  }
}

function adjustMaxListeners(count: number): void {
  const max = process.getMaxListeners()
  if (max > 0) process.setMaxListeners(max + count)
}
