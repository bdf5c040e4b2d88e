// Keeps a host thread running after an uncaught exception in a callback, such as that of a stream without a listener.
//
// Invariant: an exception that escapes from Troupe's own work still ends the thread, whose tables may be damaged.
const fatalErrors = new WeakSet<object>()

/** Marks an exception as Troupe's own, and returns it. */
export function markFatal(error: unknown): unknown {
  if (error instanceof Object) fatalErrors.add(error)
  return error
}

export function onUncaughtException(report: (error: unknown) => void): void {
  process.on('uncaughtException', report)
  // Node.js calls the monitors first, and then ends a thread that has no listener.
  process.prependListener('uncaughtExceptionMonitor', error => {
    if (fatalErrors.has(error)) process.off('uncaughtException', report)
  })
}
