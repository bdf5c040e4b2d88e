// Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, 2018). Of m keys, no node gets more than
// ceil(c * m / n), weighted. A key whose node is full goes to the next node on its preference list.
//
// Invariants:
// - No node exceeds its bound. If the bound is infeasible, the assignment throws.
// - The result depends only on the set of keys and the ring, because keys are assigned in the order of their digests.
import type { Digest, Hash } from '../hash/hash.ts'
import type { Key } from '../hash/key-bytes.ts'
import type { RingNode } from '../node.ts'
import type { Placement } from './placement.ts'
import { RingError, formatValue } from '../ring-error.ts'

/** Returns each node's capacity: its weighted share of the keys, times the bound, rounded up. */
function bounds(nodes: readonly RingNode[], keys: number, bound: number): number[] {
  if (!(typeof bound === 'number' && bound > 0 && bound < Infinity))
    throw new RingError('bad-option', `the bound is a number such as 1.25, not ${formatValue(bound)}`)
  const total = nodes.reduce((sum, { weight }) => sum + weight, 0)
  const capacities = nodes.map(({ weight }) => Math.ceil((bound * keys * weight) / total))
  const room = capacities.reduce((sum, each) => sum + each, 0)
  if (room < keys) {
    const what = `${keys} keys do not fit a bound of ${bound} times the mean: the nodes may take ${room} together`
    throw new RingError('infeasible-bound', `${what}. Use a bound of 1 or more`)
  }
  return capacities
}

/** Returns the node index for each key. A duplicate key counts each time. */
export function assignBounded(
  keys: readonly Key[],
  nodes: readonly RingNode[],
  { placement, hash, bound }: { placement: Placement; hash: Hash; bound: number },
): Uint16Array {
  const room = bounds(nodes, keys.length, bound)
  const owners = new Uint16Array(keys.length)
  for (const index of byDigest(keys, hash)) {
    placement.prefer(keys[index]!, node => {
      if (room[node] === 0) return false
      room[node]!--
      owners[index] = node
      return true
    })
  }
  return owners
}

/** Returns the indices of the keys, sorted by digest. The input order only breaks ties between equal digests. */
function byDigest(keys: readonly Key[], hash: Hash): number[] {
  const his = new Uint32Array(keys.length)
  const los = new Uint32Array(keys.length)
  const digest: Digest = { hi: 0, lo: 0 }
  for (const [index, key] of keys.entries()) {
    hash.digest(key, digest)
    his[index] = digest.hi
    los[index] = digest.lo
  }
  return [...keys.keys()].sort((a, b) => his[a]! - his[b]! || los[a]! - los[b]! || a - b)
}
