// The interface that balancing requires of its thread.
import type { Address } from '../actors/address.ts'
import type { UpgradeThread } from '../upgrade/thread.ts'

/**
 * A thread's status as a target for moves. `unavailable`: it is the main thread, is starting or retiring, or has a full
 * heap.
 */
export type ThreadStatus = 'idle' | 'busy' | 'unavailable'

export interface BalanceThread extends UpgradeThread {
  readonly core: BalanceThread
  readonly platform: UpgradeThread['platform'] & {
    /** Returns the current status of another thread of this process. */
    threadStatus?(thread: number): ThreadStatus
    /** Publishes to other threads the frames that would otherwise wait for the end of the time slice. */
    flush?(): void
  }
  readonly calls: UpgradeThread['calls'] & {
    /** Moves an actor at the system's request. A pinned actor stays. */
    shift(address: Address, to: number, until: number): Promise<void>
    /** Asks a thread for its load sample (sampling.ts). */
    ask(thread: number, operation: 'sample', args: []): Promise<unknown>
    /** Sends another thread a measurement about a behavior (eager.ts). */
    send(thread: number, operation: 'balance', notice: readonly unknown[]): void
  }
}
