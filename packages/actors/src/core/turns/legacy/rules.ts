// The cancellation rules for code that has not said what it means with a shield, a `kind` or `produce`. They guess
// whether an operation is cleanup, and whether a return has completed the work. docs/reference/implicit-cancellation.md
// has them for users.
//
// Invariants:
// - Other folders import only this file, and explicit code never calls it (test/cancellation/explicit-forms).
// - The rules are frozen. Programs of 0.6.0 depend on each case, and new programs need no further one.
import { Aborted } from '../../errors.ts'
import type { CancelScope, Operation } from '../cancellation/cancel-scope.ts'
import type { Cell } from '../cell.ts'
import { warnOfCutCleanup } from '../cancellation/shields.ts'
import { TrackedAbort } from './abort-delivery.ts'
import { CleanupAllowance, SPARED_MS } from './cleanup-allowance.ts'
import { type CountedChannel, HeldSlots } from './held-slots.ts'

export type { CountedChannel }

/** The source of a function with plain parameters and an empty body. */
const EMPTY_FUNCTION = /^[\w$\s,()]*(=>\s*)?\{\s*\}$/

/** True if a `stopping` hook may have told an unnamed goroutine to return. */
export const hasCode = (hook: unknown): boolean => typeof hook === 'function' && !EMPTY_FUNCTION.test(String(hook))

/** Guesses why a goroutine has ended, for the events of core/context/goroutine-end.ts. */
export class ImplicitEnd {
  readonly #cell: Cell
  #abort: TrackedAbort | undefined = undefined

  constructor(cell: Cell) {
    this.#cell = cell
  }
  /** Returns the controller of the goroutine's `ctx.signal`. */
  trackAbort(): TrackedAbort {
    return (this.#abort = new TrackedAbort(this.#cell.core.platform))
  }
  get hasNoticedAbort(): boolean {
    return this.#abort?.isReceived === true
  }
  get hasNoticedStop(): boolean {
    return this.#cell.core.cancellations.scopeOf(this.#cell).isSeen
  }
  /** True if the abort has probably interrupted the goroutine between two jobs, and not in the middle of one. */
  wasIdle(error: unknown): boolean {
    return error instanceof Aborted
      ? error.ran === 'no'
      : (error as Error).stack?.includes('node:timers/promises') === true
  }
}

/** Decides what the code of one scope may still do while its cancellation is pending. */
export class ImplicitCleanup {
  readonly #cell: Cell
  readonly #scope: CancelScope
  readonly #slots = new HeldSlots()
  /** Set once a goroutine is stopped. A cancelled turn has none. */
  #allowance: CleanupAllowance | undefined = undefined

  constructor(cell: Cell, scope: CancelScope) {
    this.#cell = cell
    this.#scope = scope
  }

  onStop(): void {
    const scope = this.#scope
    this.#allowance = new CleanupAllowance(this.#cell.core, () => {
      const { isSeen } = scope
      if (!scope.cancelWaits(isSeen ? ['lock', 'ask'] : ['lock'])) return
      scope.noteReported()
      // A closing system stops the other side of the channel too, so the wait would not end in a shield either.
      if (isSeen && !this.#cell.core.phase.isStoppingAll) warnOfCutCleanup(this.#cell)
    })
  }
  stopTimer(): void {
    this.#allowance?.stopTimer()
  }

  /** Notes an operation that may wait. Returns false if the pending cancellation refuses it. */
  allows(operation: Operation, chan?: CountedChannel, value?: unknown): boolean {
    const { isPending } = this.#scope
    if (operation === 'take') return chan === undefined ? !isPending : this.#allowsReceive(chan)
    if (typeof operation === 'object') return !isPending || this.#sparesSleep(operation.sleepMs)
    if (isPending && !this.#sparesSend(chan!)) return false
    if (operation === 'send') this.countSend(chan!, value)
    return true
  }
  /** Under a pending cancellation: the same for a send or receive that does not wait. */
  allowsTry(chan: CountedChannel, sends: boolean): boolean {
    return sends ? !this.#slots.isNextRound(chan) : !chan.isQueue && this.#slots.free(chan, true)
  }
  /** After a goroutine's stop: the same for an ask to a cancellable handler. */
  allowsAsk(): boolean {
    return this.#scope.isSeen || this.#allowance!.spareOnce('ask')
  }
  countSend(chan: CountedChannel, value: unknown): void {
    // A turn cannot discard its cancellation to free its slots, so their values may differ.
    if (!chan.isQueue) this.#slots.countSend(chan, this.#scope.isOfTurn ? null : value, this.#scope.isWaiting)
  }
  /** Notes a receive that does not wait, or a send that was withdrawn. */
  noteFreed(chan: CountedChannel): void {
    this.#slots.free(chan, false)
  }

  #allowsReceive(chan: CountedChannel): boolean {
    if (!this.#scope.isPending) {
      if (!chan.isQueue) this.noteFreed(chan)
      return true
    }
    if (chan.isKnownEmpty || chan.isQueue) return false
    const holdsSlot = this.#slots.holdsAny(chan)
    const freesSlot = !this.#mayBorrow(chan) && this.#slots.free(chan, true)
    // Other code may have taken the slot's value, so the wait needs a time limit.
    if (freesSlot) this.#allowance?.spareOnce(chan)
    else if (holdsSlot) warnOfCutCleanup(this.#cell)
    return freesSlot
  }
  /** A goroutine that knows of no stop may be going on to borrow from a pool that it had filled itself. */
  #mayBorrow(chan: CountedChannel): boolean {
    return this.#slots.holdsData(chan) && !this.#scope.isSeen && !this.#allowance!.hasSpared(chan)
  }
  #sparesSend(chan: CountedChannel): boolean {
    if (this.#slots.isNextRound(chan)) return false
    if (this.#allowance === undefined || this.#allowance.spareOnce(chan)) return true
    if (!this.#scope.isSeen) return false
    if (this.#allowance.spareRepeatedSend()) return true
    warnOfCutCleanup(this.#cell)
    return false
  }
  #sparesSleep(ms: number): boolean {
    return ms < SPARED_MS && this.#scope.isSeen && this.#allowance!.spareOnce('sleep')
  }
}
