// Runs offloaded functions for a real thread, in a pool that is created on first use, or at once for warm threads.
//
// Invariants:
// - Before the first run, offloading costs only this object.
// - Only thread 0 receives runs. The other threads use only the codec.
import { availableParallelism } from 'node:os'
import { attachmentSerializer, type SharedBytesPost } from '../../core/offload/attachments.ts'
import type { Job, JobOutcome, OnProgress } from '../../core/offload/job.ts'
import type { Offloading } from '../../core/offload/queue.ts'
import { Codec } from '../codec/codec.ts'
import type { OffloadPool } from './offload-pool.ts'
import { assertNotBundled } from './own-files.ts'
import type { SharedTable } from '../codec/shared-table.ts'

export interface OffloadSettings {
  readonly minThreads: number
  readonly maxThreads: number | undefined
  readonly resourceLimits: object | undefined
}

export class PoolOffloading implements Offloading {
  width: number = availableParallelism()
  /** Set when the thread starts. */
  sharedBytes!: SharedBytesPost
  #settings: OffloadSettings | undefined
  readonly #shapes: SharedTable
  readonly #stray: (error: Error) => void
  #codec: Codec | undefined
  #pool: Promise<OffloadPool> | undefined
  #openPool: OffloadPool | undefined

  /** `stray` receives the unhandled rejections of the pool's threads. */
  constructor(shapes: SharedTable, stray: (error: Error) => void) {
    this.#shapes = shapes
    this.#stray = stray
  }

  get codec(): Codec {
    return (this.#codec ??= new Codec(this.#shapes, [attachmentSerializer]))
  }

  /** On thread 0: applies the system's options, and starts the threads that stay warm. */
  configure(settings: OffloadSettings): void {
    this.#settings = settings
    this.width = settings.maxThreads ?? Math.max(this.width, settings.minThreads)
    if (settings.minThreads > 0) this.#ensurePool().catch(this.#stray)
  }

  run(job: Job, signal: AbortSignal, _resources: unknown, onProgress?: OnProgress): Promise<JobOutcome> {
    return (
      this.#openPool?.run(job, signal, onProgress) ?? this.#ensurePool().then(pool => pool.run(job, signal, onProgress))
    )
  }
  async closeResources(withinMs: number): Promise<void> {
    await (await this.#pool)?.closeResources(withinMs)
  }
  async close(): Promise<void> {
    await (await this.#pool)?.close()
  }

  async #ensurePool(): Promise<OffloadPool> {
    if (this.#pool === undefined) assertNotBundled('run')
    return (this.#openPool = await (this.#pool ??= this.#open()))
  }
  async #open(): Promise<OffloadPool> {
    // Piscina takes 10 ms to load, so it is imported on demand.
    const { OffloadPool } = await import('./offload-pool.ts')
    return new OffloadPool({ ...this.#settings, shapes: this.#shapes.memory, codec: this.codec, stray: this.#stray })
  }
}
