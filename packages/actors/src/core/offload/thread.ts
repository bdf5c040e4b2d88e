// The interface that offloaded functions require of their thread and its platform.
import type { ChannelThread } from '../channels/thread.ts'
import type { JobOutcome } from './job.ts'
import type { Offloading } from './queue.ts'
import type { Offloads } from './runs.ts'
import type { Patience } from './patience.ts'

/** A job or an outcome in a frame: itself, or its ticket of ThreadPost. */
export type Framed<T> = T | { readonly ticket: number }
/** Pairs of a run's number and its job. A job of primitives without a deadline is only the list of its arguments. */
export type RunBatch = readonly unknown[]
/** Pairs of a run's number and its outcome or failure. A primitive result stands for itself. */
export type OutcomeBatch = readonly unknown[]

export interface OffloadThread extends ChannelThread {
  readonly core: OffloadThread
  readonly offloads: Offloads
  readonly platform: ChannelThread['platform'] & { readonly offloading: Offloading }
  readonly calls: ChannelThread['calls'] & {
    /** Passes a run's progress to its caller's thread. */
    ask(
      thread: number,
      operation: 'runProgress',
      args: [number: number, listener: number, value: Framed<JobOutcome>],
    ): Promise<unknown>
    /** Sends runs of one function to thread 0, which owns the offload pool. */
    send(thread: 0, operation: 'run', args: [url: string, name: string, runs: RunBatch]): void
    send(thread: number, operation: 'runOutcomes', args: OutcomeBatch): void
    send(thread: 0, operation: 'cancelRun', args: [number: number, hasExpired: boolean]): void
    send(thread: 0, operation: 'runPatience', args: [number: number, patience: Patience]): void
  }
}
