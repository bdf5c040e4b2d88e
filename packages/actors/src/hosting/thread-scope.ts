// The scope for spawns and asks outside of actors. The core creates it, so that the package's entry need not load it.
import type { ContextThread } from '../core/context/thread.ts'
import type { Sends } from './host.ts'

export const threadScope = (core: ContextThread): Sends => core.spawning.threadScope() as unknown as Sends
