// Measures this thread's heap use. Only the old generation counts, because the young generation is emptied into it.
//
// Invariant: buffers do not count, because they lie outside the heap and its limit.
import { getHeapSpaceStatistics } from 'node:v8'
import { HEAP_MARKS, PAUSE_FACTOR } from '../../core/heap-marks.ts'
import type { HeapGauge } from '../../core/platform.ts'
import { collectGarbage } from '../lanes/collect-garbage.ts'
import { type HeapLimit, heapLimit, memoryLimitMb, MIB, SEMI_SPACES } from './heap-limit.ts'

const YOUNG = new Set(['new_space', 'new_large_object_space'])
/** What a process needs beside a heap. V8's smallest default heap is as large as a small container. */
const PROCESS_MB = 128

/** Returns the use and the limit of the old generation in bytes. Takes a few µs. */
export function heapUse(): { used: number; limit: number } {
  return { used: sumSpaces(1).old, limit: heapLimit().oldMb * MIB }
}

let nextCollectionAt = 0

/** True if the process has filled its memory, or this thread its heap, up to the mark `full`, and not with garbage. */
export function isMemoryShort(): boolean {
  if (!isAboveFullMark()) return false
  const startedAt = performance.now()
  if (heapGauge === undefined || startedAt < nextCollectionAt) return true
  heapGauge.collect()
  nextCollectionAt = performance.now() + PAUSE_FACTOR * (performance.now() - startedAt)
  return isAboveFullMark()
}
/** Takes some 20 µs. */
function isAboveFullMark(): boolean {
  if (process.memoryUsage.rss() > HEAP_MARKS.full * memoryLimitMb() * MIB) return true
  return heapGauge !== undefined && heapGauge.use().old > HEAP_MARKS.full
}

interface HeapWatcher {
  onCollected(heap: number): void
}
/** Only a full collection finalizes an object, so one that nothing refers to signals the next. */
const collections = new FinalizationRegistry<WeakRef<HeapWatcher>>(held => {
  const watcher = held.deref()
  if (watcher === undefined) return
  collections.register({}, held)
  watcher.onCollected(gauge.use().old)
})

/**
 * Returns the limit of the old generation, or less if the thread could not work up to its `full` mark. V8 plans its next
 * full collection halfway to the limit. Once a semi-space no longer fits before that point, it starts one after the
 * other, and the thread all but stops. Troupe gives its own threads semi-spaces that fit.
 */
function usableBytes({ oldMb, youngMb }: HeapLimit): number {
  const beforeStallMb = (oldMb - (2 * youngMb) / SEMI_SPACES) / HEAP_MARKS.full
  return MIB * Math.max(oldMb / 2, Math.min(oldMb, beforeStallMb, memoryLimitMb() - PROCESS_MB))
}

const gauge: HeapGauge = {
  bytes: usableBytes(heapLimit()),
  use() {
    const { old, young, pages } = sumSpaces(gauge.bytes)
    // V8's limit applies to whole pages. Objects of some 100 KiB leave a quarter of each empty.
    return { old: pages > HEAP_MARKS.ceiling ? pages : old, young }
  },
  collect() {
    collectGarbage()
    // Only this slower kind of collection closes the gaps that can be closed.
    const { old, pages } = sumSpaces(gauge.bytes)
    if (pages > HEAP_MARKS.ceiling && old <= HEAP_MARKS.full) collectGarbage({ type: 'major', flavor: 'last-resort' })
  },
  watch: watcher => collections.register({}, new WeakRef(watcher)),
}

/** Returns what the old and young objects take, and the pages of the old ones, in units of `unitBytes`. */
function sumSpaces(unitBytes: number): { old: number; young: number; pages: number } {
  const sums = { old: 0, young: 0, pages: 0 }
  for (const { space_name: space, space_used_size: used, space_size: size } of getHeapSpaceStatistics()) {
    sums[YOUNG.has(space) ? 'young' : 'old'] += used / unitBytes
    if (!YOUNG.has(space)) sums.pages += size / unitBytes
  }
  return sums
}

/** Bun's heap has no limit. The one that it reports follows its use so far, so a roomy heap would count as full. */
export const heapGauge: HeapGauge | undefined = 'bun' in process.versions ? undefined : gauge
