// The complete interfaces between a thread's core and its platform, in both directions.
//
// core/platform.ts has only the services that every part of the core may use.
import type { Core } from './core.ts'
import type { Loader } from '../behaviors/thread.ts'
import type { Offloading } from '../offload/queue.ts'
import type { Platform } from '../platform.ts'

/**
 * All that a thread needs from its environment: clock and messaging, code loading, and the pool for blocking functions.
 */
export interface ThreadPlatform extends Platform, Loader {
  readonly offloading: Offloading
}

/**
 * The parts of a thread's actor runtime that the platform layer calls to deliver messages, report lost threads, run
 * timers and turns, and check for pending work.
 */
export type ServedThread = Pick<
  Core,
  'inbound' | 'takeover' | 'nodes' | 'scheduler' | 'timers' | 'asks' | 'channels' | 'calls' | 'threadIds' | 'keepSpare'
>
