// The complete interfaces between a thread's core and its platform, in both directions.
//
// core/platform.ts has only the services that every part of the core may use.
import type { Core } from './core.ts'
import type { Loader } from '../behaviors/thread.ts'
import type { Offloading } from '../offload/queue.ts'
import type { Platform } from '../platform.ts'

/** The full platform of a thread: the common services, code loading, and the thread pool for `run`. */
export interface ThreadPlatform extends Platform, Loader {
  readonly offloading: Offloading
}

/**
 * The parts of a core that its platform uses to deliver frames, report lost threads, run timers and turns, and check
 * for pending work.
 */
export type ServedThread = Pick<
  Core,
  'inbound' | 'takeover' | 'nodes' | 'scheduler' | 'timers' | 'asks' | 'channels' | 'calls' | 'threadIds'
>
