// The position space as consecutive spans, each with one owner. All table-based strategies offer this view, from which
// exact shares and plans are computed.
//
// Invariant: spans are sorted and cover all positions from 0 to size - 1. An empty span ends where the previous one
// ends.

/** The number of positions on the hash circle. */
export const CIRCLE = 2 ** 32

export interface Spans {
  readonly size: number
  readonly count: number
  /** Returns the last hash position of a span (a contiguous range of positions with one owner). */
  lastOf(span: number): number
  /** Returns the index of the node that owns a span (a contiguous range of hash positions). */
  ownerOf(span: number): number
}

/**
 * Overlays two divisions of the hash space into ranges, and calls `visit` for each non-empty piece with its owner in
 * each.
 */
export function eachPiece(
  a: Spans,
  b: Spans,
  visit: (first: number, last: number, inA: number, inB: number) => void,
): void {
  let first = 0
  for (let i = 0, j = 0; i < a.count && j < b.count;) {
    const endA = a.lastOf(i)
    const endB = b.lastOf(j)
    const last = Math.min(endA, endB)
    if (last >= first) visit(first, last, a.ownerOf(i), b.ownerOf(j))
    first = Math.max(first, last + 1)
    if (endA === last) i++
    if (endB === last) j++
  }
}
