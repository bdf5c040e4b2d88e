// Measures this thread's heap use. Only the old generation counts, because the young generation is emptied into it.
//
// Invariants:
// - Buffers do not count, because they lie outside the heap and its limit.
// - The limit is the one that V8 enforces. `--max-old-space-size` overrides a thread's `resourceLimits`.
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { isMainThread, resourceLimits } from 'node:worker_threads'
import type { HeapGauge } from '../../core/platform.ts'
import { nodeFlag } from '../modules/node-flags.ts'

const YOUNG = new Set(['new_space', 'new_large_object_space'])
const YOUNG_LIMIT = youngLimit()
const RESERVED_SEMI_SPACES = 1.5
/** The main thread's default limit includes its young generation, and may be all that a small container has. */
const MAIN_OLD_SHARE = 0.9
const MAIN_CONTAINER_SHARE = 0.45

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
  watcher.onCollected(heapUse().used / gauge.bytes)
})

/**
 * Returns how much of the old generation a program can use. V8 plans its next full collection halfway to the limit. Once
 * a semi-space no longer fits before that point, it starts one after the other, and the thread all but stops.
 */
function usableBytes(): number {
  const flagged = Number(nodeFlag('max-old-space-size') ?? 0) * 2 ** 20
  const limit = flagged || heapUse().limit
  if (isMainThread && flagged === 0) {
    const isChosen = (nodeFlag('max-old-space-size-percentage') ?? nodeFlag('max-heap-size')) !== undefined
    const container = isChosen ? Infinity : process.constrainedMemory() || Infinity
    return Math.min(MAIN_OLD_SHARE * limit, MAIN_CONTAINER_SHARE * container)
  }
  const semiSpace = (getHeapStatistics().heap_size_limit - limit) / 3
  return Math.max(limit / 2, limit - RESERVED_SEMI_SPACES * semiSpace)
}

const gauge: HeapGauge = {
  bytes: usableBytes(),
  use() {
    const shares = { old: 0, young: 0 }
    for (const { space_name: space, space_used_size: size } of getHeapSpaceStatistics())
      shares[YOUNG.has(space) ? 'young' : 'old'] += size / this.bytes
    return shares
  },
  collect: () => (collectGarbage ??= exposeGc())?.(),
  watch: watcher => collections.register({}, new WeakRef(watcher)),
}

/** Bun's heap has no limit. The one that it reports follows its use so far, so a roomy heap would count as full. */
export const heapGauge: HeapGauge | undefined = 'bun' in process.versions ? undefined : gauge

let collectGarbage: (() => void) | undefined
/** V8 gives `gc` only to a context that is made while its flag is set. Another thread may clear the flag meanwhile. */
function exposeGc(): (() => void) | undefined {
  if (globalThis.gc !== undefined) return () => globalThis.gc!()
  setFlagsFromString('--expose-gc')
  const gc = runInNewContext('globalThis.gc') as (() => void) | undefined
  setFlagsFromString('--no-expose-gc')
  return gc
}

/** Returns the young generation's share of V8's heap limit in bytes: three semi-spaces, each a power of two MiB. */
function youngLimit(): number {
  const semiSpace = Number(nodeFlag('max-semi-space-size') ?? 0) || (resourceLimits.maxYoungGenerationSizeMb ?? 0) / 3
  // The main thread cannot read its semi-space size, so its heap limit is overestimated by some tens of MiB.
  return semiSpace === 0 ? 0 : 3 * 2 ** (20 + Math.ceil(Math.log2(semiSpace)))
}
