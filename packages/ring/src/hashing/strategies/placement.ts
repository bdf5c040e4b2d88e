// The interface of a placement strategy, which maps keys to node indices, and the choice among the strategies.
//
// Invariants:
// - A placement is immutable.
// - `prefer` yields each node once, and the first is the `owner`.
// - Table-based strategies expose `spans` and `position`. The others compute each answer.
import type { Hash, HashName } from '../hash/hash.ts'
import { Jump } from './jump.ts'
import type { Key } from '../hash/key-bytes.ts'
import { Ketama } from './ketama.ts'
import { Maglev } from './maglev.ts'
import type { RingNode } from '../node.ts'
import { Rendezvous } from './rendezvous.ts'
import { RingError, formatValue } from '../ring-error.ts'
import type { Spans } from './spans.ts'
import { VirtualNodes } from './virtual-nodes.ts'

/**
 * The algorithm by which a ring assigns keys to nodes: `'ring'`, `'ketama'`, `'rendezvous'`, `'jump'` or `'maglev'`.
 */
export type Strategy = 'ring' | 'ketama' | 'rendezvous' | 'jump' | 'maglev'

/** The options of a ring, with the defaults filled in. */
export interface Settings {
  readonly strategy: Strategy
  readonly hash: HashName
  /** The number of points of a node of weight 1; only for the strategy 'ring'. */
  readonly virtualNodes?: number
  /** The number of slots in Maglev's table. */
  readonly tableSize?: number
}

export interface Placement {
  owner(key: Key): number
  /** Calls `take` with each node in the key's order of preference, until `take` returns true. */
  prefer(key: Key, take: (node: number) => boolean): void
  /** The memory that the placement uses, not counting the nodes themselves. */
  readonly bytes: number
  /**
   * The ranges of hash positions with the node that owns each; undefined if the strategy has no circle or lookup table.
   */
  readonly spans?: Spans
  position?(key: Key): number
}

export function placementOf(nodes: readonly RingNode[], hash: Hash, settings: Settings): Placement {
  const { strategy } = settings
  switch (strategy) {
    case 'ring':
      return new VirtualNodes(nodes, hash, settings.virtualNodes!)
    case 'ketama':
      return new Ketama(nodes)
    case 'rendezvous':
      return new Rendezvous(nodes, hash)
    case 'jump':
      return new Jump(nodes, hash)
    case 'maglev':
      return new Maglev(nodes, hash, settings.tableSize!)
    default:
      strategy satisfies never
      throw new RingError('bad-option', `there is no strategy ${formatValue(strategy)}`)
  }
}
