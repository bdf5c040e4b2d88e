// The starts that nobody waits for: those of `system.spawn` with `wait: false`.
//
// Invariants: a start that fails is a `fault` event, unless the program has stopped the actor or closed the system. A
// program that awaits its spawns is at most MAX_PENDING_STARTS ahead of the threads that start them, so a loop of
// spawns cannot fill the way to a thread.
import type { Address } from '../actors/address.ts'
import { ActorStopped, SystemClosed } from '../errors.ts'
import type { ContextThread } from './thread.ts'

const MAX_PENDING_STARTS = 1024

export class PendingStarts {
  readonly #core: ContextThread
  #count = 0
  #room: PromiseWithResolvers<void> | undefined = undefined

  constructor(core: ContextThread) {
    this.#core = core
  }

  /** Follows a start. At the limit it returns a promise that resolves when there is room for the next one. */
  add(address: Address, started: Promise<unknown>): Promise<void> | undefined {
    started.then(this.#settled, (error: unknown) => this.#failed(address, error))
    if (++this.#count < MAX_PENDING_STARTS) return undefined
    return (this.#room ??= Promise.withResolvers()).promise
  }

  #failed({ id }: Address, error: unknown): void {
    this.#settled()
    if (error instanceof ActorStopped || error instanceof SystemClosed) return
    const core = this.#core
    core.emit('fault', { actor: id, method: 'spawn', error: core.failures.portable(error), decision: 'stop' })
  }
  readonly #settled = (): void => {
    if (--this.#count >= MAX_PENDING_STARTS) return
    this.#room?.resolve()
    this.#room = undefined
  }
}
