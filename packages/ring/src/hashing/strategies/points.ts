// Nodes' points on a circle of 2^32 positions. A position belongs to the first point at or after it, wrapping around.
// The default strategy and ketama both use this, and differ only in where they put the points.
//
// Invariants:
// - Points are sorted by position, then by node, so the order in which nodes were given has no effect.
// - An index by the upper bits of a position lets a lookup check one or two points on average, for any number of
//   points.
import { RingError } from '../ring-error.ts'
import { CIRCLE, type Spans } from './spans.ts'

/** The limit on points (virtual nodes) on a hash ring: 2^24 points take 200 MB. */
const MAX_POINTS = 2 ** 24
/** The radix sort handles this many bits per pass, the lowest first. */
const RADIX_BITS = 11

/**
 * Collects the points (virtual nodes) of a hash ring before they are sorted. Nodes must be added in the order of their
 * indices.
 */
export class PointList {
  #positions: Uint32Array
  #nodes: Uint16Array
  #length = 0
  constructor(count: number) {
    if (count > MAX_POINTS) {
      const advice = 'a node has its weight times virtualNodes of them, so lower virtualNodes'
      throw new RingError(
        'bad-option',
        `the nodes' weights ask for ${count} points, more than ${MAX_POINTS}: ${advice}`,
      )
    }
    this.#positions = new Uint32Array(count)
    this.#nodes = new Uint16Array(count)
  }
  /** Adds a node's point on the circle. `position` may be a signed 32-bit value, and is stored as unsigned. */
  add(position: number, node: number): void {
    this.#positions[this.#length] = position
    this.#nodes[this.#length++] = node
  }
  sorted(): Points {
    for (let shift = 0; shift < 32; shift += RADIX_BITS) this.#sortBy(shift)
    return new Points(this.#positions, this.#nodes)
  }

  /** One stable pass of the radix sort, by one digit. Five times as fast as sorting pairs. */
  #sortBy(shift: number): void {
    const digits = 2 ** RADIX_BITS
    const offsets = new Uint32Array(digits + 1)
    for (const position of this.#positions) offsets[((position >>> shift) & (digits - 1)) + 1]!++
    for (let digit = 0; digit < digits; digit++) offsets[digit + 1]! += offsets[digit]!
    const positions = new Uint32Array(this.#length)
    const nodes = new Uint16Array(this.#length)
    for (let i = 0; i < this.#length; i++) {
      const position = this.#positions[i]!
      const offset = offsets[(position >>> shift) & (digits - 1)]!++
      positions[offset] = position
      nodes[offset] = this.#nodes[i]!
    }
    this.#positions = positions
    this.#nodes = nodes
  }
}

export class Points implements Spans {
  readonly size = CIRCLE
  readonly #positions: Uint32Array
  readonly #nodes: Uint16Array
  /**
   * An index that speeds up lookups. For each value of a position's upper bits, it has the first point whose upper bits
   * are at least that value.
   */
  readonly #starts: Uint32Array
  readonly #shift: number

  constructor(positions: Uint32Array, nodes: Uint16Array) {
    const { length } = positions
    this.#positions = positions
    this.#nodes = nodes
    const bits = Math.max(1, 32 - Math.clz32(length - 1))
    this.#shift = 32 - bits
    this.#starts = new Uint32Array(2 ** bits)
    let filled = 0
    for (let i = 0; i < length; i++) {
      for (const upper = positions[i]! >>> this.#shift; filled <= upper; filled++) this.#starts[filled] = i
    }
    this.#starts.fill(length, filled)
  }

  get length(): number {
    return this.#positions.length
  }
  get bytes(): number {
    return this.#positions.byteLength + this.#nodes.byteLength + this.#starts.byteLength
  }

  /** Returns the index of the first point at or after `position`, wrapping around the circle. */
  at(position: number): number {
    const positions = this.#positions
    const { length } = positions
    let i = this.#starts[position >>> this.#shift]!
    while (i < length && positions[i]! < position) i++
    return i === length ? 0 : i
  }
  nodeOf(point: number): number {
    return this.#nodes[point]!
  }

  // ── as spans: one up to each point, and one from the last point to the end of the circle ──
  get count(): number {
    return this.length + 1
  }
  lastOf(span: number): number {
    return span < this.length ? this.#positions[span]! : CIRCLE - 1
  }
  ownerOf(span: number): number {
    return this.#nodes[span < this.length ? span : 0]!
  }
}

/**
 * Calls `take` with each node once, clockwise from the point `from`, until it returns true. Nodes without a point come
 * last.
 */
export function walk(points: Points, from: number, nodes: number, take: (node: number) => boolean): void {
  const { length } = points
  eachOnce(nodes, length, step => points.nodeOf(from + step < length ? from + step : from + step - length), take)
}

/** Calls `take` once for each node that `nodeAt` yields, then for the remaining nodes, until `take` returns true. */
export function eachOnce(
  nodes: number,
  steps: number,
  nodeAt: (step: number) => number,
  take: (node: number) => boolean,
): void {
  const seen = new Uint8Array(nodes)
  let left = nodes
  for (let step = 0; step < steps && left > 0; step++) {
    const node = nodeAt(step)
    if (seen[node] === 1) continue
    seen[node] = 1
    left--
    if (take(node)) return
  }
  for (let node = 0; node < nodes; node++) if (seen[node] === 0 && take(node)) return
}
