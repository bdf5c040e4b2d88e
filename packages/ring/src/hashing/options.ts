// What a ring is made with, checked and filled in.
//
// Invariant: an option that a strategy does not have is an error and not ignored: whoever sets it believes that it does
// something, and a ring that differs from the others' by an option sends keys to the wrong nodes in silence.
import { hashNamed, type HashName } from './hash/hash.ts'
import type { Settings, Strategy } from './strategies/placement.ts'
import { RingError, shown } from './ring-error.ts'

/** The options of `ring`. */
export interface RingOptions {
  /** How keys are placed. docs/ring.md compares the strategies. @default `'ring'` */
  readonly strategy?: Strategy
  /**
   * The hash that places keys and nodes. `'ketama'` takes only `'md5'`.
   * @default `'murmur3'`, with `'ketama'` `'md5'`
   */
  readonly hash?: HashName
  /**
   * How many points a node of weight 1 has on the circle, for `'ring'` only. More points spread keys more evenly and
   * use more memory. If you change the unit of all weights, divide this by the same factor, and no key moves.
   * @default 160
   */
  readonly virtualNodes?: number
  /**
   * The size of the table, a prime number up to 2^24, for `'maglev'` only. Use 100 places for each node to spread keys
   * evenly to a percent.
   * @default 65,537
   */
  readonly tableSize?: number
}

const STRATEGIES: readonly Strategy[] = ['ring', 'ketama', 'rendezvous', 'jump', 'maglev']
const NAMES = ['strategy', 'hash', 'virtualNodes', 'tableSize']
const VIRTUAL_NODES = 160
const TABLE_SIZE = 65_537
const LARGEST_TABLE = 2 ** 24

export function settled(options: RingOptions): Settings {
  for (const name of Object.keys(options)) if (!NAMES.includes(name)) throw wrong(`there is no option ${shown(name)}`)
  const { strategy = 'ring', virtualNodes, tableSize } = options
  if (!STRATEGIES.includes(strategy))
    throw wrong(`there is no strategy ${shown(strategy)}: use one of ${STRATEGIES.join(', ')}`)
  const hash = hashNamed(options.hash ?? (strategy === 'ketama' ? 'md5' : 'murmur3')).name
  if (strategy === 'ketama' && hash !== 'md5')
    throw wrong(`ketama always uses MD5: leave out hash, or set it to 'md5', and not to ${shown(hash)}`)
  if (virtualNodes !== undefined && strategy !== 'ring')
    throw wrong(`virtualNodes works only with the strategy 'ring', and not with ${shown(strategy)}`)
  if (tableSize !== undefined && strategy !== 'maglev')
    throw wrong(`tableSize works only with the strategy 'maglev', and not with ${shown(strategy)}`)
  switch (strategy) {
    case 'ring':
      return { strategy, hash, virtualNodes: counted(virtualNodes ?? VIRTUAL_NODES) }
    case 'maglev':
      return { strategy, hash, tableSize: primed(tableSize ?? TABLE_SIZE) }
    case 'ketama':
    case 'rendezvous':
    case 'jump':
      return { strategy, hash }
    default:
      return strategy satisfies never
  }
}

function counted(virtualNodes: number): number {
  if (typeof virtualNodes === 'number' && virtualNodes > 0 && virtualNodes < Infinity) return virtualNodes
  throw wrong(`virtualNodes is a number above 0, not ${shown(virtualNodes)}`)
}

/** A table whose size is no prime has places that some nodes never come to. */
function primed(size: number): number {
  let prime = Number.isInteger(size) && size >= 2 && size <= LARGEST_TABLE
  for (let factor = 2; prime && factor * factor <= size; factor++) prime = size % factor !== 0
  if (prime) return size
  throw wrong(`tableSize is a prime number up to ${LARGEST_TABLE}, such as ${TABLE_SIZE}, and ${shown(size)} is not`)
}

const wrong = (text: string): RingError => new RingError('bad-option', text)
