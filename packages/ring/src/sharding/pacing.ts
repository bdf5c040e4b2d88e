// Limits how many groups take one step at a time on a thread. Each singleton is a group, so there may be thousands, and
// all react when a node is lost. Together they would miss their deadlines, retry, and starve the thread's other actors.
//
// Invariants:
// - Each step has its own queue, because one step may wait for another.
// - Each behavior has its own queues, so that a single group does not wait behind the thousands of another behavior.
import type { Opener } from '@troupe/actors/hosting'
import { perThread, Semaphore } from '@troupe/actors/internal'

/** A program opens a group, a region joins its coordinator, that reconciles the shards, and a proxy finds it. */
type Step = 'open' | 'join' | 'reconcile' | 'find'

const MAX_CONCURRENT_STEPS = 48
const queuesOf = perThread(() => new Map<string, Semaphore>())

/** Runs a step of a group of this behavior when the thread has room for it. */
export function paced<T>(by: Pick<Opener, 'lookup'>, step: Step, behavior: string, run: () => Promise<T>): Promise<T> {
  const [queues, key] = [queuesOf(by), `${step} ${behavior}`]
  if (!queues.has(key)) queues.set(key, new Semaphore(MAX_CONCURRENT_STEPS))
  return queues.get(key)!.run(run)
}
