// The watchdog thread, which checks all other threads of a system periodically until it is stopped. It loads no user
// code, so user code cannot block it.
//
// Invariant: the thread holds no resource and no other thread depends on it, so it may be terminated at any time.
import { workerData } from 'node:worker_threads'
import { QueueTime } from './queue-time.ts'
import { SharedMemory, type SharedBuffers } from '../lanes/shared-memory.ts'
import { HeartbeatWatch, type WatchLimits } from './watch.ts'

/** The start-up data of the watchdog thread. */
export interface WatchTask {
  readonly parts: SharedBuffers
  readonly limits: WatchLimits
  /** One word, which becomes nonzero to stop the watchdog. */
  readonly stop: SharedArrayBuffer
}

function watch({ parts, limits, stop }: WatchTask): void {
  const queued = new QueueTime()
  const watching = new HeartbeatWatch(new SharedMemory(parts).threadTable, limits, native => queued.of(native))
  const word = new Int32Array(stop)
  let last = performance.now()
  while (Atomics.wait(word, 0, 0, watching.intervalMs) === 'timed-out') {
    const now = performance.now()
    watching.check(now - last)
    last = now
  }
}

watch(workerData as WatchTask)
