// Limits how many hosts of keys a thread opens at a time. An opening takes many steps of several actors, which poll
// while they wait. A thousand at once would share the processor, finish together if at all, and all miss their
// deadlines.
//
// Invariants:
// - Openings start in arrival order.
// - A slow opening, for example one whose nodes are down, releases its slot and continues.
import { after, select, settled } from '@troupe/actors'

const MAX_OPENINGS = 48
const MAX_HOLD_MS = 5_000

export class OpeningQueue {
  readonly #limit: number
  #running = 0
  readonly #waiting = new Set<() => void>()

  constructor(limit = MAX_OPENINGS) {
    this.#limit = limit
  }
  /** `open` may call `onStalled` to release its slot early. */
  async run<T>(open: (onStalled: () => void) => Promise<T>): Promise<T> {
    if (this.#running < this.#limit) this.#running++
    else await new Promise<void>(start => this.#waiting.add(start))
    const stalled = Promise.withResolvers<void>()
    const opened = new Promise<T>(resolve => resolve(open(stalled.resolve)))
    const release = (): void => this.#release()
    select({ opened: settled(Promise.race([opened, stalled.promise])), slow: after(MAX_HOLD_MS) }).then(
      release,
      release,
    )
    return await opened
  }
  #release(): void {
    const [next] = this.#waiting
    if (next === undefined) return void this.#running--
    this.#waiting.delete(next)
    next()
  }
}
