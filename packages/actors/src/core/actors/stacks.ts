// Gives the error of a failed call the stack that a local call would have: the handler's lines, and then its callers'.
//
// Invariant: nothing is captured while a call is sent or answered. V8 finds the callers afterwards, from the promises that
// await the call.

const FRAME = /^ {4}at /
/** Errors that have their callers. One error may fail several calls. */
const completed = new WeakSet<Error>()

/** Replaces the error's frames, which are Troupe's own, with those of what the handler threw. */
export function withFramesOf<E extends Error>(thrown: unknown, error: E): E {
  const frames = thrown instanceof Error ? framesOf(thrown) : []
  if (frames.length > 0) error.stack = [`${error.name}: ${error.message}`, ...frames].join('\n')
  return error
}

/**
 * Appends the functions that await a promise to the error's stack, and then calls `reject`, one microtask from now.
 * `resolve` must be the promise's own function: by that V8 finds the promise.
 */
export function rejectWithCallers(error: unknown, resolve: (value: unknown) => void, reject: () => void): void {
  const addCallers = (): void => {
    try {
      if (!(error instanceof Error) || completed.has(error)) return
      completed.add(error)
      const callers = framesOf(new Error('callers')).filter((frame, at) => at > 0 && !frame.includes('node:internal'))
      if (callers.length > 0) Reflect.set(error, 'stack', [error.stack, ...callers].join('\n'))
    } finally {
      reject()
    }
  }
  void Promise.resolve().then(addCallers).then(resolve)
}

function framesOf({ stack }: Error): string[] {
  return typeof stack === 'string' ? stack.split('\n').filter(line => FRAME.test(line)) : []
}
