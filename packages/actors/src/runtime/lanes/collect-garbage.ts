// Forces a full garbage collection on this thread.
//
// Invariant: afterwards, the V8 flags and this thread's globals are as the program has set them.

type Collect = (options?: { type: 'major'; flavor: 'last-resort' }) => void
let gc: Collect | undefined

export const collectGarbage: Collect = options => {
  const { Bun } = globalThis as { Bun?: { gc(isSynchronous: boolean): void } }
  if (Bun !== undefined) return Bun.gc(true)
  gc ??= gcOfNewContext() ?? exposeGc()
  // V8 takes any argument, even undefined, as a request for another kind of collection.
  if (options === undefined) gc?.()
  else gc?.(options)
}

/** V8 gives `gc` only to a context that is made while its flag is set. Another thread may clear the flag meanwhile. */
function exposeGc(): Collect | undefined {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  setFlagsFromString('--expose-gc')
  const exposed = gcOfNewContext()
  setFlagsFromString('--no-expose-gc')
  return exposed
}
function gcOfNewContext(): Collect | undefined {
  return process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as Collect | undefined
}
