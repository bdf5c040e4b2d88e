// Counts the slots that a goroutine or a cancellable turn holds in channels that serve as semaphores: it sends to take a
// slot, and receives to free it. Cancelled code takes no more work from a channel, but it must still free its slots.
//
// Invariant: a channel is a queue for good once the code has received from it without a slot, or has had different
// values in it at once. Its values may then be jobs.

interface Slots {
  count: number
  /** The value of each slot. NaN for an object, so that none is kept alive. */
  value: unknown
  isFreedAfterCancel: boolean
}

const QUEUE = -1

export class HeldSlots {
  readonly #byChannel = new WeakMap<object, Slots>()

  noteSend(chan: object, value: unknown): void {
    const slots = this.#of(chan)
    if (slots.count === QUEUE) return
    if (slots.count === 0) slots.value = typeof value === 'object' && value !== null ? NaN : value
    slots.count = slots.count === 0 || slots.value === value ? slots.count + 1 : QUEUE
  }
  /** Notes a receive, or a send that was withdrawn. Returns true if that frees a slot. */
  free(chan: object, isCancelled: boolean): boolean {
    const slots = this.#of(chan)
    if (slots.count === QUEUE || --slots.count === QUEUE) return false
    slots.isFreedAfterCancel = isCancelled
    return true
  }
  /** True if a send would take a slot for the next round of a cancelled loop. */
  isNextRound(chan: object): boolean {
    return this.#of(chan).isFreedAfterCancel
  }

  #of(chan: object): Slots {
    let slots = this.#byChannel.get(chan)
    if (slots === undefined) this.#byChannel.set(chan, (slots = { count: 0, value: NaN, isFreedAfterCancel: false }))
    return slots
  }
}
