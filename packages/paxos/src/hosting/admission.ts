// Limits the work that the keys of one thread have in progress. Queues of messages then stay short, so the timeouts of
// each group keep their meaning, however many groups there are.
//
// Invariants:
// - A semaphore grants its permits in order of arrival.
// - A permit is held for a limited time, so work that hangs cannot block a semaphore.
import { after, type Context, select, settled } from '@troupe/actors'
import { perThread } from '@troupe/actors/hosting'

/** A request for one permit of a semaphore. */
export interface Permit {
  readonly semaphore: Semaphore
  /** Resolves when the permit is granted or the request is withdrawn. Undefined if it was granted at once. */
  readonly wait: PromiseWithResolvers<void> | undefined
}

export class Semaphore {
  limit: number
  readonly #granted = new Set<Permit>()
  readonly #waiting = new Set<Permit>()

  constructor(limit: number) {
    this.limit = limit
  }
  get hasWaiters(): boolean {
    return this.#waiting.size > 0
  }
  isGranted(permit: Permit): boolean {
    return this.#granted.has(permit)
  }
  request(): Permit {
    const mustWait = this.hasWaiters || this.#granted.size >= this.limit
    const permit = { semaphore: this, wait: mustWait ? Promise.withResolvers<void>() : undefined }
    ;(mustWait ? this.#waiting : this.#granted).add(permit)
    return permit
  }
  /** Returns a permit, or withdraws the request for it. */
  release(permit: Permit): void {
    this.#granted.delete(permit)
    if (this.#waiting.delete(permit)) permit.wait!.resolve()
    for (const next of this.#waiting) {
      if (this.#granted.size >= this.limit) return
      this.#waiting.delete(next)
      this.#granted.add(next)
      next.wait!.resolve()
    }
  }
}

/** A background task that takes longer than this continues without its permit. */
const MAX_TASK_MS = 5_000
const backgroundOf = perThread(() => ({ check: new Semaphore(4), wake: new Semaphore(8) }))

/** Runs a task for a key, for which no caller waits, once few enough tasks of its kind are running on this thread. */
export async function inBackground<T>(
  by: Pick<Context, 'lookup'>,
  kind: 'check' | 'wake',
  task: () => Promise<T>,
): Promise<T> {
  const permit = backgroundOf(by)[kind].request()
  const release = (): void => permit.semaphore.release(permit)
  await permit.wait?.promise
  const done = new Promise<T>(resolve => resolve(task()))
  select({ done: settled(done), slow: after(MAX_TASK_MS) }).then(release, release)
  return await done
}
