// Starts the garbage collections that release shared memory. V8 does not count that memory when it plans its own, so a
// thread with little other garbage would keep it for ever.
//
// Invariant: nothing is collected while this thread's watched buffers are smaller than MIN_COLLECTED_BYTES or its heap.
import { performance } from 'node:perf_hooks'
import { PAUSE_FACTOR } from '../../core/heap-marks.ts'
import { collectGarbage } from './collect-garbage.ts'

const MIN_COLLECTED_BYTES = 32 * 1024 * 1024
/** Many buffer objects can have the same memory. Only this much growth of the process shows that theirs is new. */
const MAX_GROWTH_BYTES = 128 * 1024 * 1024
/** After buffers have come or gone, collections follow at intervals that double. */
const FIRST_DELAY_MS = 1_000
const MAX_DELAY_MS = 2 ** 30

/** The callbacks that drop references before each collection. */
export const beforeCollection: Set<() => void> = new Set()

const watched = new WeakSet<SharedArrayBuffer>()
const finalizer = new FinalizationRegistry<number>(bytes => (watchedBytes -= bytes))
let watchedBytes = 0
/** The size of the buffers that have come or gone since a collection was last planned. */
let changedBytes = 0
/** The smallest size of the process that has been seen since the last collection. */
let lowestRss = Infinity
let lastPauseMs = 0
let timer: NodeJS.Timeout | undefined
let dueAt = Infinity

/** Makes sure that the buffer is released some time after its last use on this thread. */
export function watchShared(buffer: SharedArrayBuffer): void {
  if (!watched.has(buffer)) noteDropped(buffer)
}

/** Like `watchShared`, for a buffer that may have become garbage just now. */
export function noteDropped(buffer: SharedArrayBuffer): void {
  if (!watched.has(buffer)) {
    watched.add(buffer)
    watchedBytes += buffer.byteLength
    finalizer.register(buffer, buffer.byteLength)
  }
  changedBytes += buffer.byteLength
  if (changedBytes < MIN_COLLECTED_BYTES) return
  changedBytes = 0
  const rss = process.memoryUsage.rss()
  lowestRss = Math.min(lowestRss, rss)
  collectWithin(rss - lowestRss > MAX_GROWTH_BYTES ? 0 : Math.max(FIRST_DELAY_MS, PAUSE_FACTOR * lastPauseMs))
}

function collectWithin(ms: number): void {
  if (performance.now() + ms >= dueAt) return
  dueAt = performance.now() + ms
  clearTimeout(timer)
  timer = setTimeout(() => {
    dueAt = Infinity
    if (watchedBytes < MIN_COLLECTED_BYTES) return
    if (watchedBytes >= process.memoryUsage().heapUsed) collect()
    collectWithin(Math.min(2 * ms || FIRST_DELAY_MS, MAX_DELAY_MS))
  }, ms).unref()
}
function collect(): void {
  const startedAt = performance.now()
  for (const dropReferences of beforeCollection) dropReferences()
  collectGarbage()
  lastPauseMs = performance.now() - startedAt
  lowestRss = process.memoryUsage.rss()
}
