// Detects that the main thread is blocked: it has unread frames, and its read position does not advance.
//
// Invariants:
// - The verdict changes, in either direction, only after the new condition has held for `timeout` ms. So a thread that
//   blocks now and then does not flap.
// - Time in which the hub itself did not run, because the whole process was paused, does not count.

/** A gap between two polls counts as at most this long, so that a pause of the whole process is not a stall. */
const MAX_INTERVAL_MS = 200

export class StallDetector {
  readonly #timeout: number
  readonly #unread: () => number | undefined
  #at: number | undefined
  #polledAt = 0
  /** How long the polls have disagreed with `isStalled`, in ms. At the timeout, `isStalled` flips. */
  #contradictedMs = 0
  isStalled = false

  /** `unread` returns the thread's read position if it has unread frames, and otherwise undefined. */
  constructor(timeout: number, unread: () => number | undefined) {
    this.#timeout = timeout
    this.#unread = unread
  }

  get hasUnread(): boolean {
    return this.#unread() !== undefined
  }
  poll(now: number): void {
    const at = this.#unread()
    const isStill = at !== undefined && at === this.#at
    this.#contradictedMs =
      isStill === this.isStalled ? 0 : this.#contradictedMs + Math.min(MAX_INTERVAL_MS, now - this.#polledAt)
    this.#at = at
    this.#polledAt = now
    if (this.#contradictedMs < this.#timeout) return
    this.isStalled = isStill
    this.#contradictedMs = 0
  }
}
