// An append-only string table that all threads of a process share, for method names, behavior descriptors and record
// shapes. A string's id is its position, so ids are small, dense, permanent and equal on all threads.
// Layout: [used, entries, units] [one word per entry: its string's offset, or 0] [length and UTF-16 units per string].
//
// Invariants:
// - An entry is published by one compare-and-swap, after its string is written. Entries are filled in order.
// - A thread may end at any instruction. That only wastes the space that it had reserved and not published.
// - Entries never change, so each thread caches what it has read.
// - Strings are stored as UTF-16 units, so every string survives exactly, even with lone surrogates.

import { InvalidCall, TroupeError } from '../../core/errors.ts'

const USED = 0
const ENTRIES = 1
const UNITS = 2
const HEADER = 3
/** The number of UTF-16 units in front of each string that hold its length. */
const LENGTH_UNITS = 2
/** Longer strings are read in pieces of this many units, because a call takes a limited number of arguments. */
const READ_CHUNK_UNITS = 4096

export interface TableSize {
  readonly entries: number
  /** The space for all strings together, in UTF-16 units. Each string takes two extra units. */
  readonly units: number
}

export class SharedTable {
  readonly memory: SharedArrayBuffer
  readonly #words: Int32Array
  readonly #units: Uint16Array
  readonly #entries: number
  readonly #texts: string[] = []
  readonly #ids = new Map<string, number>()

  static bytesFor({ entries, units }: TableSize): number {
    return (HEADER + entries) * 4 + (units + (units & 1)) * 2
  }

  static create(size: TableSize): SharedTable {
    const { entries, units } = size
    if (!Number.isInteger(entries) || entries < 1 || !Number.isInteger(units) || units < 1) {
      throw new InvalidCall(`a table of ${entries} entries and ${units} units: both must be whole numbers above 0`)
    }
    const memory = new SharedArrayBuffer(SharedTable.bytesFor(size))
    const words = new Int32Array(memory, 0, HEADER)
    words[ENTRIES] = entries
    words[UNITS] = units
    return new SharedTable(memory)
  }

  /** Opens the table in `memory`, which another thread may have created. */
  constructor(memory: SharedArrayBuffer) {
    const header = new Int32Array(memory, 0, HEADER)
    this.memory = memory
    this.#entries = header[ENTRIES]!
    this.#words = new Int32Array(memory, 0, HEADER + this.#entries)
    this.#units = new Uint16Array(memory, (HEADER + this.#entries) * 4, header[UNITS])
  }

  /** The number of strings published so far. */
  get length(): number {
    this.#catchUp()
    return this.#texts.length
  }

  /** The id of `text`, which is added if it is new. Throws when the table is full. */
  intern(text: string): number {
    const id = this.tryIntern(text)
    if (id < 0) {
      const { length } = this.#texts
      throw new TroupeError(
        'table-full',
        `this system has no room for the name '${text.slice(0, 80)}', as it knows ${length} names of methods or behaviors already (at most ${this.#entries}); do not make such names from data`,
      )
    }
    return id
  }

  /** Returns the id of `text`, and adds it if it is new. Returns -1 if it is new and the table is full. */
  tryIntern(text: string): number {
    const known = this.idOf(text)
    if (known >= 0) return known
    if (this.#texts.length >= this.#entries) return -1
    const at = this.#write(text)
    if (at < 0) return -1
    for (;;) {
      const next = this.#texts.length
      if (next >= this.#entries) return -1
      if (Atomics.compareExchange(this.#words, HEADER + next, 0, at) === 0) {
        this.#keep(text)
        return next
      }
      // Another thread took this entry. If it wrote the same string, use its id. Otherwise try the next entry.
      const theirs = this.idOf(text)
      if (theirs >= 0) return theirs
    }
  }

  /** Returns the id of `text`, or -1 if it is not in the table. */
  idOf(text: string): number {
    const id = this.#ids.get(text)
    if (id !== undefined) return id
    this.#catchUp()
    return this.#ids.get(text) ?? -1
  }

  text(id: number): string {
    const known = this.#texts[id]
    if (known !== undefined) return known
    this.#catchUp()
    const text = this.#texts[id]
    if (text === undefined) throw new InvalidCall(`a shared table has no entry ${id}; it has ${this.#texts.length}`)
    return text
  }

  /** Caches the entries that other threads have published since the last call. */
  #catchUp(): void {
    while (this.#texts.length < this.#entries) {
      const at = Atomics.load(this.#words, HEADER + this.#texts.length)
      if (at === 0) return
      this.#keep(this.#read(at))
    }
  }

  #keep(text: string): void {
    this.#ids.set(text, this.#texts.length)
    this.#texts.push(text)
  }

  /** Writes `text` into unpublished space. Returns its offset plus one, or -1 if there is no room. */
  #write(text: string): number {
    const { length } = text
    const size = LENGTH_UNITS + length
    let used = Atomics.load(this.#words, USED)
    for (;;) {
      if (used + size > this.#units.length) return -1
      const seen = Atomics.compareExchange(this.#words, USED, used, used + size)
      if (seen === used) break
      used = seen
    }
    this.#units[used] = length & 0xffff
    this.#units[used + 1] = length >>> 16
    for (let i = 0; i < length; i++) this.#units[used + LENGTH_UNITS + i] = text.charCodeAt(i)
    return used + 1
  }

  #read(at: number): string {
    const start = at - 1 + LENGTH_UNITS
    const end = start + this.#units[at - 1]! + this.#units[at]! * 0x10000
    let text = ''
    for (let i = start; i < end; i += READ_CHUNK_UNITS) {
      text += String.fromCharCode(...this.#units.subarray(i, Math.min(i + READ_CHUNK_UNITS, end)))
    }
    return text
  }
}
