// The uses of Node.js APIs that are not public, apart from time/rebuilt-timers.ts and core/offload/file-blobs.ts.
// system/README.md lists all.
//
// Invariant: on a runtime that lacks one of them, its function returns a neutral value.
import type { Server, Socket } from 'node:net'
import { MessagePort, setEnvironmentData } from 'node:worker_threads'

/** The servers, sockets and ports that keep this thread alive. The public list has only the names of their types. */
export const activeHandles = (): object[] => (process as { _getActiveHandles?(): object[] })._getActiveHandles?.() ?? []

/**
 * Calls `start`, which must create a worker at once, and returns the live map of `setEnvironmentData`. No API lists that
 * map, but Node.js posts it to each new worker. Returns undefined if the runtime posts nothing of the kind, or a copy.
 */
export function captureEnvironmentData(start: () => void): ReadonlyMap<unknown, unknown> | undefined {
  const { prototype } = MessagePort
  const post = Reflect.get(prototype, 'postMessage') as (...args: unknown[]) => void
  let data: ReadonlyMap<unknown, unknown> | undefined
  Reflect.set(prototype, 'postMessage', function (this: MessagePort, ...args: [{ environmentData?: typeof data }?]) {
    data ??= args[0]?.environmentData
    post.apply(this, args)
  })
  try {
    start()
  } finally {
    Reflect.set(prototype, 'postMessage', post)
  }
  const probe = 'troupe:probe'
  setEnvironmentData(probe, true)
  const isLive = data?.has?.(probe) === true
  setEnvironmentData(probe, undefined) // deletes the key
  return isLive ? data : undefined
}

/** True after `server.unref()`. A server has no `hasRef`. */
export const isUnreferenced = (server: Server): boolean => (server as { _unref?: boolean })._unref === true

/** True while an HTTP server answers a request on this socket. */
export const hasOpenResponse = (socket: Socket): boolean => Boolean((socket as { _httpMessage?: unknown })._httpMessage)
