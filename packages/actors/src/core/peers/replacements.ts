// Lets callers wait until a lost thread has been replaced.
//
// Invariants:
// - A waiter resolves its target again after each change, since the target may now be another thread.
// - Every wait ends at its deadline, or when the system closes.
import type { PeersThread } from './thread.ts'
import { Alarm } from '../timers.ts'

export class Replacements {
  readonly #core: PeersThread
  readonly #waiting = new Set<() => void>()

  constructor(core: PeersThread) {
    this.#core = core
  }

  /**
   * Waits out the replacement of a lost thread: resolves with the thread that `target` returns, as soon as that is
   * alive or will not be replaced, or at the deadline `until`.
   */
  async settled(target: () => number, until: number): Promise<number> {
    const { platform } = this.#core
    let thread = target()
    while (platform.awaited(thread) && platform.now() < until && !this.#core.phase.isStoppingAll) {
      await this.#nextChange(until)
      thread = target()
    }
    return thread
  }

  #nextChange(until: number): Promise<void> {
    const { timers } = this.#core
    return new Promise(done => {
      const wake = (): void => {
        timers.clear(alarm)
        this.#waiting.delete(wake)
        done()
      }
      const alarm = new Alarm(wake)
      this.#waiting.add(wake)
      timers.set(alarm, until)
    })
  }

  /** Wakes all waiters: a thread has been replaced or never will be, or the system is closing. */
  changed(): void {
    for (const wake of [...this.#waiting]) wake()
  }
}
