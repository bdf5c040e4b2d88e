// Tracks the actors that `system.spawn` starts with `wait: false`.
//
// Invariants:
// - A failed start emits a `fault` event, unless the program has stopped the actor or closed the system.
// - A program that awaits its spawns has at most MAX_PENDING_STARTS starts outstanding, so a loop of spawns cannot fill
//   the queue to another thread.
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

  /** Tracks an actor spawned with `wait: false`. At the limit, returns a promise that resolves when there is room. */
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
