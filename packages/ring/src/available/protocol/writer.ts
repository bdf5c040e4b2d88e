// The writer name under which a replica numbers its changes, and the names that its earlier incarnations used.
//
// Invariants:
// - Only one incarnation of one replica uses a name at a time.
// - A later incarnation resumes a name only if no node knows more changes under it than the local disk. It then skips
//   RESTART_GAP numbers, so no number is used twice.
// - Only the latest gaps stay open, so a version vector does not grow with each restart.
import type { Writer } from '../../mergeable/mergeable.ts'
import { hasSeen, type VersionVector, without } from '../../mergeable/version-vector.ts'

/**
 * How many change numbers a replica skips when it reuses a writer name after a restart. More than it uses between two
 * backups of its disk, so no number repeats even after a restore.
 */
const RESTART_GAP = 2 ** 30
/**
 * How many of the number ranges skipped at restarts stay as gaps in a writer's version vector. After a backup is
 * restored, such a gap shows sessions and returning nodes which changes are missing.
 */
const MAX_OPEN_GAPS = 8

export class ReplicaWriter implements Writer {
  id: string
  readonly now: () => number
  readonly seen: VersionVector = new Map()
  /**
   * The ids of changes that have not arrived yet but are known to be overwritten, so that they take no effect on
   * arrival.
   */
  readonly over: VersionVector = new Map()
  readonly #incarnation: string
  readonly #retired: (name: string) => void
  #last = 0
  /** The writer names of this replica's earlier incarnations, which it may reuse, each with its last change number. */
  readonly #spare = new Map<string, number>()

  /**
   * `retired` is called to persist that a writer name (this replica's id in version vectors) must not be used again.
   */
  constructor(incarnation: string, now: () => number, retired: (name: string) => void) {
    this.id = this.#incarnation = incarnation
    this.now = now
    this.#retired = retired
  }
  next(): number {
    return ++this.#last
  }
  /** The writer names (ids in version vectors) that only this replica may use, each with its last change number. */
  get names(): ReadonlyMap<string, number> {
    return new Map([...this.#spare, [this.id, this.#last]])
  }

  /**
   * Records a change number of an earlier incarnation, read from disk. Turns of two keys may be stored out of order.
   */
  restore(name: string, last: number): void {
    if (last > 0) this.#spare.set(name, Math.max(last, this.#spare.get(name) ?? 0))
  }
  /** Stops reusing a writer name (an id in version vectors) that the journal marks as retired. */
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
   * Resumes the name of an earlier incarnation, so that names do not accumulate, and returns whether it did. `others`
   * are the peers' version vectors. A name under which a peer knows more changes than the disk is retired: the disk is
   * a restored backup, and counters would continue without the later additions.
   */
  resume(others: readonly VersionVector[]): boolean {
    for (const [name, last] of this.#spare) {
      // check this replica's own vector too: it may already have merged the later changes from its peers
      if ([this.seen, ...others].some(seen => (seen.get(name)?.at(-1) ?? 0) > last)) {
        this.#retire(name)
        continue
      }
      this.#spare.delete(name)
      if (this.#last > 0) this.#spare.set(this.id, this.#last)
      this.id = name
      // skip ahead, so that change numbers stay unique even if the disk is an old backup and no peer knows the later
      // ones
      this.#last = last + RESTART_GAP
      return true
    }
    return false
  }
  /**
   * Returns the number ranges that this writer skipped at old restarts, and in which no replica knows a change. Marking
   * them as seen keeps the version vector short.
   */
  oldGaps(others: readonly VersionVector[]): VersionVector {
    const ranges = this.seen.get(this.id) ?? []
    const gaps: number[] = []
    for (let at = 1; at < ranges.length - 1 - 2 * MAX_OPEN_GAPS; at += 2) {
      const [first, last] = [ranges[at]! + 1, ranges[at + 1]! - 1]
      if (isGap(first, last) && !others.some(seen => hasSeen(seen, this.id, first))) gaps.push(first, last)
    }
    return new Map(gaps.length === 0 ? [] : [[this.id, gaps]])
  }
}

/**
 * True if the missing change numbers from `first` to `last` were only skipped at restarts, and so stand for no changes.
 */
export function isGap(first: number, last: number): boolean {
  return (last - first + 1) % RESTART_GAP === 0
}
/** How many changes are in `all` and not in `seen`. */
export function countMissing(seen: VersionVector, all: VersionVector): number {
  let count = 0
  for (const ranges of without(all, seen).values())
    for (let at = 0; at < ranges.length; at += 2) count += (ranges[at + 1]! - ranges[at]! + 1) % RESTART_GAP
  return count
}
