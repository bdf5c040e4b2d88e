// Runs offloaded functions for a real thread, in a pool that is created on first use.
//
// Invariants:
// - Before the first run, offloading costs only this object.
// - Only thread 0 receives runs. The other threads use only the codec.
import { availableParallelism } from 'node:os'
import type { Job, JobOutcome } from '../../core/offload/job.ts'
import type { Offloading } from '../../core/offload/queue.ts'
import { Codec } from '../codec/codec.ts'
import type { OffloadPool } from './offload-pool.ts'
import { assertNotBundled } from './own-files.ts'
import type { SharedTable } from '../codec/shared-table.ts'

export class PoolOffloading implements Offloading {
  readonly width = availableParallelism()
  readonly #shapes: SharedTable
  readonly #stray: (error: Error) => void
  #codec: Codec | undefined
  #pool: Promise<OffloadPool> | undefined

  /** `stray` receives the unhandled rejections of the pool's threads. */
  constructor(shapes: SharedTable, stray: (error: Error) => void) {
    this.#shapes = shapes
    this.#stray = stray
  }

  get codec(): Codec {
    return (this.#codec ??= new Codec(this.#shapes, []))
  }

  async run(job: Job, signal: AbortSignal): Promise<JobOutcome> {
    if (this.#pool === undefined) assertNotBundled('run')
    const pool = await (this.#pool ??= this.#open())
    return await pool.run(job, signal)
  }
  async closeResources(withinMs: number): Promise<void> {
    await (await this.#pool)?.closeResources(withinMs)
  }
  async close(): Promise<void> {
    await (await this.#pool)?.close()
  }

  async #open(): Promise<OffloadPool> {
    // Piscina takes 10 ms to load, so it is imported on demand.
    const { OffloadPool } = await import('./offload-pool.ts')
    return new OffloadPool({ shapes: this.#shapes.memory, codec: this.codec, stray: this.#stray })
  }
}
