// How full this thread's heap is. What runs out is the old generation: the young one is emptied into it.
//
// Invariants: buffers do not count, as they are outside of the heap, and so of its limit. The limit is the one that V8
// keeps to: `resourceLimits` say what a thread was to have, and `--max-old-space-size` overrides them.
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { nodeFlag } from '../modules/node-flags.ts'

const YOUNG = new Set(['new_space', 'new_large_object_space'])
const YOUNG_LIMIT = youngLimit()

/** In bytes. Takes some µs. */
export function heapUse(): { used: number; limit: number } {
  let used = 0
  for (const { space_name: space, space_used_size: size } of getHeapSpaceStatistics()) {
    if (!YOUNG.has(space)) used += size
  }
  return { used, limit: getHeapStatistics().heap_size_limit - YOUNG_LIMIT }
}

/** What V8's limit holds for the young generation: three semi-spaces, each a power of two of MiB. */
function youngLimit(): number {
  const semiSpace = Number(nodeFlag('max-semi-space-size') ?? 0) || (resourceLimits.maxYoungGenerationSizeMb ?? 0) / 3
  // the first thread does not know its own: there it counts as room, some tens of MiB too many
  return semiSpace === 0 ? 0 : 3 * 2 ** (20 + Math.ceil(Math.log2(semiSpace)))
}
