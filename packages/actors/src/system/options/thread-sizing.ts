// Fits the default number of threads, and their heaps, into the memory of the container or machine. Node.js sizes
// each heap as if it were the only one, so the kernel would kill the process before any thread found its heap full.
import { availableParallelism, totalmem } from 'node:os'
import { type HeapLimit, MIB, SEMI_SPACES } from '../../runtime/threads/heap-limit.ts'
import type { ResourceLimits } from '../../runtime/threads/workers.ts'
import type { PoolSettings } from './offload-options.ts'

const MEMORY_PER_THREAD_MB = 512
/** The share of memory for the workers' heaps. The rest is for the main thread, young objects, buffers and code. */
const HEAP_SHARE = 0.6
const MIN_HEAP_MB = 128
/** V8 needs room for two semi-spaces in the old generation. At this share, a heap has it up to the `warning` mark. */
const SEMI_SPACE_SHARE = 1 / 16

export function threadsThatFit(memoryMb: number): number {
  return Math.max(1, Math.floor(memoryMb / MEMORY_PER_THREAD_MB))
}

/** Fills in the limits that the program has left out, but only with less than the calling thread has. */
export function limitsThatFit(
  chosen: ResourceLimits | undefined,
  threads: number,
  memoryMb: number,
  caller: HeapLimit,
): ResourceLimits {
  const limits = { ...chosen }
  const fittingMb = Math.max(MIN_HEAP_MB, Math.floor((memoryMb * HEAP_SHARE) / threads))
  if (fittingMb < caller.oldMb) limits.maxOldGenerationSizeMb ??= fittingMb
  const oldMb = Math.min(limits.maxOldGenerationSizeMb || Infinity, caller.oldMb)
  const youngMb = SEMI_SPACES * 2 ** Math.max(0, Math.floor(Math.log2(SEMI_SPACE_SHARE * oldMb)))
  if (youngMb < caller.youngMb) limits.maxYoungGenerationSizeMb ??= youngMb
  return limits
}

/**
 * Fits the pool of `run` into a container, unless the program has set its heap limit. Outside a container the heaps stay
 * those of Node.js, as a single large call would otherwise get a small part of an idle machine.
 */
export function fitPoolToMemory(chosen: PoolSettings, memoryMb: number, caller: HeapLimit): PoolSettings {
  const { minThreads, resourceLimits } = chosen
  const isContainer = memoryMb < totalmem() / MIB
  if (!isContainer || caller.isSetByFlag || resourceLimits?.maxOldGenerationSizeMb !== undefined) return chosen
  const fittingThreads = Math.floor((memoryMb * HEAP_SHARE) / MIN_HEAP_MB)
  const maxThreads = chosen.maxThreads ?? Math.max(1, minThreads, Math.min(availableParallelism(), fittingThreads))
  return { ...chosen, maxThreads, resourceLimits: limitsThatFit(resourceLimits, maxThreads, memoryMb, caller) }
}
