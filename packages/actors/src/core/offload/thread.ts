// The interface that offloaded functions require of their thread and its platform.
import type { ContextThread } from '../context/thread.ts'
import type { Job, JobOutcome } from './job.ts'
import type { Offloading } from './queue.ts'
import type { Offloads } from './runs.ts'
import type { Patience } from './patience.ts'

export interface OffloadThread extends ContextThread {
  readonly core: OffloadThread
  readonly offloads: Offloads
  readonly platform: ContextThread['platform'] & { readonly offloading: Offloading }
  readonly calls: ContextThread['calls'] & {
    /** Asks thread 0, which owns the offload pool, to run a job. 'cancelRun' cancels it. */
    ask(thread: 0, operation: 'run', args: [number: number, job: Job], ordered: true): Promise<unknown>
    /** Passes a run's progress to its caller's thread. */
    ask(
      thread: number,
      operation: 'runProgress',
      args: [number: number, listener: number, value: JobOutcome],
    ): Promise<unknown>
    send(thread: 0, operation: 'cancelRun', args: [number: number]): void
    send(thread: 0, operation: 'runPatience', args: [number: number, patience: Patience]): void
  }
}
