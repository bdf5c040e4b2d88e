// The uses of Node.js APIs that are not public, apart from time/rebuilt-timers.ts and core/offload/file-blobs.ts.
// docs/reference/process.md lists all.
//
// Invariant: on a runtime that lacks one of them, its function returns a neutral value.
import type { Server, Socket } from 'node:net'

/** The servers, sockets and ports that keep this thread alive. The public list has only the names of their types. */
export const activeHandles = (): object[] => (process as { _getActiveHandles?(): object[] })._getActiveHandles?.() ?? []

/** True after `server.unref()`. A server has no `hasRef`. */
export const isUnreferenced = (server: Server): boolean => (server as { _unref?: boolean })._unref === true

/** True while an HTTP server answers a request on this socket. */
export const hasOpenResponse = (socket: Socket): boolean => Boolean((socket as { _httpMessage?: unknown })._httpMessage)
