// Counts the slots that a goroutine or a cancellable turn holds in channels that serve as semaphores: it sends to take a
// slot, and receives to free it. Cancelled code takes no more work from a channel, but it must still free its slots.
//
// Invariant: code frees no slot in a queue. Nor does a goroutine that has had different values in the channel at once,
// because those may be jobs.

export interface CountedChannel {
  readonly capacity: number
  /** True if the buffer is on this thread and empty, so that nobody holds a slot. */
  readonly isKnownEmpty: boolean
  /** True once the channel is known to be no semaphore. Its operations are then no longer counted. */
  isQueue: boolean
}

interface Slots {
  count: number
  /** The value of each slot. NaN for an object, so that none is kept alive. */
  value: unknown
  isMixed: boolean
  isFreedAfterCancel: boolean
}

export class HeldSlots {
  readonly #byChannel = new WeakMap<CountedChannel, Slots>()

  /** `isWaiting` is true if some of the earlier sends may not have completed. */
  countSend(chan: CountedChannel, value: unknown, isWaiting: boolean): void {
    const slots = this.#of(chan)
    if (slots.count++ === 0) slots.value = typeof value === 'object' && value !== null ? NaN : value
    else slots.isMixed ||= slots.value !== value
    // Only a reader elsewhere can have made room for so many values. The last send may be about to wait.
    chan.isQueue ||= !isWaiting && slots.count > chan.capacity + 1
  }
  /** Notes a receive, or a send that was withdrawn. Returns true if that frees a slot. */
  free(chan: CountedChannel, isCancelled: boolean): boolean {
    const slots = this.#of(chan)
    if (slots.count === 0) {
      chan.isQueue ||= !isCancelled // a receive that is refused takes nothing
      return false
    }
    slots.count--
    slots.isFreedAfterCancel = isCancelled && !slots.isMixed
    return !slots.isMixed
  }
  holdsAny(chan: CountedChannel): boolean {
    return this.#of(chan).count > 0
  }
  /** True if the value in the channel is a string or an object, which the code may need back for its own sake. */
  holdsData(chan: CountedChannel): boolean {
    const value = this.#byChannel.get(chan)?.value
    return typeof value === 'string' || Number.isNaN(value)
  }
  /** True if a send would take a slot for the next round of a cancelled loop. */
  isNextRound(chan: CountedChannel): boolean {
    return this.#of(chan).isFreedAfterCancel
  }

  #of(chan: CountedChannel): Slots {
    let slots = this.#byChannel.get(chan)
    if (slots === undefined)
      this.#byChannel.set(chan, (slots = { count: 0, value: null, isMixed: false, isFreedAfterCancel: false }))
    return slots
  }
}
