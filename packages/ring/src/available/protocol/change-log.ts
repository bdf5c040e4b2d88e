// Records which key each change belongs to, by writer. A replica that was away then receives the current state of the
// changed keys, so individual writes need not be kept for it.
//
// Invariant: a writer's entries are sorted by number. Only the last entry of each key is needed.
import type { VersionVector } from '../../mergeable/version-vector.ts'
import type { Logged } from './journal.ts'
import { isGap } from './writer.ts'

/** The number of each writer's last change of one key. */
type Last = Map<string, number>

export class ChangeLog {
  readonly #byWriter = new Map<string, Logged[]>()

  constructor(saved: ReadonlyMap<string, readonly Logged[]> = new Map()) {
    for (const [writer, log] of saved) this.#byWriter.set(writer, [...log])
  }
  get all(): ReadonlyMap<string, readonly Logged[]> {
    return this.#byWriter
  }
  copy(): ReadonlyMap<string, readonly Logged[]> {
    return new Map([...this.#byWriter].map(([writer, log]) => [writer, [...log]]))
  }
  /**
   * Records a change of `key`. `keys` is the number of keys in the shard, which determines when the log is compacted.
   */
  note(key: string, writer: string, number: number, keys: number): void {
    let log = this.#byWriter.get(writer)
    if (log === undefined) this.#byWriter.set(writer, (log = []))
    let at = log.length
    while (at > 0 && log[at - 1]!.number > number) at--
    if (log[at - 1]?.number !== number) log.splice(at, 0, { number, key })
    if (log.length < 32 + 2 * keys) return
    const last = new Map(log.map(entry => [entry.key, entry]))
    this.#byWriter.set(
      writer,
      log.filter(entry => last.get(entry.key) === entry),
    )
  }
  /** Returns the keys with changes that are in the version vector `seen` but not in `theirs`. */
  since(seen: VersionVector, theirs: VersionVector): Map<string, Last> {
    const keys = new Map<string, Last>()
    for (const [writer, log] of this.#byWriter) {
      const missing = firstMissing(seen.get(writer), theirs.get(writer))
      for (let at = log.length - 1; at >= 0 && log[at]!.number >= missing; at--) add(keys, writer, log[at]!)
    }
    return keys
  }
  /** Returns all keys in the log. */
  whole(): Map<string, Last> {
    const keys = new Map<string, Last>()
    for (const [writer, log] of this.#byWriter) for (const logged of log.toReversed()) add(keys, writer, logged)
    return keys
  }
  forget(keys: ReadonlySet<string>): void {
    for (const [writer, log] of this.#byWriter) {
      const rest = log.filter(({ key }) => !keys.has(key))
      if (rest.length < log.length) this.#byWriter.set(writer, rest)
    }
  }
}

function add(keys: Map<string, Last>, writer: string, { key, number }: Logged): void {
  const last = keys.get(key) ?? new Map<string, number>()
  if (!last.has(writer)) keys.set(key, last.set(writer, number))
}
/**
 * Returns the first change number in `ranges` that is not in `others`, or Infinity. Numbers that a writer skipped at a
 * restart do not count, as they hold no changes.
 */
function firstMissing(ranges: readonly number[] = [], others: readonly number[] = []): number {
  for (let at = 0; at < ranges.length; at += 2) {
    let next = ranges[at]!
    for (let o = 0; o < others.length; o += 2) {
      const isClosedGap =
        o > 0 && next === others[o - 1]! + 1 && others[o]! <= ranges[at + 1]! && isGap(next, others[o]! - 1)
      if (isClosedGap || (others[o]! <= next && next <= others[o + 1]!)) next = others[o + 1]! + 1
    }
    if (next <= ranges[at + 1]!) return next
  }
  return Infinity
}
