// Waits until all promise callbacks have run, including those that others queue, without a turn of the event loop.

/** Node.js runs a tick that a microtask has queued only when no microtask is left. */
export function afterMicrotasks(): Promise<void> {
  return new Promise(done => queueMicrotask(() => process.nextTick(done)))
}
