// What the shutdown code needs from its thread. `Core` (core/thread/core.ts) implements it.
import type { SupervisionThread } from '../supervision/thread.ts'
import type { CloseRequest, CloseStages } from './close-stages.ts'

export interface ClosingThread extends SupervisionThread {
  readonly core: ClosingThread
  readonly platform: SupervisionThread['platform'] & {
    /** Makes this thread's buffered frames visible to other threads now, not at the end of its time slice. */
    flush?(): void
  }
  readonly closeStages: CloseStages
  readonly inbound: SupervisionThread['inbound'] & { readonly arrivals: number }
  /** Refuses new actors from now on. Resolves when the last actor has stopped. */
  lastStopped(): Promise<void>
  readonly offloads: {
    /** Closes the resources that were opened on the worker threads of `run`. */
    closeResources(withinMs: number): Promise<void>
  }
  readonly calls: SupervisionThread['calls'] & {
    /** Runs one stage of the system's close on another thread of this node. */
    close(thread: number, request: CloseRequest): Promise<unknown>
  }
}
