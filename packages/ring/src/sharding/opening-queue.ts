// Limits how many hosts of keys a thread opens at a time. An opening is many steps of several actors, which poll while
// they wait. A thousand at once would share the processor, finish together if at all, and all miss their deadlines.
//
// Invariants: openings start in the order in which they came. One that takes long, as its nodes are down, gives up its
// place and goes on.
import { after, select, settled } from '@troupe/actors'

const MAX_OPENINGS = 48
const MAX_HOLD_MS = 5_000

export class OpeningQueue {
  #running = 0
  readonly #waiting = new Set<() => void>()

  async run<T>(open: () => Promise<T>): Promise<T> {
    if (this.#running < MAX_OPENINGS) this.#running++
    else await new Promise<void>(start => this.#waiting.add(start))
    const opened = new Promise<T>(resolve => resolve(open()))
    const release = (): void => this.#release()
    select({ opened: settled(opened), slow: after(MAX_HOLD_MS) }).then(release, release)
    return await opened
  }
  #release(): void {
    const [next] = this.#waiting
    if (next === undefined) return void this.#running--
    this.#waiting.delete(next)
    next()
  }
}
