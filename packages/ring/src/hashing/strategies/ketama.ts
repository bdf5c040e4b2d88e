// Ketama, bit-compatible with libketama (Richard Jones, Last.fm, 2007), so that both find the same server for a key.
//
// A server with share p among n servers has floor(p * 40 * n) groups of four points: the four little-endian words of
// the MD5 of `id-group`. libketama computes the share as a float; with doubles, seven equal servers would have 39
// groups instead of 40. Shares depend on all weights, so a joining server whose weight is not the mean also moves keys
// between the others. A very light server may get no point. It then owns nothing, and is last in every preference list.
import { md5Of } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import type { RingNode } from '../node.ts'
import { PointList, type Points, walk } from './points.ts'

const GROUPS = 40
const POINTS = 4

export class Ketama {
  readonly spans: Points
  readonly #nodes: number

  constructor(nodes: readonly RingNode[]) {
    this.#nodes = nodes.length
    const groups = groupsOf(nodes.map(({ weight }) => weight))
    const points = new PointList(groups.reduce((sum, count) => sum + count * POINTS, 0))
    for (const [node, { id }] of nodes.entries()) {
      for (let group = 0; group < groups[node]!; group++) {
        const digest = md5Of(`${id}-${group}`)
        for (let word = 0; word < POINTS; word++) points.add(digest.readUInt32LE(word * 4), node)
      }
    }
    this.spans = points.sorted()
  }

  get bytes(): number {
    return this.spans.bytes
  }
  position(key: Key): number {
    return md5Of(key).readUInt32LE(0)
  }
  owner(key: Key): number {
    return this.spans.nodeOf(this.spans.at(this.position(key)))
  }
  prefer(key: Key, take: (node: number) => boolean): void {
    walk(this.spans, this.spans.at(this.position(key)), this.#nodes, take)
  }
}

/**
 * Returns how many groups of points each node gets on the hash circle. It rounds as libketama's C code does: a float
 * share, times a double, floored as a float.
 */
export function groupsOf(weights: readonly number[]): number[] {
  const { fround, floor } = Math
  const total = fround(weights.reduce((sum, weight) => sum + weight, 0))
  return weights.map(weight => {
    const share = fround(fround(weight) / total)
    return floor(fround(share * GROUPS * fround(weights.length)))
  })
}
