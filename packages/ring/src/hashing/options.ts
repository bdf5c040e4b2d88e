// Validates the options of a ring, and fills in the defaults.
//
// Invariant: an option that the strategy does not support is an error, and is never ignored. The caller expects it to
// have an effect, and a ring whose options differ from its peers' silently sends keys to the wrong nodes.
import { checkOptions } from '@troupe/actors/internal'
import { hashNamed, type HashName } from './hash/hash.ts'
import type { Settings, Strategy } from './strategies/placement.ts'
import { RingError, formatValue } from './ring-error.ts'

/** The options of `ring`. */
export interface RingOptions {
  /** How keys are placed. docs/cluster/ring.md compares the strategies. @default `'ring'` */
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
const RING_OPTION_RULES = { strategy: 'any', hash: 'string', virtualNodes: 'positive', tableSize: 'count' } as const
const VIRTUAL_NODES = 160
const TABLE_SIZE = 65_537
const MAX_TABLE_SIZE = 2 ** 24

/** Throws for an unknown or invalid option, with the RingError that all mistakes with a ring throw. */
export const checkRingOptions: typeof checkOptions = (call, options, rules) => {
  try {
    checkOptions(call, options, rules)
  } catch (error) {
    throw badOption((error as Error).message)
  }
}

export function resolveOptions(options: RingOptions): Settings {
  checkRingOptions('ring', options, RING_OPTION_RULES)
  const { strategy = 'ring', virtualNodes, tableSize } = options
  if (!STRATEGIES.includes(strategy))
    throw badOption(`there is no strategy ${formatValue(strategy)}: use one of ${STRATEGIES.join(', ')}`)
  const hash = hashNamed(options.hash ?? (strategy === 'ketama' ? 'md5' : 'murmur3')).name
  if (strategy === 'ketama' && hash !== 'md5')
    throw badOption(`ketama always uses MD5: leave out hash, or set it to 'md5', and not to ${formatValue(hash)}`)
  if (virtualNodes !== undefined && strategy !== 'ring')
    throw badOption(`virtualNodes works only with the strategy 'ring', and not with ${formatValue(strategy)}`)
  if (tableSize !== undefined && strategy !== 'maglev')
    throw badOption(`tableSize works only with the strategy 'maglev', and not with ${formatValue(strategy)}`)
  switch (strategy) {
    case 'ring':
      return { strategy, hash, virtualNodes: checkVirtualNodes(virtualNodes ?? VIRTUAL_NODES) }
    case 'maglev':
      return { strategy, hash, tableSize: checkTableSize(tableSize ?? TABLE_SIZE) }
    case 'ketama':
    case 'rendezvous':
    case 'jump':
      return { strategy, hash }
    default:
      return strategy satisfies never
  }
}

function checkVirtualNodes(virtualNodes: number): number {
  if (typeof virtualNodes === 'number' && virtualNodes > 0 && virtualNodes < Infinity) return virtualNodes
  throw badOption(`virtualNodes is a number above 0, not ${formatValue(virtualNodes)}`)
}

/** Checks that a Maglev table size is prime. Otherwise some nodes' probe sequences would never reach some slots. */
function checkTableSize(size: number): number {
  let prime = Number.isInteger(size) && size >= 2 && size <= MAX_TABLE_SIZE
  for (let factor = 2; prime && factor * factor <= size; factor++) prime = size % factor !== 0
  if (prime) return size
  throw badOption(
    `tableSize is a prime number up to ${MAX_TABLE_SIZE}, such as ${TABLE_SIZE}, and ${formatValue(size)} is not`,
  )
}

const badOption = (text: string): RingError => new RingError('bad-option', text)
