// The home's side of `prefetch` (prefetch.ts has the receiver's). A loan stands for the values that one loop has been sent
// ahead, and may still give back.
//
// Invariants:
// - A loan lasts until its loop withdraws it or its thread is gone. Until then, a closed channel stays in 'closing'.
// - Only the home that has opened a loan sends values for it, so they arrive in order. Its last frame is TAKEN or FAILED.
// - A loan moves with its home, but its waiter does not. The loop opens another one when it has used up its values.
import { PREFETCHED, TAKEN, VALUE } from '../../frames/channel-frame.ts'
import type { Home } from '../home.ts'
import { RemoteWaiter } from './remote-waiter.ts'
import type { HeldValue } from '../value.ts'

export type Loan = readonly [thread: number, ticket: number]

/** A loop asks for more values each time that it has used this many. */
export const refillOf = (prefetch: number): number => Math.ceil(prefetch / 2)

/** A receiver that queues again after each value, as long as its loop has room for more. */
class PrefetchWaiter extends RemoteWaiter {
  readonly #refill: number
  #demand: number

  constructor(home: Home, thread: number, ticket: number, prefetch: number) {
    super(home, thread, ticket, undefined)
    this.#refill = refillOf(prefetch)
    this.#demand = prefetch
  }
  override refill(): void {
    this.#demand += this.#refill
    if (this.queue === undefined) this.home.enter(this, false)
  }
  /** REFILL must still find the waiter when it has left its queue. */
  override removed(): void {}

  protected override tell(op: number, value?: HeldValue): void {
    const { core, chan, peers, receivers } = this.home
    core.channels.sendToPeer(this.thread, chan.key!, op, this.ticket, PREFETCHED, 0, value)
    if (op !== VALUE) peers!.waiters.drop(this)
    else if (--this.#demand > 0) receivers.add(this)
  }
  override stopPrefetch(): void {
    this.tell(TAKEN)
  }
}

/** Serves a receive with `prefetch`. Returns false if the channel has nothing more to send ahead. */
export function openLoan(home: Home, thread: number, ticket: number, prefetch: number): boolean {
  if (home.state !== 'open' && home.buffer.count === 0) return false
  if (home.state === 'closed') home.state = 'closing'
  ;(home.loans ??= []).push([thread, ticket])
  const waiter = new PrefetchWaiter(home, thread, ticket, prefetch)
  home.peers!.waiters.add(waiter)
  home.enter(waiter, false)
  return true
}

export const hasLoan = ({ loans }: Home, thread: number, ticket: number): boolean =>
  loans?.some(loan => loan[0] === thread && loan[1] === ticket) === true

/** Tells all loops that no more values come for their loans. */
export function stopPrefetches({ loans = [], peers }: Home): void {
  for (const loan of loans) peers?.waiters.get(...loan)?.stopPrefetch()
}

/** Ends one loan of a thread, or without `ticket` all of them. */
export function endLoans(home: Home, thread: number, ticket?: number): void {
  if (home.loans === undefined) return
  const { ended, open } = Object.groupBy(home.loans, loan =>
    loan[0] === thread && (ticket === undefined || loan[1] === ticket) ? 'ended' : 'open',
  )
  if (ended === undefined) return
  home.loans = open
  for (const loan of ended) home.peers?.waiters.get(...loan)?.stopPrefetch()
  home.reclaim(0) // a close may have waited for them
}
