// How long a frame was under way by a path. What an asker does not wait for any more is not begun: so the time that a
// frame lies in a socket, while the thread that is to read it computes, counts for its deadline, too.
//
//   last word of a frame   … | 1: it says when it was sent | 11 bits: the sender's clock, in TICK ms | thread, 16 bits
// Invariants: two clocks have nothing in common, so a frame has waited for as long as it came later than the quickest
// one of late. It is never taken for older than it is, unless clocks drift apart by more than a tick within a WINDOW.
// After a SILENCE it is taken for new.
const TICK = 16
const SAYS = 1 << 27
const [SHIFT, MASK] = [16, 0x7ff]
/** ms after which the quickest frame is another one. */
const WINDOW = 10_000
/**
 * ms without a frame after which the next one may have waited for more than half a round of the stamps. It would seem to
 * be the quickest, and all behind it old, until two windows have passed.
 */
const SILENCE = 15_000

/** Of a frame that is sent now: for its last word. */
export function stampOf(now: number): number {
  return SAYS | ((ticks(now) & MASK) << SHIFT)
}
/** ms since the frame with that last word was sent, by the same clock; of up to 32 s. */
export function sinceSent(last: number, now: number): number {
  return inMs((ticks(now) - (last >> SHIFT)) & MASK)
}
function ticks(now: number): number {
  return (now / TICK) | 0
}
/** Of two moments in ticks that are so far apart at least one lies within its tick. */
function inMs(ticks: number): number {
  return ticks > 1 ? (ticks - 1) * TICK : 0
}

export class Delay {
  /** By how many ticks the clocks are apart, as it seems by the quickest frame. */
  #apart = 0
  /** What the others took longer, at least, since the last change. */
  #least = MASK
  #until = -Infinity
  #heardAt: number
  /** How many windows have to end before `#apart` can be trusted again. */
  #doubtful = 0

  /** `now`: nothing was sent before. */
  constructor(now: number) {
    this.#heardAt = now
  }

  /** ms that the frame with that last word has waited on its way. */
  of(last: number, now: number): number {
    if ((last & SAYS) === 0) return 0
    const apart = ticks(now) - (last >> SHIFT)
    let longer = signed(apart - this.#apart)
    if (now >= this.#until) {
      this.#apart = this.#least === MASK ? apart : this.#apart + this.#least
      this.#until = now + WINDOW
      this.#least = MASK
      if (this.#doubtful > 0) this.#doubtful--
      longer = signed(apart - this.#apart)
    }
    if (longer < 0) {
      this.#apart = apart
      longer = 0
    }
    if (longer < this.#least) this.#least = longer
    if (now - this.#heardAt >= SILENCE) this.#doubtful = 2
    this.#heardAt = now
    return this.#doubtful > 0 ? 0 : inMs(longer - 1)
  }
}
function signed(ticks: number): number {
  return (ticks << 21) >> 21
}
