// What a session has seen, as a string: for a header, or wherever a program keeps it.
//
// Invariants: it may come from anybody. One that makes no sense is as if there were none, and so is one of another
// shard. Several with commas between them stand for all that any of them has: calls of one session may run beside each
// other, and neither answer has what the other one saw. Its length never makes a token count for less.
import type { Seen } from '../mergeable/seen.ts'

/** A longer token is refused. New ones stay below 1,000 characters, but those of earlier releases grew with restarts. */
const MAX_TOKEN_CHARS = 2 ** 18
/** With commas between them: more than fit into a header. */
const MAX_TOKENS = 4_096

/** Whether it is past the limits, within which it is read quickly. */
export function isTooLong(token: unknown): boolean {
  return (
    typeof token === 'string' &&
    (token.length > MAX_TOKEN_CHARS || token.split(',', MAX_TOKENS + 1).length > MAX_TOKENS)
  )
}
export function tokenOf(shard: number, seen: Seen): string {
  return btoa(JSON.stringify([shard, ...seen]))
}
/** For calls of one session that run beside each other: what it has seen, with that of one more answer. */
export function together(seen: string, answer: string): string {
  const [shard] = parsed(answer) ?? []
  return shard === undefined ? answer : tokenOf(shard, seenIn(`${seen},${answer}`, shard))
}
/** What a session has seen. An answer stands for all that its call has named, so older tokens do not pile up. */
export class SessionTokens {
  token: string
  /** How many answers have come. */
  answers = 0
  /** Two generations of answers, each as one token, and how many had come with the last one of the older. */
  #older = ''
  #olderUpTo = 0
  #newer = ''

  constructor(token: string) {
    this.token = token
  }
  /** `named`: how many answers had come when its call began. */
  add(answer: string, named: number): void {
    const isLatest = named === this.answers++
    this.#newer = isLatest ? answer : together(this.#newer, answer)
    if (named >= this.#olderUpTo) {
      this.token = this.#older = this.#newer
      this.#olderUpTo = this.answers
      this.#newer = ''
    } else this.token = together(this.#older, this.#newer)
  }
}
export function seenIn(token: unknown, shard: number): Seen {
  if (typeof token !== 'string' || token === '') return new Map()
  const all = token.split(',').flatMap(one => {
    const [of, seen] = parsed(one) ?? []
    return of === shard ? [seen!] : []
  })
  return all.length === 1 ? all[0]! : union(all)
}
/** By sorting: adding one range after the other would take quadratic time for a token that was made to. */
function union(all: readonly Seen[]): Seen {
  const pairs = new Map<string, [first: number, last: number][]>()
  for (const [writer, ranges] of all.flatMap(seen => [...seen])) {
    if (!pairs.has(writer)) pairs.set(writer, [])
    for (let at = 0; at < ranges.length; at += 2) pairs.get(writer)!.push([ranges[at]!, ranges[at + 1]!])
  }
  const seen: Seen = new Map()
  for (const [writer, unsorted] of pairs) {
    const ranges: number[] = []
    for (const [first, last] of unsorted.toSorted(([a], [b]) => a - b))
      if (ranges.length > 0 && first <= ranges.at(-1)! + 1) ranges.push(Math.max(ranges.pop()!, last))
      else ranges.push(first, last)
    seen.set(writer, ranges)
  }
  return seen
}
function parsed(token: string): readonly [shard: number, Seen] | undefined {
  if (token === '') return undefined
  try {
    const [shard, ...seen] = JSON.parse(atob(token)) as [number, ...[string, number[]][]]
    return seen.every(isRanges) ? [shard, new Map(seen)] : undefined
  } catch {
    return undefined
  }
}
function isRanges(one: unknown): boolean {
  if (!Array.isArray(one) || typeof one[0] !== 'string' || !Array.isArray(one[1])) return false
  const ranges = one[1] as unknown[]
  return (
    ranges.length % 2 === 0 &&
    ranges.every((n, at) => Number.isSafeInteger(n) && (at === 0 || (n as number) >= (ranges[at - 1] as number)))
  )
}
