// The table that numbers the threads of other nodes, in memory that all threads of a process share. It is a hash table
// by node id, with chaining. Any thread adds entries, and only the hub removes them (runtime/hub/ended-nodes.ts).
//
//   free ─ intern ─▶ used ─ mark, three times ─▶ expired ─ remove ─▶ unlinked ─ free ─▶ free
//                     ▲────────── any use ──────────┘
//
// Invariants:
// - A name has at most one entry. It is published by one compare-and-swap on its chain's head, so a thread may end at
//   any instruction.
// - A use and a removal race on one word, so an entry is never removed behind the back of its user.
// - An unlinked entry keeps its name and its link until it is freed, as another thread may be walking over it.

/** The longest `name~incarnation/thread`, in UTF-16 units. */
export const MAX_THREAD_NAME_LENGTH = 128
/** A name is stored behind its length. */
const NAME_UNITS = 1 + MAX_THREAD_NAME_LENGTH
const HEADER_WORDS = 2
const LENGTH = 0
const TAKEN = 1
const ENTRY_BYTES = 3 * 4 + NAME_UNITS * 2

const FREE = 0
const UNLINKED = 1
const USED = 2
const EXPIRED = USED + 3

export class RemoteThreads {
  readonly memory: SharedArrayBuffer
  readonly capacity: number
  readonly #header: Int32Array
  readonly #states: Int32Array
  /** The head of each chain, and from `capacity` on the link of each entry: an index plus one, or 0 at the end. */
  readonly #links: Int32Array
  readonly #names: Uint16Array

  static create(capacity: number): RemoteThreads {
    return new RemoteThreads(new SharedArrayBuffer(HEADER_WORDS * 4 + capacity * ENTRY_BYTES))
  }
  constructor(memory: SharedArrayBuffer) {
    const capacity = (memory.byteLength - HEADER_WORDS * 4) / ENTRY_BYTES
    this.memory = memory
    this.capacity = capacity
    this.#header = new Int32Array(memory, 0, HEADER_WORDS)
    this.#states = new Int32Array(memory, HEADER_WORDS * 4, capacity)
    this.#links = new Int32Array(memory, (HEADER_WORDS + capacity) * 4, 2 * capacity)
    this.#names = new Uint16Array(memory, (HEADER_WORDS + 3 * capacity) * 4)
  }

  /** All indexes that were ever assigned are below this. */
  get length(): number {
    return Atomics.load(this.#header, LENGTH)
  }
  /** The number of entries that are not free. */
  get taken(): number {
    return Atomics.load(this.#header, TAKEN)
  }

  /** Returns the index of a thread's name, which is added if it is new; -1 if there is no room. */
  intern(name: string): number {
    const chain = this.#chainOf(nodeOf(name))
    for (;;) {
      const head = Atomics.load(this.#links, chain)
      for (let at = head - 1; at >= 0; at = this.#next(at))
        if (this.#names[at * NAME_UNITS] === name.length && this.#startsWith(at, name) && this.use(at)) return at
      const index = this.#allocate(name)
      if (index < 0) return -1
      Atomics.store(this.#links, this.capacity + index, head)
      if (Atomics.compareExchange(this.#links, chain, head, index + 1) === head) return index
      this.free(index) // The chain has changed, and may have the name now.
    }
  }
  text(index: number): string {
    this.use(index)
    return this.#nameAt(index)
  }
  /** Lists the entries of a node, the oldest first. This does not count as a use. */
  of(node: string): number[] {
    const prefix = `${node}/`
    const indexes: number[] = []
    for (let at = Atomics.load(this.#links, this.#chainOf(node)) - 1; at >= 0; at = this.#next(at))
      if (this.#startsWith(at, prefix)) indexes.push(at)
    return indexes.reverse()
  }
  /** Clears the marks of an entry. Returns false if it has been removed. */
  use(index: number): boolean {
    for (;;) {
      const state = Atomics.load(this.#states, index)
      if (state <= USED) return state === USED
      Atomics.compareExchange(this.#states, index, state, USED)
    }
  }
  isExpired(index: number): boolean {
    return Atomics.load(this.#states, index) === EXPIRED
  }

  // ── on the hub ────────────────────────────────────────────────────────────────────────────────────────────────

  /** The ids of all nodes that have entries. */
  nodes(): Set<string> {
    const nodes = new Set<string>()
    for (let chain = 0; chain < this.capacity; chain++)
      for (let at = Atomics.load(this.#links, chain) - 1; at >= 0; at = this.#next(at))
        nodes.add(nodeOf(this.#nameAt(at)))
    return nodes
  }
  mark(index: number): void {
    const state = Atomics.load(this.#states, index)
    if (state < EXPIRED) Atomics.compareExchange(this.#states, index, state, state + 1)
  }
  /** Removes an entry if it has expired, and returns whether it has. */
  remove(index: number): boolean {
    if (Atomics.compareExchange(this.#states, index, EXPIRED, UNLINKED) !== EXPIRED) return false
    for (let link = this.#chainOf(nodeOf(this.#nameAt(index))); ;) {
      const linked = Atomics.compareExchange(this.#links, link, index + 1, this.#next(index) + 1) - 1
      if (linked === index) return true
      link = this.capacity + linked
    }
  }
  /** Lets another name have the index of an entry that no thread can reach any more. */
  free(index: number): void {
    Atomics.store(this.#states, index, FREE)
    Atomics.sub(this.#header, TAKEN, 1)
  }

  /** Writes a name into the lowest free entry, so that arrays by thread id stay short. */
  #allocate(name: string): number {
    if (name.length > MAX_THREAD_NAME_LENGTH) return -1
    let index: number
    do index = this.#states.indexOf(FREE, this.taken < this.length ? 0 : this.length)
    while (index >= 0 && Atomics.compareExchange(this.#states, index, FREE, USED) !== FREE)
    if (index < 0) return -1
    Atomics.add(this.#header, TAKEN, 1)
    for (let { length } = this; length <= index; { length } = this)
      Atomics.compareExchange(this.#header, LENGTH, length, index + 1)
    this.#names[index * NAME_UNITS] = name.length
    for (let at = 0; at < name.length; at++) this.#names[index * NAME_UNITS + 1 + at] = name.charCodeAt(at)
    return index
  }
  #next(index: number): number {
    return Atomics.load(this.#links, this.capacity + index) - 1
  }
  #nameAt(index: number): string {
    const start = index * NAME_UNITS + 1
    return String.fromCharCode(...this.#names.subarray(start, start + this.#names[start - 1]!))
  }
  #startsWith(index: number, prefix: string): boolean {
    const start = index * NAME_UNITS + 1
    for (let at = prefix.length - 1; at >= 0; at--) if (this.#names[start + at] !== prefix.charCodeAt(at)) return false
    return this.#names[start - 1]! >= prefix.length
  }
  /** Hashes a node id with FNV-1a. */
  #chainOf(node: string): number {
    let hash = 0x811c9dc5
    for (let at = 0; at < node.length; at++) hash = Math.imul(hash ^ node.charCodeAt(at), 0x01000193)
    return (hash >>> 0) % this.capacity
  }
}

function nodeOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/'))
}
