// The interface that an upgrade requires of the threads that it replaces.
//
// `Core` (core/thread/core.ts) implements it, so core/upgrade need not import the layers above it.
import type { FailoverThread } from '../failover/thread.ts'
import type { EvacuationLimits } from './evacuation.ts'

export interface UpgradeThread extends FailoverThread {
  readonly core: UpgradeThread
  readonly groups: FailoverThread['groups'] & { end(): Promise<unknown> }
  readonly goroutines: FailoverThread['goroutines'] & { readonly unreportedRunOutcomes: ReadonlyMap<string, unknown> }
  /** Called when the thread may exit. */
  onEnd: () => void
  readonly calls: FailoverThread['calls'] & {
    /** Resolves when a new thread has loaded the code of all upgrades. */
    ask(thread: number, operation: 'upgraded', args: undefined): Promise<unknown>
    /** Moves all actors off a replaced thread. Resolves with the number of moved actors, and the cuts. */
    ask(thread: number, operation: 'evacuate', args: [EvacuationLimits], isOrdered: boolean): Promise<unknown>
  }
}
