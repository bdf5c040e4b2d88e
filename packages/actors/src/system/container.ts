// Fits the default number of host threads, and their heaps, into the memory of a container. Node.js sizes each heap as
// if it were the only one, so the kernel would kill the process before any thread found its heap full.
import { totalmem } from 'node:os'

const MIB = 2 ** 20
const MEMORY_PER_THREAD = 512 * MIB
/** The host threads' share. The rest is for the main thread, young generations, buffers and code. */
const HEAP_SHARE = 0.6
const MIN_HEAP_MB = 128

/** Returns the memory limit of this process in bytes, or Infinity if it may use the whole machine. */
export function containerMemory(): number {
  const bytes = process.constrainedMemory()
  return bytes > 0 && bytes < totalmem() ? bytes : Infinity
}

export function threadsThatFit(memory: number): number {
  return Math.max(1, Math.floor(memory / MEMORY_PER_THREAD))
}

/** Returns the heap limit of each host thread in MiB, or undefined if heaps of `defaultBytes` fit. */
export function heapThatFits(memory: number, threads: number, defaultBytes: number): number | undefined {
  const mb = Math.max(MIN_HEAP_MB, Math.floor((memory * HEAP_SHARE) / threads / MIB))
  return mb * MIB < defaultBytes ? mb : undefined
}
