// The latest events of one name that a gateway has passed on, for feeds that resume. An actor keeps only its last 100
// events of all names together, which in a busy room last less than a round trip.
//
// Invariant: the log has every event of its name whose number is above `#completeAfter`.
import type { FeedMessage } from './event-sink.ts'

/** How long a feed may take to resume without missing an event. */
export const RESUME_WINDOW_MS = 30_000
const MAX_CHARS = 2 ** 22
/** What an event counts besides its data, for the memory of its entry. */
const ENTRY_CHARS = 100

interface Entry {
  readonly number: number
  readonly at: number
  readonly message: FeedMessage
}

export class RecentEvents {
  /** The entries from `#start` on, oldest first. Those before it are dropped, and removed in batches. */
  #entries: Entry[] = []
  #start = 0
  #chars = 0
  #completeAfter: number

  constructor(completeAfter: number) {
    this.#completeAfter = completeAfter
  }

  add(number: number, message: FeedMessage): void {
    this.#entries.push({ number, at: performance.now(), message })
    this.#chars += sizeOf(message)
    this.trim()
  }
  /** Returns the events after the one with this number, or undefined if some of them are gone. */
  after(number: number): FeedMessage[] | undefined {
    if (!(number >= this.#completeAfter)) return undefined
    return this.#entries.filter(entry => entry.number > number).map(({ message }) => message)
  }
  /** Drops the events that are too old, or too many. */
  trim(): void {
    const oldestAt = performance.now() - RESUME_WINDOW_MS
    for (; this.#start < this.#entries.length; this.#start++) {
      const { number, at, message } = this.#entries[this.#start]!
      if (at >= oldestAt && this.#chars <= MAX_CHARS) break
      this.#chars -= sizeOf(message)
      this.#completeAfter = number
    }
    if (this.#start <= this.#entries.length / 4) return
    this.#entries = this.#entries.slice(this.#start)
    this.#start = 0
  }
}

const sizeOf = ({ data = '' }: FeedMessage): number => data.length + ENTRY_CHARS
