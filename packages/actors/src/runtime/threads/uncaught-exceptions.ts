// Keeps a host thread running after an uncaught exception in a callback, such as that of a stream without a listener.
//
// Invariant: an exception that escapes from Troupe's own work still ends the thread, whose tables may be damaged.
const fatalErrors = new WeakSet<object>()

/** Marks an exception as coming from Troupe's own code, so that it still ends the thread. Returns the exception. */
export function markFatal(error: unknown): unknown {
  if (error instanceof Object) fatalErrors.add(error)
  return error
}

export function onUncaughtException(report: (error: unknown) => void): void {
  process.on('uncaughtException', report)
  // Node.js calls `uncaughtExceptionMonitor` first, and then ends the thread unless `uncaughtException` has a listener.
  process.prependListener('uncaughtExceptionMonitor', error => {
    if (fatalErrors.has(error)) process.off('uncaughtException', report)
  })
}
