// The `done` of a task that a goroutine has started. It is a wait of that goroutine once code waits for its result.
//
// Invariant: `await` and `Promise.all` call `then` of a subclass, with both callbacks. Adding one callback is no wait, but
// awaiting the resulting promise is.
import type { Address } from '../actors/address.ts'
import type { CancelScope } from '../turns/cancel-scope.ts'
import type { WaitNode } from '../turns/waits.ts'

export class TaskWait extends Promise<unknown> implements WaitNode {
  static override readonly [Symbol.species] = Promise
  listed: CancelScope | undefined = undefined
  prior: WaitNode | undefined = undefined
  later: WaitNode | undefined = undefined
  turn: number | undefined = undefined
  readonly kind = 'task'
  readonly goroutine: Address
  #scope: CancelScope | undefined

  constructor(done: Promise<unknown>, goroutine: Address, scope: CancelScope) {
    super(resolve => resolve(done))
    this.goroutine = goroutine
    this.#scope = scope
    void Promise.allSettled([done]).then(() => scope.isPending || this.abandon())
  }
  // oxlint-disable-next-line unicorn/no-thenable
  override then<A, B>(
    onResult?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const next = super.then(onResult, onError)
    if (this.#scope === undefined) return next
    if (!onResult || !onError) return new TaskWait(next, this.goroutine, this.#scope) as Promise<A | B>
    // The task of a stopped goroutine is being stopped too, and so reports that stop.
    if (this.#scope.isPending) this.#scope.noteReported()
    else if (this.listed === undefined) this.#scope.add(this)
    return next
  }
  /** A stop reaches the task too, so the promise settles when that has cleaned up. */
  abandon(): void {
    this.listed?.remove(this)
    this.#scope = undefined
  }
}
