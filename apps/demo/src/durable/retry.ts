// Repeats a call until the cluster answers it. While a node is being replaced, calls may expire or fail.
//
// Invariant: only calls that are safe to repeat come here. A bug in a handler is never hidden by a retry.
import { setTimeout as sleep } from 'node:timers/promises'
import { ActorFault, InvalidCall, SystemClosed, TroupeError } from '@troupe/actors'

const RETRY_DELAY_MS = 50

/** Returns the first answer of `ask`. Rejects with its last error once `signal` has aborted. */
export async function untilAnswered<T>(ask: () => Promise<T>, { signal }: { signal: AbortSignal }): Promise<T> {
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      if (signal.aborted || !mayPass(error)) throw error
    }
    await sleep(RETRY_DELAY_MS)
  }
}

const mayPass = (error: unknown): boolean =>
  error instanceof TroupeError && ![ActorFault, InvalidCall, SystemClosed].some(kind => error instanceof kind)
