// Session tokens: a session's version vector as a string, for an HTTP header or for a program to store.
//
// Invariants:
// - A token is untrusted input. A malformed token, or one of another shard, counts as no token.
// - Tokens joined by commas stand for their union, since concurrent calls of one session may each see other changes.
// - A long token is never truncated.
import type { VersionVector } from '../mergeable/version-vector.ts'

/**
 * The length limit of a session token. New tokens stay below 1,000 characters, but those of release 8 grow with
 * restarts.
 */
const MAX_TOKEN_CHARS = 2 ** 18
/** How many tokens may be joined by commas: more than fit into an HTTP header. */
const MAX_TOKENS = 4_096

/** True if a token exceeds the limits that keep parsing fast. */
export function isTooLong(token: unknown): boolean {
  return (
    typeof token === 'string' &&
    (token.length > MAX_TOKEN_CHARS || token.split(',', MAX_TOKENS + 1).length > MAX_TOKENS)
  )
}
export function tokenOf(shard: number, seen: VersionVector): string {
  return btoa(JSON.stringify([shard, ...seen]))
}
/** Merges a session's token with the token of one more reply, for concurrent calls of one session. */
export function mergeTokens(seen: string, answer: string): string {
  const [shard] = parseToken(answer) ?? []
  return shard === undefined ? answer : tokenOf(shard, seenIn(`${seen},${answer}`, shard))
}
/**
 * The current token of a session. A reply's token covers the token that its call sent, so older tokens do not
 * accumulate.
 */
export class SessionTokens {
  token: string
  /** The number of replies that the session has received. A call notes it when it starts, and passes it to `add`. */
  answers = 0
  /**
   * The session tokens of recent replies, merged in two generations. The older one is dropped when a call that started
   * after it (at reply count `#olderUpTo` or later) returns, since that reply covers it.
   */
  #older = ''
  #olderUpTo = 0
  #newer = ''

  constructor(token: string) {
    this.token = token
  }
  /** Adds the token of a reply. `named` is the number of replies that had arrived when its call started. */
  add(answer: string, named: number): void {
    const isLatest = named === this.answers++
    this.#newer = isLatest ? answer : mergeTokens(this.#newer, answer)
    if (named >= this.#olderUpTo) {
      this.token = this.#older = this.#newer
      this.#olderUpTo = this.answers
      this.#newer = ''
    } else this.token = mergeTokens(this.#older, this.#newer)
  }
}
export function seenIn(token: unknown, shard: number): VersionVector {
  if (typeof token !== 'string' || token === '') return new Map()
  const all = token.split(',').flatMap(one => {
    const [of, seen] = parseToken(one) ?? []
    return of === shard ? [seen!] : []
  })
  return all.length === 1 ? all[0]! : union(all)
}
/**
 * Returns the union of version vectors. It sorts, because adding ranges one by one takes quadratic time for a crafted
 * token.
 */
function union(all: readonly VersionVector[]): VersionVector {
  const pairs = new Map<string, [first: number, last: number][]>()
  for (const [writer, ranges] of all.flatMap(seen => [...seen])) {
    if (!pairs.has(writer)) pairs.set(writer, [])
    for (let at = 0; at < ranges.length; at += 2) pairs.get(writer)!.push([ranges[at]!, ranges[at + 1]!])
  }
  const seen: VersionVector = new Map()
  for (const [writer, unsorted] of pairs) {
    const ranges: number[] = []
    for (const [first, last] of unsorted.toSorted(([a], [b]) => a - b))
      if (ranges.length > 0 && first <= ranges.at(-1)! + 1) ranges.push(Math.max(ranges.pop()!, last))
      else ranges.push(first, last)
    seen.set(writer, ranges)
  }
  return seen
}
function parseToken(token: string): readonly [shard: number, VersionVector] | undefined {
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
