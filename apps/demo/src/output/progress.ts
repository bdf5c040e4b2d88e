// Shows the replay's progress: a bar that redraws itself on a terminal, and occasional plain lines elsewhere.
//
// Invariants:
// - The bar never hides the cursor, changes the terminal's mode or wraps. So the process may exit at any moment, and
//   leaves at worst one half-drawn line.
// - `update` is cheap between two drawings, and may be called at any rate.
import { grouped, type Screen } from './screen.ts'

/** The progress of a replay: the flights landed, and the fraction of all work that is done, if known. */
export interface ProgressReport {
  landed: number
  fraction: number | undefined
}

export interface Progress {
  update(standing: ProgressReport): void
  /** Says that Ctrl-C was heard, where it takes some seconds to end. */
  interrupted(): void
  /** Erases the progress display. */
  end(): void
}

/** Shows no progress, for output that a program reads. */
export const silent: Progress = { update() {}, interrupted() {}, end() {} }

/** The interval between two drawings of the bar. */
const BAR_INTERVAL_MS = 80
const LINE_INTERVAL_MS = 500
const WIDEST_BAR = 28 // leaves room for any figures in 80 columns, so the bar keeps its width as they grow
const NARROWEST_BAR = 8
const INTERRUPTED = 'Waiting for the flights in the air. Ctrl-C again ends it at once.\n'

/** Returns the progress display that suits the screen. `now` is a clock in ms, and the rate counts from this call. */
export function progressOn(screen: Screen, now: () => number): Progress {
  return screen.live ? new Bar(screen, now) : new Lines(screen, now)
}

/**
 * Wraps a progress display so that a heading precedes its first update. A replay that fails earlier prints no heading.
 */
export function withHeading(progress: Progress, screen: Screen, heading: string): Progress {
  let begun = false
  return {
    update(standing) {
      if (!begun) screen.write(heading)
      begun = true
      progress.update(standing)
    },
    interrupted: () => progress.interrupted(),
    end: () => progress.end(),
  }
}

class Bar implements Progress {
  readonly #screen: Screen
  readonly #pace: DrawTimer
  #drawn = false

  constructor(screen: Screen, now: () => number) {
    this.#screen = screen
    this.#pace = new DrawTimer(now, BAR_INTERVAL_MS)
  }

  update(standing: ProgressReport): void {
    if (!this.#pace.due(standing)) return
    this.#drawn = true
    this.#screen.write(`\r${this.#picture(standing)}\x1b[K`)
  }

  interrupted(): void {
    this.end()
    this.#screen.write(INTERRUPTED)
  }

  end(): void {
    if (this.#drawn) this.#screen.write('\r\x1b[K')
    this.#drawn = false
  }

  /** Renders one line, a column narrower than the screen to avoid wrapping. The bar shrinks before the figures do. */
  #picture(standing: ProgressReport): string {
    const width = this.#screen.columns - 1
    const figures = figuresOf(standing, this.#pace.rate(standing.landed))
    const room = Math.min(width - figures.length - 2, WIDEST_BAR)
    if (room < NARROWEST_BAR || standing.fraction === undefined) return figures.slice(0, width)
    const done = Math.round(room * standing.fraction)
    const bar = this.#screen.paint('cyan', '█'.repeat(done)) + this.#screen.paint('dim', '░'.repeat(room - done))
    return `${bar}  ${figures}`
  }
}

class Lines implements Progress {
  readonly #screen: Screen
  readonly #pace: DrawTimer
  #last = ''

  constructor(screen: Screen, now: () => number) {
    this.#screen = screen
    this.#pace = new DrawTimer(now, LINE_INTERVAL_MS)
  }

  update(standing: ProgressReport): void {
    if (!this.#pace.due(standing)) return
    const figures = figuresOf(standing, this.#pace.rate(standing.landed))
    if (figures !== this.#last) this.#screen.write(`${figures}\n`)
    this.#last = figures
  }

  interrupted(): void {
    this.#screen.write(INTERRUPTED)
  }

  end(): void {}
}

/** Throttles drawings, and computes the mean rate since the start, which is steady and matches the final summary. */
class DrawTimer {
  readonly #now: () => number
  readonly #every: number
  readonly #start: number
  #last: number

  constructor(now: () => number, every: number) {
    this.#now = now
    this.#every = every
    this.#start = this.#last = now()
  }

  /** True if it is time to draw again. Always false before the first landing, as there is nothing to show. */
  due({ landed }: ProgressReport): boolean {
    if (landed === 0) return false
    const now = this.#now()
    if (now - this.#last < this.#every) return false
    this.#last = now
    return true
  }

  rate(done: number): number {
    return Math.round(done / ((this.#last - this.#start) / 1_000))
  }
}

function figuresOf({ fraction, landed }: ProgressReport, rate: number): string {
  const percent = fraction === undefined ? '' : `${String(Math.floor(fraction * 100)).padStart(3)}%  `
  return `${percent}${grouped(landed)} flights landed  ${grouped(rate)}/s`
}
