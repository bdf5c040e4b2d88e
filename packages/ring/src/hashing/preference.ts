// A key's preference list: the nodes that store the key, best first, spread over as many zones as possible.
//
// Invariants:
// - The list takes one node from each zone before a second from any, two before a third, and so on.
// - Within such a round, nodes keep the key's order of preference. The first node is always the owner.
import type { Key } from './hash/key-bytes.ts'
import type { RingNode } from './node.ts'
import type { Placement } from './strategies/placement.ts'

/** Numbers the zones of a ring's nodes. A node without a zone gets its own. */
export class Zones {
  readonly count: number
  /** The zone number of each node. */
  readonly of: Uint16Array
  constructor(nodes: readonly RingNode[]) {
    const known = new Map<string, number>()
    let count = 0
    this.of = Uint16Array.from(nodes, ({ zone }) => {
      const number = zone === undefined ? undefined : known.get(zone)
      if (number !== undefined) return number
      if (zone !== undefined) known.set(zone, count)
      return count++
    })
    this.count = count
  }
}

/** Returns the indices of the first `count` nodes for a key, or of all nodes if there are fewer. */
export function preferenceList(placement: Placement, zones: Zones, key: Key, count: number): number[] {
  const wanted = Math.min(count, zones.of.length)
  const list: number[] = []
  if (wanted <= zones.count) {
    const seen = new Uint8Array(zones.count)
    placement.prefer(key, node => {
      if (claimZone(seen, zones.of[node]!)) list.push(node)
      return list.length === wanted
    })
    return list
  }
  let left: number[] = []
  placement.prefer(key, node => left.push(node) === zones.of.length)
  while (list.length < wanted) {
    const seen = new Uint8Array(zones.count)
    const passed: number[] = []
    for (const node of left) {
      if (list.length < wanted && claimZone(seen, zones.of[node]!)) list.push(node)
      else passed.push(node)
    }
    left = passed
  }
  return list
}

function claimZone(seen: Uint8Array, zone: number): boolean {
  if (seen[zone] === 1) return false
  seen[zone] = 1
  return true
}
