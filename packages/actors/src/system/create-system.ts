// Where a system begins. What it needs beyond its core is loaded when the first one is created.
//
// Invariants: a host thread loads none of that. It loads users' modules, and with them this file, before its first reply.
// A system has the classes and registries of the copy of this package whose createSystem was called.
import { createRequire } from 'node:module'
import { halt, isHostThread } from '../runtime/modules/host-mark.ts'
import type { SystemOptions } from './options.ts'
import type * as parts from './system.ts'

/**
 * Starts a system: the threads that host actors and, with `node`, this process's place in a cluster. Rejects with
 * InvalidCall when an option is wrong, and with NodeRefused when the process cannot join its cluster. On a host thread,
 * where a whole program may be loaded for its behaviors, this never resolves.
 */
export function createSystem(options: SystemOptions = {}): Promise<parts.System> {
  return isHostThread() ? halt() : create(options)
}

async function create(options: SystemOptions): Promise<parts.System> {
  const found = await import('./system.ts')
  const { startSystem } = found.halt === halt ? found : besideThis()
  return startSystem(options)
}

/**
 * For a program of CommonJS under tsx, which turns this package into CommonJS as well: there, `import` finds a second
 * copy, to which what the program has defined is unknown.
 */
function besideThis(): typeof parts {
  return createRequire(import.meta.url)('./start-system.js')
}
