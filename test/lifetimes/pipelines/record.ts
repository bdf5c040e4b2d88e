// What a run of a pipeline has done. Simulated threads and nodes share this module, so recording sends no messages.
import { goroutine, type Sender } from '@troupe/actors'
import type { Pipeline } from './generate.ts'

export const JOB_COUNT = 30

export class Record {
  /** The record of the run in progress. */
  static current: Record

  readonly pipeline: Pipeline
  /** The jobs that the first stage has taken, and those that the last has completed. */
  readonly taken: number[] = []
  readonly completed: number[] = []
  /** The lines that the archive's service has written. */
  readonly written: string[] = []
  /** How many stages and tickers are running. */
  running = 0
  /** When the latest run of the service has begun. */
  startedAt = -Infinity
  /** The signal of that run. A ticker that read its own would no longer be one that ignores it. */
  signal: AbortSignal | undefined = undefined
  stepRuns = 0
  /** A wait that belongs to no scope, like a query to a database. */
  sleep!: (ms: number) => Promise<void>
  readonly violations: string[] = []

  constructor(pipeline: Pipeline) {
    this.pipeline = pipeline
  }
  violate(rule: string, about: unknown): void {
    this.violations.push(`${rule}: ${String(about)}`)
  }
}

/** Feeds the pipeline. This goroutine is not in service.ts, as an upgrade of that module would stop it. */
export const feed = goroutine(import.meta, 'feed', async (ctx, out: Sender<number>) => {
  for (let job = 0; job < JOB_COUNT; job++) await out.send(job)
  await ctx.sleep(1e9)
})
