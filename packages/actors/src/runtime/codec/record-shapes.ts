// Record shapes: the keys of recurring objects are stored once for the whole process, in a table that all threads
// share, and each frame names them by number. This says which shapes have a number.
//
// Invariants:
// - A number means one shape, on every thread, for ever: it is the shape's position in the table. No lock, nobody waits.
// - Whoever reads a frame can read every shape in it: shapes are published before the frame that uses them is.
// - A shape has only keys that can be assigned, and that a map could carry too (`isPlainKey`).
// - Keys that users make up (ids, dates) fill neither the table nor memory: a shape must recur before it gets a number,
//   the more often the fuller the table is, and what is remembered about candidates is bounded and dropped as a whole.

import { type Fields, isPlainKey } from './fields.ts'
import type { SharedTable } from './shared-table.ts'

/** A program with more recurring shapes is better off with maps. */
export const MOST_SHAPES = 1024
/** Wider objects are mostly dictionaries, and never worth a shape. */
const MAX_KEYS = 24
/** Of all keys of a shape, as JSON. */
const MAX_SHAPE_CHARS = 512
const FIRST_RECURRENCE = 4
/** Each time the table grows by this, shapes must recur twice as often to get in. */
const DOUBLING = 128
/** Of all candidates together: each is a node of the key tree, of a hundred bytes or two. */
const MAX_CANDIDATE_KEYS = 8192

/** One key on the path to a shape. The child taken last is tried first: most streams have few shapes. */
class KeyNode {
  lastKey: string | undefined = undefined
  lastChild: KeyNode | undefined = undefined
  children: Map<string, KeyNode> | undefined = undefined
  /** The number of the shape that ends here, or -1. */
  shape = -1
  /** How often that shape has come without a number. */
  count = 0
}

export class RecordShapes {
  readonly #table: SharedTable
  /** By number, as far as this thread has read the table. */
  readonly #keys: (readonly string[])[] = []
  #root = new KeyNode()
  #nodes = 0
  /** How many of the nodes lead to shapes with a number, at least. */
  #numberedNodes = 0
  #isFull = false

  constructor(table: SharedTable) {
    this.#table = table
  }

  /** How many keys this thread remembers, of shapes and of candidates. */
  get size(): number {
    return this.#nodes
  }

  keysOf(shape: number): readonly string[] {
    if (shape >= this.#keys.length) this.#readTable()
    return this.#keys[shape]!
  }

  /** The number of the shape that these fields have, up to `length`; or -1. */
  find(fields: Fields, length = fields.length): number {
    const shape = this.#lookUp(fields, length)
    return shape < 0 && this.#readTable() ? this.#lookUp(fields, length) : shape
  }

  /** The same, but a shape that has recurred often enough gets a number. */
  assign(fields: Fields): number {
    const shape = this.find(fields)
    if (shape >= 0 || fields.length > 2 * MAX_KEYS || this.#isFull) return shape
    if (this.#nodes - this.#numberedNodes > MAX_CANDIDATE_KEYS) this.#dropCandidates()
    const keys = fields.filter((_, i) => i % 2 === 0) as string[]
    if (keys.some(key => key.length > MAX_SHAPE_CHARS)) return -1
    if (++this.#insert(keys).count < FIRST_RECURRENCE << (this.#keys.length / DOUBLING)) return -1
    const text = JSON.stringify(keys)
    if (text.length > MAX_SHAPE_CHARS || !keys.every(isPlainKey)) return -1
    this.#isFull = this.#keys.length >= MOST_SHAPES || this.#table.tryIntern(text) < 0
    return this.find(fields)
  }

  #lookUp(fields: Fields, length: number): number {
    let node = this.#root
    for (let i = 0; i < length; i += 2) {
      const key = fields[i] as string
      if (node.lastKey !== key) {
        const child = node.children?.get(key)
        if (child === undefined) return -1
        node.lastKey = key
        node.lastChild = child
      }
      node = node.lastChild!
    }
    return node.shape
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

  /** Takes in the shapes that have been published since. Gives whether there were any. */
  #readTable(): boolean {
    const known = this.#keys.length
    const length = Math.min(this.#table.length, MOST_SHAPES)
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
