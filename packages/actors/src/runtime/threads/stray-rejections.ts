// Rejections that nobody handled, as the systems of one thread hear of them.
//
// Invariants: each system is asked once whether a rejection is its own. One that no system takes, and that nobody else
// listens for, does what it would without any system, however many there are: it ends the process, unless
// `--unhandled-rejections` says otherwise. One that some system takes does not, whatever the others say. Nothing here
// holds a system: the process's own list of listeners does.
import { nodeFlag } from '../modules/node-flags.ts'

const EVENT = 'unhandledRejection'
const ours = new WeakSet<object>()
const taken = new WeakSet<Promise<unknown>>()

/** `take` says whether it has dealt with the rejection. Returns how to end the listening. */
export function onStrayRejection(take: (reason: unknown) => boolean): () => void {
  const listener = (reason: unknown, promise: Promise<unknown>): void => {
    if (take(reason)) taken.add(promise)
    const all = process.listeners(EVENT)
    const last = all.at(-1) === listener
    if (last && !taken.has(promise) && all.every(one => ours.has(one))) unheard(reason)
  }
  ours.add(listener)
  process.on(EVENT, listener)
  moreListeners(1) // a warning of too many would be about those of others
  return () => {
    process.off(EVENT, listener)
    moreListeners(-1)
  }
}

/** What Node.js does where nobody listens, and leaves to us as we do. */
function unheard(reason: unknown): void {
  switch (nodeFlag('unhandled-rejections')) {
    case 'none':
    case 'warn': // it has warned, whoever listens
    case 'strict': // it has thrown it before, and somebody has caught it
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

function moreListeners(count: number): void {
  const most = process.getMaxListeners()
  if (most > 0) process.setMaxListeners(most + count)
}
