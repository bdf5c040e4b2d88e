// The default strategy: each node has 160 points (virtual nodes) per unit of weight on a circle, and a key belongs to
// the next point (Karger et al., 1997; DeCandia et al., Dynamo, 2007).
//
// Point r of the node with digest (hi, lo) is at mix(hi ^ mix(lo + r * 0x9e3779b9)). No concatenated string is hashed,
// so point 11 of `node1` is unrelated to point 1 of `node11`, and building a ring of 1,000 nodes is mostly sorting. A
// node's number of points does not depend on other nodes, so keys move only to a joining node. It does depend on the
// unit of the weights: if that changes, `virtualNodes` must change too.
import type { Digest, Hash } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import { mix } from '../hash/murmur3.ts'
import type { RingNode } from '../node.ts'
import { PointList, type Points, walk } from './points.ts'

/**
 * The step between the hash inputs of a node's virtual nodes: 2^32 divided by the golden ratio, so no input repeats.
 */
const STEP = 0x9e3779b9

export class VirtualNodes {
  readonly spans: Points
  readonly #hash: Hash
  readonly #nodes: number

  constructor(nodes: readonly RingNode[], hash: Hash, pointsPerWeight: number) {
    this.#hash = hash
    this.#nodes = nodes.length
    const counts = nodes.map(({ weight }) => Math.max(1, Math.round(weight * pointsPerWeight)))
    const points = new PointList(counts.reduce((sum, count) => sum + count, 0))
    const digest: Digest = { hi: 0, lo: 0 }
    for (const [node, { id }] of nodes.entries()) {
      hash.digest(id, digest)
      const { hi, lo } = digest
      for (let r = 0; r < counts[node]!; r++) points.add(mix(hi ^ mix((lo + Math.imul(r, STEP)) | 0)), node)
    }
    this.spans = points.sorted()
  }

  get bytes(): number {
    return this.spans.bytes
  }
  position(key: Key): number {
    return this.#hash.position(key)
  }
  owner(key: Key): number {
    const { spans } = this
    return spans.nodeOf(spans.at(this.#hash.position(key)))
  }
  prefer(key: Key, take: (node: number) => boolean): void {
    walk(this.spans, this.spans.at(this.#hash.position(key)), this.#nodes, take)
  }
}
