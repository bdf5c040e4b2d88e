// Chooses the core for a system's threads: the plain one, or one that traces messages. The tracing core and its
// libraries are loaded only on request, so other systems pay nothing for them.
//
// Invariant: all threads of a system use the same kind of core, including replacement threads.
import type { SystemLimits } from '../core/platform.ts'
import { Core } from '../core/thread/core.ts'
import type { ThreadPlatform } from '../core/thread/platform.ts'

/** The type of the `tracing` option of `createSystem`. Pass the `tracing` export of `@troupe/actors/metrics`. */
export interface Tracing {
  /** The URL of the module that each thread loads to enable tracing. */
  readonly module: string
}

/** How long a thread that ends waits for the export of its last spans. */
export const FLUSH_SPANS_WITHIN_MS = 5_000

export type MakeCore = (platform: ThreadPlatform, limits: SystemLimits) => Core

const plain: MakeCore = (platform, limits) => new Core(platform, limits)

/**
 * Returns the factory of each thread's actor runtime: the `makeCore` export of the tracing module at this URL, or by
 * default the one without tracing.
 */
export async function coreMaker(module: string | undefined): Promise<MakeCore> {
  if (module === undefined) return plain
  const { makeCore } = (await import(module)) as { makeCore: MakeCore }
  return makeCore
}
