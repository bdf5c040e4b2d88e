// Limits how much work of one kind a host has in progress on a thread. Thousands of tasks at once would share the
// processor, finish together if at all, and all miss their deadlines.
//
// Invariants:
// - Permits are granted in order of arrival.
// - A slow task of `run`, for example one whose nodes are down, returns its permit and continues.
import { after, select, settled } from '../../api/select.ts'

/** The longest time for which a task of `run` keeps its permit. */
const MAX_HOLD_MS = 5_000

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
  /** Returns a permit, or withdraws the request for it. A second call does nothing. */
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
  /** Runs `task` with a permit, at once if one is free. The task may call `onStalled` to return the permit early. */
  async run<T>(task: (onStalled: () => void) => Promise<T>): Promise<T> {
    const permit = this.request()
    if (permit.wait !== undefined) await permit.wait.promise
    const release = (): void => this.release(permit)
    const done = new Promise<T>(resolve => resolve(task(release)))
    select({ done: settled(done), slow: after(MAX_HOLD_MS) }).then(release, release)
    return await done
  }
}
