// Rendezvous hashing, or highest random weight (Thaler and Ravishankar, 1996): each node draws a number for the key,
// and the highest wins. It needs no table and its shares follow the weights exactly, but a lookup visits every node.
//
// The node with digest (hi, lo) draws the 32 bits x = mix((position ^ hi) * 0x9e3779b1 + lo). Between equal weights the
// highest x wins. Otherwise the lowest -ln((x + 1/2) / 2^32) / weight wins (Schindelhauer and Schomaker, 2005). A tie
// goes to the node whose id sorts first.
//
// Invariant: nodes are grouped by weight, so that a lookup computes one logarithm for each distinct weight.
import type { Digest, Hash } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import { mix } from '../hash/murmur3.ts'
import type { RingNode } from '../node.ts'

const ODD = 0x9e3779b1

const draw = (position: number, hi: number, lo: number): number => mix((Math.imul(position ^ hi, ODD) + lo) | 0) >>> 0
const time = (drawn: number, weight: number): number => -Math.log((drawn + 0.5) / 2 ** 32) / weight

export class Rendezvous {
  readonly #hash: Hash
  /** The nodes' indices, sorted by weight and then by index. A position in this array is called a slot. */
  readonly #nodes: Uint16Array
  readonly #his: Int32Array
  readonly #los: Int32Array
  /**
   * The distinct node weights, ascending. `#ends` has the index at which each weight's nodes end in the sorted
   * `#nodes`.
   */
  readonly #weights: number[] = []
  readonly #ends: number[] = []

  constructor(nodes: readonly RingNode[], hash: Hash) {
    this.#hash = hash
    const order = [...nodes.keys()].sort((a, b) => nodes[a]!.weight - nodes[b]!.weight || a - b)
    this.#nodes = Uint16Array.from(order)
    this.#his = new Int32Array(order.length)
    this.#los = new Int32Array(order.length)
    const digest: Digest = { hi: 0, lo: 0 }
    for (const [slot, node] of order.entries()) {
      const { id, weight } = nodes[node]!
      hash.digest(id, digest)
      this.#his[slot] = digest.hi
      this.#los[slot] = digest.lo
      if (this.#weights.at(-1) !== weight) this.#weights.push(weight)
      this.#ends[this.#weights.length - 1] = slot + 1
    }
  }

  get bytes(): number {
    return this.#nodes.byteLength + this.#his.byteLength + this.#los.byteLength
  }

  owner(key: Key): number {
    const position = this.#hash.position(key)
    let slot = this.#best(position, 0, this.#ends[0]!)
    if (this.#ends.length === 1) return this.#nodes[slot]!
    let soonest = this.#timeAt(position, slot, 0)
    for (let group = 1; group < this.#ends.length; group++) {
      const rival = this.#best(position, this.#ends[group - 1]!, this.#ends[group]!)
      const then = this.#timeAt(position, rival, group)
      if (then > soonest || (then === soonest && this.#nodes[rival]! > this.#nodes[slot]!)) continue
      soonest = then
      slot = rival
    }
    return this.#nodes[slot]!
  }

  /**
   * Among nodes of equal weight, returns the slot of the node with the highest score for the key; the first on a tie.
   */
  #best(position: number, from: number, until: number): number {
    const his = this.#his
    const los = this.#los
    let best = from
    let highest = -1
    for (let slot = from; slot < until; slot++) {
      const drawn = draw(position, his[slot]!, los[slot]!)
      if (drawn <= highest) continue
      highest = drawn
      best = slot
    }
    return best
  }
  #timeAt(position: number, slot: number, group: number): number {
    return time(draw(position, this.#his[slot]!, this.#los[slot]!), this.#weights[group]!)
  }

  prefer(key: Key, take: (node: number) => boolean): void {
    const position = this.#hash.position(key)
    const times = new Float64Array(this.#nodes.length) // indexed by node, so that a tie goes to the lowest index
    for (let group = 0, slot = 0; group < this.#ends.length; group++) {
      for (; slot < this.#ends[group]!; slot++) times[this.#nodes[slot]!] = this.#timeAt(position, slot, group)
    }
    for (let left = times.length; left > 0; left--) {
      let soonest = 0
      for (let node = 1; node < times.length; node++) if (times[node]! < times[soonest]!) soonest = node
      times[soonest] = Infinity
      if (take(soonest)) return
    }
  }
}
