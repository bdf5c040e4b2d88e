// Finds the HTTP servers of the process. Frameworks create theirs out of the application's reach.
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'

const LISTENING = 'tracing:net.server.listen:asyncEnd'

/** Of Node's servers, those for HTTP, HTTPS and HTTP/2 have `setTimeout`. */
const isHttpServer = (value: unknown): value is Server =>
  value instanceof process.getBuiltinModule('node:net').Server && 'setTimeout' in value

/** Returns the HTTP servers that listen and keep the process alive. A worker of `node:cluster` has only their sockets. */
export function listeningServers(): Server[] {
  const handles = (process as { _getActiveHandles?(): { server?: unknown }[] })._getActiveHandles?.() ?? []
  const servers = new Set(handles.map(handle => handle.server ?? handle).filter(isHttpServer))
  return [...servers].filter(server => server.listening)
}

/** Calls `listener` whenever an HTTP server has closed, also one that listens later. Returns a function that ends this. */
export function onServerClosed(listener: () => void): () => void {
  const servers = new Set<Server>()
  const watch = (server: unknown): void => {
    if (!isHttpServer(server) || servers.has(server)) return
    servers.add(server)
    server.once('close', () => servers.delete(server) && listener())
  }
  const onListening = (message: unknown): void => watch((message as { server: unknown }).server)
  listeningServers().forEach(watch)
  subscribe(LISTENING, onListening)
  return () => {
    unsubscribe(LISTENING, onListening)
    servers.clear()
  }
}
