// The entry point `createSystem`. It loads the runtime lazily, when the first system is created.
//
// Invariants:
// - A host thread never loads open-system.ts. It loads this file with users' modules before its first reply, so that
//   must be fast.
// - A system uses the classes and registries of the package instance whose `createSystem` was called.
import { createRequire } from 'node:module'
import { evaluationHooks } from '../core/behaviors/evaluations.ts'
import { callTracking, halt, isHostThread, refuseSystem } from '../runtime/modules/host-mark.ts'
import { findRequired, withoutLoaderQuery } from '../runtime/modules/module-identity.ts'
import type { AnyNodeOptions, AutoNodeOptions } from './options/auto-options.ts'
import type { NodeOptions } from './options/node-options.ts'
import type { SystemOptions } from './options/options.ts'
import type { System } from './system.ts'
import { InvalidCall } from '../core/errors.ts'
import { nodeTypeChecks } from '../core/values/plain.ts'
import { isNodeClass } from '../runtime/modules/node-classes.ts'
import { enableCompileCache } from '../runtime/modules/compile-cache.ts'

// Set here, because a program loads this file before it defines anything.
evaluationHooks.findRequired = findRequired
evaluationHooks.withoutLoaderQuery = withoutLoaderQuery
nodeTypeChecks.isNodeClass = isNodeClass
nodeTypeChecks.isProxy = process.getBuiltinModule('node:util').types.isProxy

/**
 * Starts a system: the threads that host actors and, with `node`, this process's place in a cluster. Rejects with
 * InvalidCall when an option is wrong, and with NodeRefused when the process cannot join its cluster. On a system's own
 * threads, it rejects with InvalidCall in a handler or an offloaded function. At the top level of a program that such a
 * thread loads for its behaviors, it never resolves.
 */
export function createSystem(options: SystemOptions<'auto' | AutoNodeOptions | NodeOptions> = {}): Promise<System> {
  if (!isHostThread()) return create(options)
  return callTracking.isInCall?.() ? refuseSystem() : halt()
}

async function create(options: SystemOptions<AnyNodeOptions>): Promise<System> {
  enableCompileCache()
  let loaded = await import('./launch.ts')
  // For a CommonJS program, tsx converts this package to CommonJS too. `import` then loads a second instance, which does
  // not know the program's behaviors.
  if (loaded.InvalidCall !== InvalidCall) loaded = createRequire(import.meta.url)('./start-launch.js')
  return loaded.startSystem(options)
}
