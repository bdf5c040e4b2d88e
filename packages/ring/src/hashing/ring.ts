// The public hash ring: which node a key belongs to, and which keys move when the nodes change.
//
// Invariants:
// - A ring is immutable: `with` and `without` return a new one.
// - The same nodes and options give the same owners on every machine and thread. The order of the nodes matters only
//   for jump hashing.
// - A lookup allocates no object and no bigint, except inside the hashes xxh64 and md5.
import { assignBounded } from './strategies/bounded-load.ts'
import { describeRing } from './description.ts'
import { hashNamed, type HashName } from './hash/hash.ts'
import type { Key } from './hash/key-bytes.ts'
import { nodesOf, type NodeSpec, type RingNode } from './node.ts'
import { checkRingOptions, resolveOptions, type RingOptions } from './options.ts'
import { placementOf, type Placement, type Settings, type Strategy } from './strategies/placement.ts'
import { planOf, type Plan, type PlannableRing } from './plan.ts'
import { preferenceList, Zones } from './preference.ts'
import { RingError, formatValue } from './ring-error.ts'

/**
 * Maps each key to a node, so that few keys move when nodes join or leave. A ring never changes: `with` and `without`
 * make another one.
 */
export interface Ring {
  /** The nodes, sorted by id; with `'jump'`, in the given order. */
  readonly nodes: readonly RingNode[]
  /** The ring's placement strategy. */
  readonly strategy: Strategy
  /** The ring's hash function. */
  readonly hash: HashName
  /** The id of the node that the key belongs to. */
  owner(key: Key): string
  /**
   * The owner and the next nodes for this key, `count` in all. All differ, and each zone comes once before any comes
   * twice. If there are fewer nodes than `count`, it returns all of them.
   */
  owners(key: Key, count: number): string[]
  /**
   * Gives each key a node so that no node gets more than `bound` times its share, 1.25 by default. The result does not
   * depend on the order of the keys. Throws `infeasible-bound` if the nodes have not enough room together.
   */
  assign<K extends Key>(keys: Iterable<K>, options?: { readonly bound?: number }): Map<K, string>
  /**
   * Where the key is on the circle, from 0 to 2^32 − 1, or in the table of `'maglev'`; `undefined` with `'rendezvous'`
   * and `'jump'`.
   */
  position(key: Key): number | undefined
  /** A ring with these nodes added. Throws `duplicate-node`. */
  with(...nodes: NodeSpec[]): Ring
  /** A ring without these nodes. Throws `unknown-node`, or `no-nodes` for the last one. */
  without(...ids: string[]): Ring
  /** Computes which keys change their node if `next` replaces this ring. */
  plan(next: Ring): Plan
  /** Returns readable text with the strategy, the options, the memory use, and each node's share of the keys. */
  describe(): string
}

/**
 * Makes a ring: `ring(['a', 'b', { id: 'c', weight: 2, zone: 'east' }]).owner('user-42')`. It needs no system. Throws a
 * RingError if a node or an option is wrong.
 */
export function ring(nodes: readonly NodeSpec[], options: RingOptions = {}): Ring {
  const settings = resolveOptions(options)
  return new PlacedRing(nodesOf(nodes, settings.strategy === 'jump'), settings)
}

const DEFAULT_LOAD_BOUND = 1.25

export class PlacedRing implements Ring, PlannableRing {
  readonly nodes: readonly RingNode[]
  readonly #settings: Settings
  readonly #placement: Placement
  readonly #zones: Zones
  readonly #ids: readonly string[]

  constructor(nodes: readonly RingNode[], settings: Settings) {
    this.nodes = Object.freeze(nodes.map(node => Object.freeze(node)))
    this.#settings = settings
    this.#placement = placementOf(nodes, hashNamed(settings.hash), settings)
    this.#zones = new Zones(nodes)
    this.#ids = nodes.map(({ id }) => id)
  }

  /** Returns the arguments of `ring` that make an equal ring. */
  static argumentsOf(from: PlacedRing): Parameters<typeof ring> {
    return [from.nodes.map(spec), from.#settings]
  }

  get strategy(): Strategy {
    return this.#settings.strategy
  }
  get hash(): HashName {
    return this.#settings.hash
  }
  get spans() {
    return this.#placement.spans
  }
  get table(): string {
    const { strategy, hash, tableSize } = this.#settings
    return `${strategy} ${hash} ${tableSize}`
  }

  owner(key: Key): string {
    return this.#ids[this.#placement.owner(key)]!
  }
  owners(key: Key, count: number): string[] {
    if (!(Number.isInteger(count) && count >= 1))
      throw new RingError(
        'bad-count',
        `owners(key, count) takes a whole number, 1 or more, and not ${formatValue(count)}`,
      )
    return preferenceList(this.#placement, this.#zones, key, count).map(node => this.#ids[node]!)
  }
  assign<K extends Key>(keys: Iterable<K>, options: { readonly bound?: number } = {}): Map<K, string> {
    checkRingOptions('assign', options, ['bound'])
    const { bound = DEFAULT_LOAD_BOUND } = options
    const list = [...keys]
    const hash = hashNamed(this.hash)
    const owners = assignBounded(list, this.nodes, { placement: this.#placement, hash, bound })
    return new Map(list.map((key, index) => [key, this.#ids[owners[index]!]!]))
  }
  position(key: Key): number | undefined {
    return this.#placement.position?.(key)
  }

  with(...nodes: NodeSpec[]): Ring {
    return ring([...this.nodes.map(spec), ...nodes], this.#settings)
  }
  without(...ids: string[]): Ring {
    const left = [...this.nodes]
    for (const id of ids) {
      const at = left.findIndex(node => node.id === id)
      if (at < 0) throw new RingError('unknown-node', `there is no node ${formatValue(id)} to take out of this ring`)
      const last = left.pop()!
      // the last node takes the removed node's index, as jump hashing requires; other strategies sort the nodes anyway
      if (at < left.length) left[at] = last
    }
    return ring(left.map(spec), this.#settings)
  }

  plan(next: Ring): Plan {
    if (next instanceof PlacedRing) return Object.assign(new RingPlan(this, next), planOf(this, next))
    throw new RingError('bad-option', `plan(next) takes another ring, made by ring(), and not ${formatValue(next)}`)
  }
  describe(): string {
    return describeRing(this.nodes, this.#settings, this.#placement)
  }
}

/** A plan remembers its two rings, from which a copy is computed again. */
export class RingPlan {
  readonly #rings: [before: Ring, after: Ring]
  constructor(before: Ring, after: Ring) {
    this.#rings = [before, after]
  }
  static ringsOf(plan: RingPlan): [before: Ring, after: Ring] {
    return plan.#rings
  }
}

/** Converts a ring's node back to the form that `ring()` accepts. */
function spec({ id, weight, zone }: RingNode): NodeSpec {
  return zone === undefined ? { id, weight } : { id, weight, zone }
}
