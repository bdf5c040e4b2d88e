// What a goroutine may still do while its stop is pending. Cleanup in `finally` cannot be told from a loop that goes on,
// so each kind of operation is spared once, for a short time. test/cancellation/cleanup.simulation.test.ts has such pairs.
import type { Cell } from '../cell.ts'

/** How long a spared operation may wait. */
export const SPARED_MS = 500
/** Ends a producer that catches the errors of its aborted signal, and sends them on. */
const MAX_REPEATED_SENDS = 64

/** The channel of a send or a receive, or another kind of operation. */
type Kind = object | 'sleep' | 'ask'

export class CleanupAllowance {
  readonly #core: Cell['core']
  readonly #onTimeout: () => void
  readonly #spared = new Set<Kind>()
  #repeatsLeft = MAX_REPEATED_SENDS
  #timeoutMs = 0
  #clearTimer: (() => void) | undefined = undefined

  constructor(core: Cell['core'], onTimeout: () => void) {
    this.#core = core
    this.#onTimeout = onTimeout
    // Code that runs before this microtask was about to run anyway, as a producer between two sends is. It gets no time.
    void Promise.resolve().then(() => (this.#timeoutMs = SPARED_MS))
  }

  hasSpared(kind: Kind): boolean {
    return this.#spared.has(kind)
  }
  /** Returns true for the first operation of its kind, and restarts the timeout for it. */
  spareOnce(kind: Kind): boolean {
    if (this.#spared.has(kind)) return false
    this.#spared.add(kind)
    this.stopTimer()
    this.#clearTimer = this.#core.later(this.#timeoutMs, () => {
      this.#repeatsLeft = 0
      this.#onTimeout()
    })
    return true
  }
  spareRepeatedSend(): boolean {
    return this.#repeatsLeft-- > 0
  }
  stopTimer(): void {
    this.#clearTimer?.()
  }
}
