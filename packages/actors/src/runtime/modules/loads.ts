// Follows the modules that this thread loads, whoever asks for them, so that the watchdog can tell a load from a hang.
//
// Node.js announces each `require` and `import()` on a diagnostics channel. Troupe's own loader reports its loads here.
//
// Invariant: an import counts for MAX_LOAD_MS at most, because a top-level await may never end.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { clearTimeout, setTimeout } from 'node:timers'
import type { LoadState } from '../lanes/heartbeat.ts'

/** A module that needs longer to load is taken for an endless loop, or an await that never ends. */
export const MAX_LOAD_MS = 60_000

interface PendingImport {
  readonly url: string
  readonly lapse: NodeJS.Timeout
}

/** The number of loads on the call stack. */
let depth = 0
const imports = new Map<unknown, PendingImport>()
const listeners = new Set<(state: LoadState) => void>()

function publish(): void {
  for (const listener of listeners) listener(depth > 0 ? 'loading' : imports.size > 0 ? 'importing' : 'none')
}
function enter(): void {
  depth++
  publish()
}
function leave(): void {
  depth = Math.max(0, depth - 1) // A system may be created in the middle of a `require`.
  publish()
}
function beginImport(id: unknown, url: string): void {
  if (listeners.size === 0) return
  imports.set(id, { url, lapse: setTimeout(endImport, MAX_LOAD_MS, id).unref() })
  publish()
}
function endImport(id: unknown): void {
  // Node.js keeps the due time of a cleared timer that is not ref'd, and that would hide a deadlock until then.
  clearTimeout(imports.get(id)?.lapse.ref())
  imports.delete(id)
  publish()
}

/** Node.js passes the same object to all events of one call. */
const NODE_EVENTS: readonly (readonly [channel: string, listener: (call: unknown) => void])[] = [
  ['tracing:module.require:start', enter],
  ['tracing:module.require:end', leave],
  ['tracing:module.import:start', enter],
  ['tracing:module.import:end', leave],
  ['tracing:module.import:start', call => beginImport(call, (call as PendingImport).url)],
  ['tracing:module.import:asyncStart', endImport],
]

/** Calls the listener whenever this thread begins or ends a load. Returns a function that unsubscribes. */
export function watchLoads(listener: (state: LoadState) => void): () => void {
  if (listeners.size === 0) for (const event of NODE_EVENTS) subscribe(...event)
  listeners.add(listener)
  return () => {
    if (!listeners.delete(listener) || listeners.size > 0) return
    for (const event of NODE_EVENTS) unsubscribe(...event)
    for (const id of imports.keys()) endImport(id)
    depth = 0
  }
}

/** Reports a `require` that does not pass through Node.js. */
export function trackRequire<T>(load: () => T): T {
  enter()
  try {
    return load()
  } finally {
    leave()
  }
}

/** Reports an import that may not pass through Node.js. */
export async function trackImport<T>(url: string, load: () => Promise<T>): Promise<T> {
  beginImport(load, url)
  try {
    return await load()
  } finally {
    endImport(load)
  }
}

/** Ends the imports of a module that has halted for good at its `await createSystem(…)`. */
export function endImportsOf(url: string): void {
  for (const [id, pending] of imports) if (pending.url === url) endImport(id)
}
