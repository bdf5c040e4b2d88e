// Chooses the thread of a new top-level actor. Actors of behaviors that are known to talk start on one thread, which
// saves the moves that would bring them together. All others go to a thread with the fewest actors.
import { statusOf } from './host-threads.ts'
import type { BalanceThread } from './thread.ts'

/** Spawns belong to one group as long as at most this time passes from one to the next. */
const MAX_SPAWN_GAP_MS = 20

export class SpawnPlacement {
  readonly #core: BalanceThread
  readonly #talking = new Set<number>()
  /** The thread of the current group. `#placedAt` is the time of its last spawn. */
  #thread = 0
  #placedAt = -Infinity

  constructor(core: BalanceThread) {
    this.#core = core
  }

  talks(protocol: number): boolean {
    return this.#talking.has(protocol)
  }
  gather(protocol: number, thread: number): void {
    this.#talking.add(protocol)
    this.#thread = thread
  }
  spread(protocol: number): void {
    this.#talking.delete(protocol)
  }

  chooseThread(protocol: number): number {
    return this.place(this.talks(protocol))
  }
  /**
   * Chooses the thread for an actor or goroutine. With `joins`, that is the thread of the current group. `choose` replaces
   * the choice by the number of actors.
   */
  place(joins: boolean, choose?: (preferred?: number) => number): number {
    const { platform } = this.#core
    const now = platform.now()
    const isNewGroup = now - this.#placedAt > MAX_SPAWN_GAP_MS
    // A free thread is used again, because it has already loaded and optimized the code.
    const status = statusOf(this.#core, this.#thread)
    const isEmpty = status !== 'unavailable' && platform.isEmpty?.(this.#thread) === true
    const stays = isEmpty || (joins && (!isNewGroup || status === 'idle'))
    const preferred = stays ? this.#thread : undefined
    const thread = choose?.(preferred) ?? platform.chooseThread(preferred)
    if (joins || isNewGroup) this.#thread = thread
    if (joins || isNewGroup || isEmpty) this.#placedAt = now
    return thread
  }
}
