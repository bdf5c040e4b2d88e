// Caches which behaviors other threads have loaded, so that no actor is suspended while a module loads.
//
// Invariant: a success is cached for the lifetime of the other thread. A failure is not cached.
import { toRemoteBehavior } from '../behaviors/by-name.ts'
import { source } from '../behaviors/definition.ts'
import type { LoadedBehavior } from '../behaviors/protocol.ts'
import { FIRST_REMOTE_THREAD } from '../platform.ts'
import type { MovingThread } from './thread.ts'

export class LoadableBehaviors {
  readonly #core: MovingThread
  /**
   * By target thread and protocol number: true if that thread has loaded the behavior, or else the pending request to
   * load it.
   */
  readonly #known = new Map<number, Map<number, Promise<unknown> | true>>()

  constructor(core: MovingThread) {
    this.#core = core
  }

  /**
   * True if the thread is known to have loaded the behavior. Otherwise asks it, and calls `onResult` with any error.
   */
  has(
    { protocol, behavior }: Pick<LoadedBehavior, 'protocol' | 'behavior'>,
    thread: number,
    onResult: (error: unknown) => void,
  ): boolean {
    let known = this.#known.get(thread)
    if (known === undefined) this.#known.set(thread, (known = new Map()))
    const found = known.get(protocol.number)
    if (found === true) return true
    const from = thread < FIRST_REMOTE_THREAD ? behavior[source] : toRemoteBehavior(behavior[source], protocol)
    const asked = found ?? this.#core.calls.ask(thread, 'knows', [from, protocol.number])
    known.set(protocol.number, asked)
    asked.then(
      () => {
        known.set(protocol.number, true)
        onResult(undefined)
      },
      (error: unknown) => {
        known.delete(protocol.number)
        onResult(error)
      },
    )
    return false
  }
  lost(thread: number): void {
    this.#known.delete(thread)
  }
}
