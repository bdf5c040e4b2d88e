// The option `offload` of a system, which sizes the pool of `run`. Its names are those of Piscina.
import { checkOptions } from '../../client/check-options.ts'
import { checkOption } from '../../core/option-checks.ts'
import type { OffloadSettings } from '../../runtime/offload/offloading.ts'
import type { ResourceLimits } from '../../runtime/threads/workers.ts'

const MAX_THREADS = 1_024

/** The pool of threads that run offloaded functions. */
export interface OffloadOptions {
  /**
   * How many calls run at a time, each on its own thread.
   * @default one for each core, as far as their heaps fit a container, and at least `minThreads`
   */
  maxThreads?: number
  /** How many threads start with the system, and stay while they are idle. The others end after 10 s. @default 0 */
  minThreads?: number
  /**
   * Memory limits for each thread, as `new Worker` of Node.js takes them. Buffers do not count.
   * @default those of Node.js; in a container, the heaps share 60 % of its memory
   */
  resourceLimits?: ResourceLimits
}

export interface PoolSettings extends OffloadSettings {
  readonly resourceLimits: ResourceLimits | undefined
}

/** Throws InvalidCall for invalid options. */
export function checkOffloadOptions(call: string, options: OffloadOptions = {}): PoolSettings {
  checkOptions(`${call}: offload`, options, ['maxThreads', 'minThreads', 'resourceLimits'])
  const { minThreads = 0, maxThreads, resourceLimits } = options
  const checkCount = (name: string, count: number, min: number, max: number): void => {
    const isValid = Number.isInteger(count) && count >= min && count <= max
    checkOption(call, `offload.${name}`, count, isValid, `a whole number from ${min} to ${max}`)
  }
  if (maxThreads !== undefined) checkCount('maxThreads', maxThreads, 1, MAX_THREADS)
  checkCount('minThreads', minThreads, 0, maxThreads ?? MAX_THREADS)
  checkResourceLimits(`${call}: offload.resourceLimits`, resourceLimits)
  return { minThreads, maxThreads, resourceLimits }
}

export function checkResourceLimits(call: string, limits: ResourceLimits = {}): void {
  checkOptions(call, limits, {
    maxOldGenerationSizeMb: 'positive',
    maxYoungGenerationSizeMb: 'positive',
    codeRangeSizeMb: 'positive',
    stackSizeMb: 'positive',
  })
}
