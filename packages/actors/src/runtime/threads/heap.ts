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

/** Returns the use and the limit of the old generation in bytes. Takes a few µs. */
export function heapUse(): { used: number; limit: number } {
  let used = 0
  for (const { space_name: space, space_used_size: size } of getHeapSpaceStatistics()) {
    if (!YOUNG.has(space)) used += size
  }
  return { used, limit: getHeapStatistics().heap_size_limit - YOUNG_LIMIT }
}

/** Returns the young generation's share of V8's heap limit in bytes: three semi-spaces, each a power of two MiB. */
function youngLimit(): number {
  const semiSpace = Number(nodeFlag('max-semi-space-size') ?? 0) || (resourceLimits.maxYoungGenerationSizeMb ?? 0) / 3
  // The main thread cannot read its semi-space size, so its heap limit is overestimated by some tens of MiB.
  return semiSpace === 0 ? 0 : 3 * 2 ** (20 + Math.ceil(Math.log2(semiSpace)))
}
