// Measures this thread's heap use. Only the old generation counts, because the young generation is emptied into it.
//
// Invariants:
// - Buffers do not count, because they lie outside the heap and its limit.
// - The limit is the one that V8 enforces. `--max-old-space-size` overrides a thread's `resourceLimits`.
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { nodeFlag } from '../modules/node-flags.ts'

const YOUNG = new Set(['new_space', 'new_large_object_space'])
const YOUNG_LIMIT = youngLimit()
const PROMOTED_SHARE = 0.75

/** Returns the use and the limit of the old generation in bytes. Takes a few µs. */
export function heapUse(): { used: number; limit: number } {
  let used = 0
  for (const { space_name: space, space_used_size: size } of getHeapSpaceStatistics()) {
    if (!YOUNG.has(space)) used += size
  }
  return { used, limit: getHeapStatistics().heap_size_limit - YOUNG_LIMIT }
}

interface HeapWatcher {
  onCollected(heap: number): void
}
/** Only a full collection finalizes an object, so one that nothing refers to signals the next. */
const collections = new FinalizationRegistry<WeakRef<HeapWatcher>>(held => {
  const watcher = held.deref()
  if (watcher === undefined) return
  collections.register({}, held)
  watcher.onCollected(heapUse().used / usableBytes())
})

/**
 * Returns how much of the old generation a program can use. Once that has no room for what a semi-space may promote,
 * V8 makes every collection a full one, and the thread all but stops.
 */
function usableBytes(): number {
  const limit = Number(nodeFlag('max-old-space-size') ?? 0) * 2 ** 20 || heapUse().limit
  const semiSpace = (getHeapStatistics().heap_size_limit - limit) / 3
  return limit - PROMOTED_SHARE * Math.min(semiSpace, limit / 2)
}

/** Reports the used fraction of the usable heap after each full garbage collection. The watcher is held weakly. */
export function watchHeap(watcher: HeapWatcher): void {
  collections.register({}, new WeakRef(watcher))
}

/** Returns the young generation's share of V8's heap limit in bytes: three semi-spaces, each a power of two MiB. */
function youngLimit(): number {
  const semiSpace = Number(nodeFlag('max-semi-space-size') ?? 0) || (resourceLimits.maxYoungGenerationSizeMb ?? 0) / 3
  // The main thread cannot read its semi-space size, so its heap limit is overestimated by some tens of MiB.
  return semiSpace === 0 ? 0 : 3 * 2 ** (20 + Math.ceil(Math.log2(semiSpace)))
}
