// Maglev (Eisenbud et al., NSDI 2016, section 3.4): nodes take turns to claim the slots of a prime-sized table, each in
// its own order. A lookup is one read, and shares are even to one slot. A change moves a few more keys than necessary.
//
// The node with digest (hi, lo) probes the slots offset, offset + skip, …, where offset = hi mod size and skip = lo mod
// (size - 1) + 1, both unsigned. A lighter node skips turns: it claims a slot whenever its accumulated weight reaches
// the heaviest weight. A key's slot is its position mod size. Its next preferred node owns the next slot with another
// owner.
import type { Digest, Hash } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import type { RingNode } from '../node.ts'
import { eachOnce } from './points.ts'
import { RingError } from '../ring-error.ts'
import type { Spans } from './spans.ts'

/** A node's probe sequence through the table, and its weight. */
export interface ProbeSequence {
  readonly offset: number
  readonly skip: number
  readonly weight: number
}

const FREE = 0xffff

/** Builds the lookup table: the node index for each slot. */
export function fill(all: readonly ProbeSequence[], size: number): Uint16Array {
  const table = new Uint16Array(size).fill(FREE)
  const heaviest = all.reduce((max, { weight }) => Math.max(max, weight), 0)
  const next = Float64Array.from(all, ({ offset }) => offset)
  const credit = new Float64Array(all.length)
  for (let left = size; ;) {
    for (const [node, { skip, weight }] of all.entries()) {
      credit[node]! += weight / heaviest
      if (credit[node]! < 1) continue
      credit[node]! -= 1
      let slot = next[node]!
      while (table[slot] !== FREE) slot = (slot + skip) % size
      table[slot] = node
      next[node] = (slot + skip) % size
      if (--left === 0) return table
    }
  }
}

export class Maglev {
  readonly spans: Spans
  readonly #table: Uint16Array
  readonly #hash: Hash
  readonly #nodes: number

  constructor(nodes: readonly RingNode[], hash: Hash, size: number) {
    if (nodes.length > size) {
      const advice = 'set tableSize to a prime a hundred times the number of nodes, such as 655373'
      throw new RingError('too-many-nodes', `${nodes.length} nodes do not fit a table of ${size} places: ${advice}`)
    }
    this.#hash = hash
    this.#nodes = nodes.length
    const digest: Digest = { hi: 0, lo: 0 }
    const turns = nodes.map(({ id, weight }): ProbeSequence => {
      hash.digest(id, digest)
      return { offset: (digest.hi >>> 0) % size, skip: ((digest.lo >>> 0) % (size - 1)) + 1, weight }
    })
    const table = fill(turns, size)
    this.#table = table
    this.spans = { size, count: size, lastOf: slot => slot, ownerOf: slot => table[slot]! }
  }

  get bytes(): number {
    return this.#table.byteLength
  }
  position(key: Key): number {
    return this.#hash.position(key) % this.#table.length
  }
  owner(key: Key): number {
    return this.#table[this.position(key)]!
  }
  prefer(key: Key, take: (node: number) => boolean): void {
    const table = this.#table
    const from = this.position(key)
    eachOnce(this.#nodes, table.length, step => table[(from + step) % table.length]!, take)
  }
}
