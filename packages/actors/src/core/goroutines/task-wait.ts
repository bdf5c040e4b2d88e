// The `done` of a task that a goroutine has started. It is a wait of that goroutine once code waits for its result.
//
// Invariant: `await` and `Promise.all` call `then` of a subclass, with both callbacks. Adding one callback is no wait, but
// awaiting the resulting promise is.
import type { Address } from '../actors/address.ts'
import type { CancelScope } from '../turns/cancellation/cancel-scope.ts'
import type { WaitNode } from '../turns/cancellation/waits.ts'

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
    void Promise.allSettled([done]).then(() =>
      scope.reason === undefined ? this.abandon() : this.listed?.remove(this),
    )
  }
  // oxlint-disable-next-line unicorn/no-thenable
  override then<A, B>(
    onResult?: ((value: unknown) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    const scope = this.#scope
    if (scope === undefined) return super.then(onResult, onError)
    if (!onResult || !onError)
      return new TaskWait(super.then(onResult, onError), this.goroutine, scope) as Promise<A | B>
    if (scope.reason === undefined && this.listed === undefined) scope.add(this)
    return super.then(onResult, onError)
  }
  /** A stop reaches the task too, so the promise settles when that has cleaned up. */
  cancel(): void {}
  abandon(): void {
    this.listed?.remove(this)
    this.#scope = undefined
  }
}
