// Finds the HTTP servers of the process. Frameworks create theirs out of the application's reach.
import { subscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'
import { activeHandles, isUnreferenced } from '../../runtime/offload/private-apis.ts'

// Servers belong to the process, so its systems share these.
const watched = new Set<Server>()
const closeListeners = new Set<() => void>()
let isWatching = false
let closedCount = 0

/** Of Node's servers, those for HTTP, HTTPS and HTTP/2 have `setTimeout`. */
const isHttpServer = (value: unknown): value is Server =>
  value instanceof process.getBuiltinModule('node:net').Server && 'setTimeout' in value

/**
 * Returns the HTTP servers that listen and keep the process alive. Node.js lists that of a worker of `node:cluster` only
 * while it has a connection, so this adds the ones that `watchServers` has seen.
 */
export function listeningServers(): Server[] {
  const handles: { server?: unknown }[] = activeHandles()
  const servers = new Set([...handles.map(handle => handle.server ?? handle).filter(isHttpServer), ...watched])
  return [...servers].filter(server => server.listening)
}

/** From the first call on, notes each server that listens or closes. Returns how many have closed so far. */
export function watchServers(): number {
  if (!isWatching) {
    isWatching = true
    listeningServers().forEach(watch)
    subscribe('tracing:net.server.listen:asyncEnd', message =>
      process.nextTick(watch, (message as { server: unknown }).server),
    )
  }
  return closedCount
}

/** Passes over a server that calls `unref()` as it starts, such as that of a system's probes. */
function watch(server: unknown): void {
  if (!isHttpServer(server) || watched.has(server) || isUnreferenced(server)) return
  watched.add(server)
  server.once('close', () => {
    watched.delete(server)
    closedCount++
    for (const listener of closeListeners) listener()
  })
}

/** Calls `listener` whenever a watched server closes. */
export function onServerClosed(listener: () => void): void {
  closeListeners.add(listener)
}
