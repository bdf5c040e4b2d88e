// The scope of code outside of actors. The core creates it, as importing its class would add half the core to the entry.
import type { ContextThread } from '../core/context/thread.ts'
import type { Sends } from './host.ts'

export const threadScope = (core: ContextThread): Sends => core.spawning.threadScope() as unknown as Sends
