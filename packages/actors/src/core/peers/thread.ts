// The part of a thread's core that core/peers depends on.
//
// `Core` (core/thread/core.ts) implements it, so core/peers need not import the layers above it.
import type { NodeInfo } from './node-settings.ts'
import type { Peers } from './peers.ts'
import type { ThreadIds } from './thread-ids.ts'
import type { ThreadPhase } from '../thread-phase.ts'
import type { Timers } from '../timers.ts'
import type { ValueThread } from '../values/thread.ts'

export interface PeersThread extends ValueThread {
  readonly timers: Timers
  readonly threadIds: ThreadIds
  readonly peers: Peers
  readonly nodes: {
    /** The other nodes that have neither left nor been declared down. */
    readonly hosting: readonly NodeInfo[]
    /**
     * Resolves a node name and thread number to a thread id. Throws InvalidCall, which names `call`, if either does not
     * exist.
     */
    threadOf(name: string, thread: number | undefined, call: string): number
  }
  readonly phase: Readonly<ThreadPhase>
}
