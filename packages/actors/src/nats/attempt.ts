// One attempt of a reader at one event, which is taken back if it fails.
//
// Invariants:
// - The events that a failed attempt has emitted are discarded. A persistent reader takes back all else, too, and a plain
//   one its state.
// - An event is tried again only on the state that it had met before, or if its handler is idempotent.
import { inside } from '../api/wrapper.ts'
import { findGettersAndPrototypes, restoreGettersAndPrototypes } from '../core/actors/state-shape.ts'
import { type BehaviorValue, plainOf, stateOf } from '../core/behaviors/definition.ts'
import type { Context } from '../core/context/context.ts'
import { messageOf, NotSendable, relocated } from '../core/errors.ts'
import { scopeOwner } from '../core/turns/scope-owner.ts'
import { isPromise } from '../core/turns/turn.ts'
import { toRefusal } from '../core/values/declared-refusals.ts'
import type { Sends } from '../hosting/host.ts'
import { unseal } from '../hosting/recording/recorded.ts'
import { isRefusalCreatedByThisHandler } from '../persistent/errors.ts'
import type { EventFailureWire } from './feeder.ts'

export class EventHandlingAttempt {
  readonly #inner: BehaviorValue
  readonly #ctx: Context
  readonly #handler: string
  /** Rolls back the attempt to handle an event. Throws if the state cannot be restored. */
  readonly #rollBack: () => void
  #isEventDecoded = false
  #didHandlerReturnPromise = false

  constructor(inner: BehaviorValue, ctx: Context, handler: string) {
    this.#inner = inner
    this.#ctx = ctx
    this.#handler = handler
    this.#rollBack = ctx[scopeOwner]().extra?.transactions?.savepoint() ?? this.#prepareInMemoryRollback()
  }

  /** Runs the event's handler, and returns or throws as that does. */
  run(bytes: Uint8Array): unknown {
    const ctx = this.#ctx
    const event = unseal(ctx as unknown as Sends, { bytes })
    this.#isEventDecoded = true
    const handle = (): unknown => this.#inner.handlers[this.#handler]!(inside(ctx), event)
    const transactions = ctx[scopeOwner]().extra?.transactions
    const result = transactions === undefined ? handle() : transactions.validated(handle)
    this.#didHandlerReturnPromise = isPromise(result)
    return result
  }

  /** Rolls back the attempt to handle an event, and returns whether a retry may succeed. */
  rollBackFailedEvent(error: unknown): Pick<EventFailureWire, 'error' | 'isFinal'> {
    try {
      this.#rollBack()
    } catch (why) {
      const advice = `To have events retried, make '${this.#handler}' idempotent, and declare it so`
      return { error: `${messageOf(error)}; the state cannot be restored: ${messageOf(why)}. ${advice}`, isFinal: true }
    }
    const isFinal = !this.#isEventDecoded || this.#ctx.synchronous || isRefusalCreatedByThisHandler(toRefusal(error))
    return { error: messageOf(error), isFinal }
  }

  #prepareInMemoryRollback(): () => void {
    const { turn, synchronous } = this.#ctx
    const cell = this.#ctx[scopeOwner]()
    const emitted = cell.extra?.feed?.count(turn) ?? 0
    const rules = this.#inner.options?.[this.#handler]
    // A replicated reader never retries an event, so it needs no copy of the state to roll back to.
    const restore = synchronous || rules?.idempotent || rules?.readonly ? undefined : this.#copyState()
    return () => {
      cell.extra?.feed?.discard(turn, emitted)
      restore?.()
    }
  }
  /** Copies the reader's state. Returns a function that restores the copy, or that throws if no copy could be made. */
  #copyState(): () => void {
    const [inner, ctx, cell] = [this.#inner, inside(this.#ctx), this.#ctx[scopeOwner]()]
    const copy = <T>(value: T): T => cell.core.copyFor(value, cell) as T
    const newState = (): unknown => stateOf(inner, copy, copy(cell.init), undefined)
    try {
      const parts = [plainOf(inner, ctx.state), findGettersAndPrototypes(inner, ctx.state, newState)] as const
      const [plain, shape] = cell.core.copyFor(parts, cell) as typeof parts
      return () => {
        if (
          this.#didHandlerReturnPromise &&
          Object.values(inner.options ?? {}).some(rules => rules?.interleave && !rules.readonly)
        )
          throw new Error('an interleaving handler may have changed it meanwhile')
        ctx.state = restoreGettersAndPrototypes(
          shape,
          () => (inner.restore === undefined ? plain : inner.restore(plain)),
          newState,
        )
      }
    } catch (error) {
      return () => {
        throw error instanceof NotSendable
          ? relocated(error, error.path.replace(/^\[0\]/, ''), { root: 'state' })
          : error
      }
    }
  }
}
