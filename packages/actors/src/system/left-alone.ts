// Detects that the application's server has closed, and that only shared systems still keep the process alive.
//
// Invariant: a program that goes on after its server, such as a test or a shutdown hook, keeps its system.
import type { Core } from '../core/thread/core.ts'
import { asksOutsideActors } from '../core/thread/waiting.ts'
import type { NodePlatform } from '../runtime/threads/node-platform.ts'
import { seemsQuiescent } from '../runtime/threads/quiescence.ts'
import { onServerClosed, watchServers } from './http-servers.ts'

const CHECK_INTERVAL_MS = 250

/** True if the program reads a terminal or a pipe, or listens on a Unix socket. `seemsQuiescent` does not count those. */
function awaitsPipe(): boolean {
  type Handle = { readonly listening?: boolean; readonly _handle?: { readonly reading?: boolean } }
  const handles = (process as { _getActiveHandles?(): Handle[] })._getActiveHandles?.() ?? []
  return handles.some(({ listening, _handle: native }) => listening ?? native?.reading)
}

/** The shared systems of the process. Each would take the timers of another for work of the program. */
const watching = new Set<Core>()

function isProgramIdle(): boolean {
  const cores = [...watching]
  const timerCount = cores.reduce((sum, { platform }) => sum + (platform as NodePlatform).timerCount, 0)
  const isAwaited = (core: Core): boolean => core.offloads.size > 0 || asksOutsideActors(core)
  return seemsQuiescent(timerCount) && !awaitsPipe() && !cores.some(isAwaited)
}

/** Calls `end` once that is so. Only servers that have closed after `since()`, a result of `watchServers`, count. Returns a function that stops the watch. */
export function whenLeftAlone(core: Core, since: () => number, end: () => void): () => void {
  let timer: NodeJS.Timeout | undefined
  let wasAlone = false
  const check = (): void => {
    const isAlone = watchServers() > since() && isProgramIdle()
    // Node.js does not list all work, such as that of `scrypt`, so a single check may fall into a gap.
    if (isAlone && wasAlone) end()
    wasAlone = isAlone
  }
  watching.add(core)
  const unsubscribe = onServerClosed(() => (timer ??= setInterval(check, CHECK_INTERVAL_MS).unref()))
  return () => {
    watching.delete(core)
    unsubscribe()
    clearInterval(timer)
  }
}
