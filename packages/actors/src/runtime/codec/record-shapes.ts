// Assigns numbers to record shapes, which are the key lists of recurring objects. A shape is stored once in a table
// that all threads share, and frames refer to it by number.
//
// Invariants:
// - A shape's number is its position in the table, so it is permanent and equal on all threads. No lock is needed.
// - A shape is published before any frame that uses it.
// - A shape has only keys that can be assigned, and that a map could also carry (`isPlainKey`).
// - Generated keys (ids, dates) fill neither the table nor memory. A shape must recur to get a number, more often as
//   the table fills. The set of candidates is bounded and is dropped as a whole.

import { type Fields, isPlainKey } from './fields.ts'
import type { SharedTable } from './shared-table.ts'

/**
 * The maximum number of shapes (key lists) that get a number. Objects of further shapes are encoded with their keys.
 */
export const MAX_SHAPES = 1024
/** Objects with more keys than this are usually dictionaries, so their key list never gets a shape number. */
const MAX_KEYS = 24
/** The maximum length of a shape's key list as JSON. */
const MAX_SHAPE_CHARS = 512
const FIRST_RECURRENCE = 4
/**
 * For every this many shapes (key lists of objects) in the table, a new one must be seen twice as often to be added.
 */
const SHAPES_PER_DOUBLING = 128
/**
 * The limit on keys tracked for shapes (key lists of objects) that are too rare yet to get a number. Beyond it they are
 * dropped: each takes 100 to 200 bytes.
 */
const MAX_CANDIDATE_KEYS = 8192

/** A node of the trie of keys. The last child used is tried first, because most streams have few shapes. */
export class KeyNode {
  lastKey: string | undefined = undefined
  lastChild: KeyNode | undefined = undefined
  children: Map<string, KeyNode> | undefined = undefined
  /** The shape number of the key list that ends at this trie node, or -1 if it has none. */
  shape = -1
  /**
   * How often the key list that ends at this node was seen. It gets a shape number once it has recurred often enough.
   */
  count = 0

  child(key: string): KeyNode | undefined {
    return this.lastKey === key ? this.lastChild : this.#otherChild(key)
  }
  #otherChild(key: string): KeyNode | undefined {
    const child = this.children?.get(key)
    if (child === undefined) return undefined
    this.lastKey = key
    return (this.lastChild = child)
  }
}

export class RecordShapes {
  readonly #table: SharedTable
  /** The keys of each shape by number, as far as this thread has read the table. */
  readonly #keys: (readonly string[])[] = []
  #root = new KeyNode()
  #nodes = 0
  /**
   * A lower bound on the trie nodes of key lists that have a number. The other nodes count towards MAX_CANDIDATE_KEYS.
   */
  #numberedNodes = 0
  #isFull = false

  constructor(table: SharedTable) {
    this.#table = table
  }

  /** The number of nodes in this thread's trie of objects' key lists, whether those have been given a number or not. */
  get size(): number {
    return this.#nodes
  }

  /** The root of the trie, for a caller that follows the keys while it reads them. */
  get root(): KeyNode {
    return this.#root
  }

  keysOf(shape: number): readonly string[] {
    if (shape >= this.#keys.length) this.readTable()
    return this.#keys[shape]!
  }

  /** Returns the shape number of the keys in `fields` (key, value, key, value …), or -1 if they have none. */
  find(fields: Fields): number {
    const shape = this.#lookUp(fields)
    return shape < 0 && this.readTable() ? this.#lookUp(fields) : shape
  }

  /** Returns the shape number of an object's keys, or -1. Assigns a new number if they have recurred often enough. */
  assign(fields: Fields): number {
    const shape = this.find(fields)
    if (shape >= 0 || fields.length > 2 * MAX_KEYS || this.#isFull) return shape
    if (this.#nodes - this.#numberedNodes > MAX_CANDIDATE_KEYS) this.#dropCandidates()
    const keys = fields.filter((_, i) => i % 2 === 0) as string[]
    if (keys.some(key => key.length > MAX_SHAPE_CHARS)) return -1
    if (++this.#insert(keys).count < FIRST_RECURRENCE << (this.#keys.length / SHAPES_PER_DOUBLING)) return -1
    const text = JSON.stringify(keys)
    if (text.length > MAX_SHAPE_CHARS || !keys.every(isPlainKey)) return -1
    this.#isFull = this.#keys.length >= MAX_SHAPES || this.#table.tryIntern(text) < 0
    return this.find(fields)
  }

  #lookUp(fields: Fields): number {
    let node: KeyNode | undefined = this.#root
    for (let i = 0; i < fields.length && node !== undefined; i += 2) node = node.child(fields[i] as string)
    return node?.shape ?? -1
  }

  #insert(keys: readonly string[]): KeyNode {
    let node = this.#root
    for (const key of keys) {
      const children = (node.children ??= new Map<string, KeyNode>())
      if (!children.has(key)) {
        children.set(key, new KeyNode())
        this.#nodes++
      }
      node = children.get(key)!
    }
    return node
  }

  /** Loads the shapes that were published since the last call. Returns true if there were any. */
  readTable(): boolean {
    const known = this.#keys.length
    const length = Math.min(this.#table.length, MAX_SHAPES)
    for (let shape = known; shape < length; shape++) {
      this.#keys.push(JSON.parse(this.#table.text(shape)) as string[])
      this.#number(shape)
    }
    return length > known
  }
  #number(shape: number): void {
    const before = this.#nodes
    this.#insert(this.#keys[shape]!).shape = shape
    this.#numberedNodes += this.#nodes - before
  }

  #dropCandidates(): void {
    this.#root = new KeyNode()
    this.#nodes = this.#numberedNodes = 0
    for (let shape = 0; shape < this.#keys.length; shape++) this.#number(shape)
  }
}
