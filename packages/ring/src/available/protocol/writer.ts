// The name under which a replica numbers its changes, and the names that its earlier incarnations have used.
//
// Invariants: one incarnation of one replica has a name at a time. A later one resumes it only if no owner knows more
// of it than its disk does, and then skips GAP numbers: so no number comes twice. Only the latest gaps stay open, so a
// version vector does not grow with each restart.
import type { Writer } from '../../mergeable/mergeable.ts'
import { hasSeen, type Seen, without } from '../../mergeable/seen.ts'

/** Numbers: more than a replica uses between two backups of its disk. */
const GAP = 2 ** 30
/**
 * Gaps of one name that stay open. A gap shows what is missing after an older disk was put back: to a session, and to a
 * node that comes back with such changes.
 */
const MAX_OPEN_GAPS = 8

export class ReplicaWriter implements Writer {
  id: string
  readonly now: () => number
  readonly seen: Seen = new Map()
  /** Of what has not come yet: events that others have replaced. */
  readonly over: Seen = new Map()
  readonly #incarnation: string
  readonly #retired: (name: string) => void
  #last = 0
  /** Names of earlier incarnations, with their last numbers. */
  readonly #spare = new Map<string, number>()

  /** `retired` stores that nobody may write under a name any more. */
  constructor(incarnation: string, now: () => number, retired: (name: string) => void) {
    this.id = this.#incarnation = incarnation
    this.now = now
    this.#retired = retired
  }
  next(): number {
    return ++this.#last
  }
  /** All names that nobody else writes under, with their last numbers. */
  get names(): ReadonlyMap<string, number> {
    return new Map([...this.#spare, [this.id, this.#last]])
  }

  /** The disk has this number of an earlier incarnation. Turns of two keys may be stored out of order. */
  restore(name: string, last: number): void {
    if (last > 0) this.#spare.set(name, Math.max(last, this.#spare.get(name) ?? 0))
  }
  /** The disk says that this name is retired. */
  forget(name: string): void {
    this.#spare.delete(name)
  }
  retireSpareNames(): void {
    for (const name of this.#spare.keys()) this.#retire(name)
  }
  #retire(name: string): void {
    this.#spare.delete(name)
    this.#retired(name)
  }

  get mayResume(): boolean {
    return this.id === this.#incarnation && this.#spare.size > 0
  }
  /**
   * Goes on under the name of an earlier incarnation, so that names do not pile up. Returns whether it does. One of
   * which somebody knows more than the disk did is retired: that was an older disk, and sums would go on without what
   * was added since. `others`: what the other replicas have seen.
   */
  resume(others: readonly Seen[]): boolean {
    for (const [name, last] of this.#spare) {
      // what others knew may have come from them already
      if ([this.seen, ...others].some(seen => (seen.get(name)?.at(-1) ?? 0) > last)) {
        this.#retire(name)
        continue
      }
      this.#spare.delete(name)
      if (this.#last > 0) this.#spare.set(this.id, this.#last)
      this.id = name
      // whoever knew more may be gone as well: no number comes twice even so
      this.#last = last + GAP
      return true
    }
    return false
  }
  /** The old gaps of its name of which nobody knows a number. They may count as seen. */
  oldGaps(others: readonly Seen[]): Seen {
    const ranges = this.seen.get(this.id) ?? []
    const gaps: number[] = []
    for (let at = 1; at < ranges.length - 1 - 2 * MAX_OPEN_GAPS; at += 2) {
      const [first, last] = [ranges[at]! + 1, ranges[at + 1]! - 1]
      if (isGap(first, last) && !others.some(seen => hasSeen(seen, this.id, first))) gaps.push(first, last)
    }
    return new Map(gaps.length === 0 ? [] : [[this.id, gaps]])
  }
}

/** Whether a hole between two numbers that were seen is one that restarts have left, and nothing else. */
export function isGap(first: number, last: number): boolean {
  return (last - first + 1) % GAP === 0
}
/** How many changes are in `all` and not in `seen`. */
export function countMissing(seen: Seen, all: Seen): number {
  let count = 0
  for (const ranges of without(all, seen).values())
    for (let at = 0; at < ranges.length; at += 2) count += (ranges[at + 1]! - ranges[at]! + 1) % GAP
  return count
}
