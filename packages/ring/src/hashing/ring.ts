// The ring: which of its nodes a key belongs to, and what moves when they change. What users hold.
//
// Invariants: a ring never changes: `with` and `without` make another one. The same nodes and options give the same
// owners on every machine and thread, in whatever order the nodes were given (but for jump, which numbers them as they
// come). A lookup makes no object and no bigint, except what a hash from elsewhere makes (xxh64, md5).
import { assigned } from './strategies/bounded-load.ts'
import { description } from './description.ts'
import { hashNamed, type HashName } from './hash/hash.ts'
import type { Key } from './hash/key-bytes.ts'
import { nodesOf, type NodeSpec, type RingNode } from './node.ts'
import { settled, type RingOptions } from './options.ts'
import { placementOf, type Placement, type Settings, type Strategy } from './strategies/placement.ts'
import { planOf, type Plan, type Side } from './plan.ts'
import { preferenceList, Zones } from './preference.ts'
import { RingError, shown } from './ring-error.ts'

/**
 * Says which node each key belongs to. When nodes come and go, few keys move. A ring never changes: `with` and
 * `without` make another one.
 */
export interface Ring {
  /** The nodes, sorted by id; with `'jump'`, in the given order. */
  readonly nodes: readonly RingNode[]
  /** The strategy that it was made with. */
  readonly strategy: Strategy
  /** The hash that it was made with. */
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
  /** What moves from this ring to the next one. */
  plan(next: Ring): Plan
  /** Strategy, options, memory, and each node's share of the keys, as lines to read. */
  describe(): string
}

/**
 * Makes a ring: `ring(['a', 'b', { id: 'c', weight: 2, zone: 'east' }]).owner('user-42')`. It needs no system. Throws a
 * RingError if a node or an option is wrong.
 */
export function ring(nodes: readonly NodeSpec[], options: RingOptions = {}): Ring {
  const settings = settled(options)
  return new PlacedRing(nodesOf(nodes, settings.strategy === 'jump'), settings)
}

const BOUND = 1.25

class PlacedRing implements Ring, Side {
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
      throw new RingError('bad-count', `owners(key, count) takes a whole number, 1 or more, and not ${shown(count)}`)
    return preferenceList(this.#placement, this.#zones, key, count).map(node => this.#ids[node]!)
  }
  assign<K extends Key>(keys: Iterable<K>, { bound = BOUND }: { readonly bound?: number } = {}): Map<K, string> {
    const list = [...keys]
    const hash = hashNamed(this.hash)
    const owners = assigned(list, this.nodes, { placement: this.#placement, hash, bound })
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
      if (at < 0) throw new RingError('unknown-node', `there is no node ${shown(id)} to take out of this ring`)
      const last = left.pop()!
      if (at < left.length) left[at] = last // its number goes to the last, as jump has it; the others sort anyway
    }
    return ring(left.map(spec), this.#settings)
  }

  plan(next: Ring): Plan {
    if (next instanceof PlacedRing) return planOf(this, next)
    throw new RingError('bad-option', `plan(next) takes another ring, made by ring(), and not ${shown(next)}`)
  }
  describe(): string {
    return description(this.nodes, this.#settings, this.#placement)
  }
}

/** A node as it can be given again. */
function spec({ id, weight, zone }: RingNode): NodeSpec {
  return zone === undefined ? { id, weight } : { id, weight, zone }
}
