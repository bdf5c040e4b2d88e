// The lines of the page that say what each change has cost.
//
// Invariant: a line appears when its change starts, and gets its cost only once that has been measured.
import { grouped } from '../output/screen.ts'
import type { Check } from './checker.ts'

export interface Entry {
  readonly id: number
  /** What is being done, or was done. */
  readonly what: string
  /** What it has cost; null until that is known. */
  readonly cost: string | null
  /** True if the change did not end well. */
  readonly hasFailed: boolean
}

const MAX_ENTRIES = 4

export class Logbook {
  readonly #show: (entries: readonly Entry[]) => void
  #entries: readonly Entry[] = []
  #lastId = 0

  constructor(show: (entries: readonly Entry[]) => void) {
    this.#show = show
  }

  /** Adds a line, and returns the function that completes it. With null, that function removes the line. */
  start(what: string): (outcome: Omit<Entry, 'id'> | null) => void {
    const id = ++this.#lastId
    this.#set([{ id, what, cost: null, hasFailed: false }, ...this.#entries].slice(0, MAX_ENTRIES))
    return outcome =>
      this.#set(this.#entries.flatMap(entry => (entry.id !== id ? entry : outcome === null ? [] : { id, ...outcome })))
  }

  /** Adds the line that says why this cluster has replaced another. */
  addReplaced(loss: string): void {
    const what = 'Started a new cluster, which counts from zero'
    this.start(what)({ what, cost: `The last one was lost: ${loss}.`, hasFailed: false })
  }

  #set(entries: readonly Entry[]): void {
    this.#entries = entries
    this.#show(entries)
  }
}

export const duration = (ms: number): string => (ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`)

export function describeLosses({ lost, differing }: Check): string {
  if (lost > 0) return `${grouped(lost)} ${lost === 1 ? 'flight was' : 'flights were'} lost`
  return differing > 0 ? `${grouped(differing)} of the figures went wrong` : 'no flight was lost'
}
