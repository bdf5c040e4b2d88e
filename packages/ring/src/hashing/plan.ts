// Computes which keys move between which nodes when one ring replaces another.
//
// Two table-based rings ('ring', 'ketama', 'maglev') with the same strategy, hash and size are compared position by
// position. Ranges and shares are then exact, and applying the ranges to the old ring gives the new one. Other rings
// are compared over 16,384 sample keys: shares are estimates, and ranges are empty. `of` is always exact.
import { eachPiece, type Spans } from './strategies/spans.ts'
import type { Key } from './hash/key-bytes.ts'

/** The `share` of all keys (0 to 1) that moves from one node to another. */
export interface Move {
  readonly from: string
  readonly to: string
  /** The fraction of all keys that moves between these two nodes, 0 to 1. */
  readonly share: number
}
/** Positions `first` to `last`, both included, whose keys move from one node to another. */
export interface RangeMove {
  readonly from: string
  readonly to: string
  readonly first: number
  readonly last: number
}
/** A key that moves, with its old and its new node. */
export interface KeyMove<K extends Key> {
  readonly key: K
  readonly from: string
  readonly to: string
}

/** The keys that change their node when one ring replaces another. */
export interface Plan {
  /** The moves between each two nodes, the largest first. */
  readonly moves: readonly Move[]
  /** The share of all keys that moves, 0 to 1. */
  readonly share: number
  /** Whether the shares are exact and `ranges` is filled. Otherwise the shares are estimates. */
  readonly exact: boolean
  /** The ranges of hash positions whose keys move, in ascending order. Empty unless `exact` is true. */
  readonly ranges: readonly RangeMove[]
  /** Returns those of the given keys that move, each with its old and new node. The result is always exact. */
  of<K extends Key>(keys: Iterable<K>): KeyMove<K>[]
}

/** The view of a ring that is needed to compute which keys move between two rings. */
export interface PlannableRing {
  readonly nodes: readonly { readonly id: string }[]
  readonly spans: Spans | undefined
  /** Identifies the position space: rings with an equal `table` give each key the same position. */
  readonly table: string
  owner(key: Key): string
}

const SAMPLES = 2 ** 14

export function planOf(before: PlannableRing, after: PlannableRing): Plan {
  const of = <K extends Key>(keys: Iterable<K>): KeyMove<K>[] => {
    const moving: KeyMove<K>[] = []
    for (const key of keys) {
      const from = before.owner(key)
      const to = after.owner(key)
      if (from !== to) moving.push({ key, from, to })
    }
    return moving
  }
  const exact = before.spans !== undefined && after.spans !== undefined && before.table === after.table
  const ranges = exact ? rangesOf(before, before.spans, after, after.spans) : []
  const size = before.spans?.size ?? 1
  const moves = exact
    ? sumByNodePair(ranges, ({ first, last }) => (last - first + 1) / size)
    : sumByNodePair(of(samples()), () => 1 / SAMPLES)
  return { moves, share: moves.reduce((sum, { share }) => sum + share, 0), exact, ranges, of }
}

function rangesOf(before: PlannableRing, a: Spans, after: PlannableRing, b: Spans): RangeMove[] {
  const ranges: RangeMove[] = []
  let open: { from: string; to: string; first: number; last: number } | undefined
  eachPiece(a, b, (first, last, inA, inB) => {
    const from = before.nodes[inA]!.id
    const to = after.nodes[inB]!.id
    if (from === to) return
    if (open?.last === first - 1 && open.from === from && open.to === to) open.last = last
    else ranges.push((open = { from, to, first, last }))
  })
  return ranges
}

function sumByNodePair<T extends { from: string; to: string }>(
  list: readonly T[],
  shareOf: (move: T) => number,
): Move[] {
  const pairs = new Map<string, { from: string; to: string; share: number }>()
  for (const move of list) {
    const { from, to } = move
    const name = JSON.stringify([from, to])
    const pair = pairs.get(name)
    if (pair) pair.share += shareOf(move)
    else pairs.set(name, { from, to, share: shareOf(move) })
  }
  return [...pairs.values()].sort((x, y) => y.share - x.share || (x.from + x.to < y.from + y.to ? -1 : 1))
}

/** Yields the sample keys for estimates: consecutive numbers, eight bytes each. */
export function* samples(): Generator<Uint8Array> {
  for (let n = 0; n < SAMPLES; n++) yield Uint8Array.of(n, n >> 8, 0, 0, 0, 0, 0, 0)
}
