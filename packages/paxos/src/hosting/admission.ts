// Limits the work that the keys of one thread have in progress. Queues of messages then stay short, so the timeouts of
// each group keep their meaning, however many groups there are.
import type { Context } from '@troupe/actors'
import { perThread, Semaphore } from '@troupe/actors/internal'

const backgroundOf = perThread(() => ({ check: new Semaphore(4), wake: new Semaphore(8) }))

/** Runs a task for a key, for which no caller waits, once few enough tasks of its kind are running on this thread. */
export async function inBackground<T>(
  by: Pick<Context, 'lookup'>,
  kind: 'check' | 'wake',
  task: () => Promise<T>,
): Promise<T> {
  const semaphore = backgroundOf(by)[kind]
  await Promise.resolve() // The task must not start inside the handler that calls this.
  return await semaphore.run(() => task())
}
