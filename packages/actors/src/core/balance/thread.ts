// What balancing needs of the threads of a node.
import type { Address } from '../actors/address.ts'
import type { UpgradeThread } from '../upgrade/thread.ts'

/** `unavailable`: it takes no actors, because it is the first thread, starts, is about to end, or has a full heap. */
export type ThreadStatus = 'idle' | 'busy' | 'unavailable'

export interface BalanceThread extends UpgradeThread {
  readonly core: BalanceThread
  readonly platform: UpgradeThread['platform'] & {
    /** What another thread of this process does at this moment. */
    threadStatus?(thread: number): ThreadStatus
    /** Shows other threads the frames that would otherwise wait for the end of the slice. */
    flush?(): void
  }
  readonly calls: UpgradeThread['calls'] & {
    /** Moves an actor because the system wants it: what is pinned stays. */
    shift(address: Address, to: number, until: number): Promise<void>
    /** What a thread has found out about its actors (sampling.ts). */
    ask(thread: number, operation: 'sample', args: []): Promise<unknown>
    /** What a thread has learned about a behavior (eager.ts). */
    send(thread: number, operation: 'balance', notice: readonly unknown[]): void
  }
}
