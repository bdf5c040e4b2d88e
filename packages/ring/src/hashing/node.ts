// Validates the nodes of a ring, and fills in their weights and zones.
//
// Invariants:
// - Nodes are sorted by id, so that rings of the same nodes are equal. Only jump hashing keeps the given order.
// - A node without a zone counts as its own zone, since no other node is known to fail together with it.
import { RingError, formatValue } from './ring-error.ts'

/**
 * A node of a ring: its id, or `{ id, weight, zone }`. The `weight` is its share of the keys compared with the others,
 * 1 by default.
 */
export type NodeSpec = string | { readonly id: string; readonly weight?: number; readonly zone?: string }

/** A node as the ring keeps it, with its weight and zone. */
export interface RingNode {
  readonly id: string
  readonly weight: number
  readonly zone: string | undefined
}

/** The most nodes that a ring can have, because lookup tables store a node's index in 16 bits. */
const MAX_NODES = 65_535

export function nodesOf(specs: readonly NodeSpec[], inOrder: boolean): RingNode[] {
  if (!Array.isArray(specs))
    throw new RingError('bad-node', `a ring is made of an array of nodes, not ${formatValue(specs)}`)
  if (specs.length === 0) throw new RingError('no-nodes', 'a ring needs at least one node')
  if (specs.length > MAX_NODES)
    throw new RingError('too-many-nodes', `a ring has at most ${MAX_NODES} nodes, not ${specs.length}`)
  const nodes = specs.map(checkNode)
  const ids = new Set<string>()
  for (const { id } of nodes) {
    if (ids.has(id)) {
      const advice = 'to change its weight or zone, take it out first: ring.without(id).with(…)'
      throw new RingError('duplicate-node', `there are two nodes ${formatValue(id)}: ${advice}`)
    }
    ids.add(id)
  }
  return inOrder ? nodes : nodes.sort((a, b) => (a.id < b.id ? -1 : 1))
}

function checkNode(spec: NodeSpec): RingNode {
  if (typeof spec === 'string') return checkNode({ id: spec })
  if (typeof spec !== 'object' || spec === null || typeof spec.id !== 'string' || spec.id === '')
    throw new RingError(
      'bad-node',
      `a node is an id, or { id, weight, zone } where the id is a string that is not empty; this is ${formatValue(spec)}`,
    )
  const { id, weight = 1, zone } = spec
  if (!(typeof weight === 'number' && weight > 0 && weight < Infinity)) {
    const advice = weight === 0 ? 'leave out a node that is to get nothing' : 'it is a number above 0'
    throw new RingError('bad-node', `node ${formatValue(id)} has the weight ${formatValue(weight)}: ${advice}`)
  }
  if (zone !== undefined && typeof zone !== 'string')
    throw new RingError(
      'bad-node',
      `node ${formatValue(id)} has the zone ${formatValue(zone)}: it must be a string, or left out`,
    )
  return { id, weight, zone }
}
