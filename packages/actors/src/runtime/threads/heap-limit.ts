// Finds the limits of this thread's old and young generation, and the memory that the process may use.
//
// V8 reports only the sum of the two limits. `resourceLimits` and flags say how it may be divided, but V8 ignores a
// setting that another one overrides, or that is made after the start.
//
// Invariant: the two limits add up to what V8 reports. A setting that does not fit that sum counts for nothing.
import { totalmem } from 'node:os'
import { resourceLimits } from 'node:worker_threads'
import { nodeFlag } from '../modules/node-flags.ts'

export const MIB: number = 2 ** 20
/** The young generation consists of this many semi-spaces, each a power of two MiB. */
export const SEMI_SPACES = 3
/** No version of V8 gives a semi-space more by default, in MiB and as a share of the memory. */
const MAX_DEFAULT_SEMI_SPACE = { mb: 64, share: 1 / 64 }

export interface HeapLimit {
  readonly oldMb: number
  readonly youngMb: number
  /** True if a flag has set `oldMb`, which then overrides the `resourceLimits` of all threads. */
  readonly isSetByFlag: boolean
}

/** Returns the memory of the container, or that of the machine if there is no lower limit. */
export function memoryLimitMb(): number {
  return Math.min(process.constrainedMemory() || Infinity, totalmem()) / MIB
}

let known: HeapLimit | undefined
export const heapLimit = (): HeapLimit => (known ??= readHeapLimit())

function readHeapLimit(): HeapLimit {
  // `node:v8` is not imported, because the threads of `run` load this file too, and never need the limit.
  const totalMb = process.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit / MIB
  const split = (oldMb: number, isSetByFlag = false): HeapLimit => ({ oldMb, youngMb: totalMb - oldMb, isSetByFlag })
  const fits = (oldMb: number): boolean => Number.isInteger(Math.log2((totalMb - oldMb) / SEMI_SPACES))
  const { maxOldGenerationSizeMb: workerOldMb = NaN, maxYoungGenerationSizeMb: workerYoungMb } = resourceLimits
  if (workerOldMb + roundedYoungMb(workerYoungMb ?? NaN) === totalMb) return split(workerOldMb)

  const memoryMb = memoryLimitMb()
  const percentageMb = Math.floor((Number(nodeFlag('max-old-space-size-percentage')) / 100) * Math.floor(memoryMb))
  const flaggedMb = [percentageMb, Number(nodeFlag('max-old-space-size'))].find(mb => mb > 0 && fits(mb))
  if (flaggedMb !== undefined) return split(flaggedMb, true)
  if (fits(workerOldMb)) return split(workerOldMb)

  // The division is unknown. To assume the largest possible young generation only makes the marks come early.
  const defaultMb = SEMI_SPACES * Math.min(MAX_DEFAULT_SEMI_SPACE.mb, MAX_DEFAULT_SEMI_SPACE.share * memoryMb)
  const youngMb = Math.max(
    workerYoungMb === undefined ? defaultMb : roundedYoungMb(workerYoungMb),
    roundedYoungMb(SEMI_SPACES * Number(nodeFlag('max-semi-space-size'))) || 0,
  )
  return split(Math.max(totalMb / 2, totalMb - youngMb))
}

const roundedYoungMb = (mb: number): number => SEMI_SPACES * 2 ** Math.ceil(Math.log2(mb / SEMI_SPACES))
