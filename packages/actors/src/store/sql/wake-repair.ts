// Moves back the wake-ups that a node with a fast clock has postponed. Its sweeps take messages that are not due for the
// other nodes, and set their `wake` by its own time.
//
// With right clocks, a `wake` that is far ahead equals its message's `ready`. No index finds the others, so the search reads
// one page at a time. Every second page is the nearest one, as a fast clock takes the nearest messages first.
import { MAX_WAKE_LEAD_MS, WAKE_AGAIN_MS } from '../contract.ts'
import type { WakeChange, WakeIndex } from './wake-index.ts'

const PAGE_MESSAGES = 1_024

interface Search {
  readAt: number
  /** Where the next page that is not the nearest starts. */
  cursor: number
  isNearest: boolean
  /** Set after a full page with postponed messages. The next sweep goes on from there. */
  resumeFrom: number | undefined
}

export class WakeRepair {
  readonly #index: WakeIndex
  readonly #searches = new Map<string, Search>()

  constructor(index: WakeIndex) {
    this.#index = index
  }

  /** Repairs the next page of each group whose turn has come. */
  async step(groups: readonly string[], now: number): Promise<void> {
    const starts = groups.flatMap(group => {
      const search = this.#searches.get(group) ?? { readAt: now, cursor: 0, isNearest: false, resumeFrom: undefined }
      this.#searches.set(group, search)
      if (search.resumeFrom === undefined && Math.abs(now - search.readAt) < WAKE_AGAIN_MS) return []
      search.isNearest = search.resumeFrom === undefined && !search.isNearest
      const from = search.resumeFrom ?? (search.isNearest ? 0 : search.cursor)
      search.readAt = now
      search.resumeFrom = undefined
      return [{ group, from: Math.max(from, now + MAX_WAKE_LEAD_MS + 1) }]
    })
    const pages = starts.length === 0 ? [] : await this.#index.readAhead(starts, PAGE_MESSAGES)
    const changes = starts.flatMap(({ group }, at) => {
      const [search, page] = [this.#searches.get(group)!, pages[at]!]
      const postponed = page.filter(([, , wake, ready]) => wake !== ready)
      const lastWake = page[PAGE_MESSAGES - 1]?.[2]
      if (postponed.length > 0) search.resumeFrom = lastWake
      if (!search.isNearest) search.cursor = lastWake === undefined ? 0 : lastWake + 1
      // A `wake` before `ready` keeps the key of a busy workflow active.
      return postponed.map(([address, key, wake, ready]): WakeChange => [
        address,
        key,
        wake,
        group,
        wake < ready ? now : Math.max(ready, now),
      ])
    })
    if (changes.length > 0) await this.#index.change(changes)
  }
}
