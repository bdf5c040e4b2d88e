// A short busy-wait for the other side of the job ring. Waking a sleeping thread takes longer than a small job.
//
// Invariant: a thread whose spins keep failing sleeps at once for a while. The other side is slow then, or has no core.
import { performance } from 'node:perf_hooks'

const SPIN_MS = 0.06
const POLLS_PER_CLOCK_READ = 16
const MAX_FAILED_SPINS = 4
const SLEEPS_WITHOUT_SPIN = 64
/** Node.js 22 lacks this hint to the processor. */
const pause: () => void = Atomics.pause ?? (() => {})

export class Spin {
  #failures = 0
  #skips = 0

  /** Returns true as soon as `hasWork` does, or false if the thread should sleep. */
  until(hasWork: () => boolean): boolean {
    if (this.#skips > 0) {
      this.#skips--
      return false
    }
    const end = performance.now() + SPIN_MS
    do {
      for (let polls = 0; polls < POLLS_PER_CLOCK_READ; polls++, pause()) {
        if (!hasWork()) continue
        this.#failures = 0
        return true
      }
    } while (performance.now() < end)
    if (++this.#failures % MAX_FAILED_SPINS === 0) this.#skips = SLEEPS_WITHOUT_SPIN
    return false
  }
}
