// The services that a probe needs from the thread that it inspects.
import type { WholeThread } from '../../core/thread/thread.ts'

export interface ProbedThread extends WholeThread {
  /** Set once an actor of this thread has used the store. */
  readonly storeClient: object | undefined
}
