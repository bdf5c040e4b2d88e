// Text that several people write at the same time, by Yjs: a field like the others, for programs that install it.
//
// Invariants: what Yjs says of a change goes out once, as what was touched. Updates may come late, twice, or in any
// order: what builds on something that has not come yet waits inside the document. A document writes under a number of
// its own, made of its first event here, of which there is only one: so simulations can be replayed. Positions
// count the characters of `value`; Yjs also counts an editor's embeds, such as pictures, which `value` leaves out.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import type * as Yjs from 'yjs'
import { murmur3OfText } from '../hashing/hash/murmur3.ts'
import { Field, FILL, GIVE, ISEMPTY, ISSET, PEN, SWEEP, TAKE, type Theirs } from './field.ts'
import { kindOfField } from './mergeable.ts'

const KIND = 'text'
/** Who has made a change: somebody on this copy, or others. */
const [OURS, THEIRS] = ['ours', 'theirs']

let yjs: typeof Yjs | undefined
/** The same module that the program gets when it imports Yjs: two of them would not know each other's objects. */
function load(): typeof Yjs {
  if (yjs !== undefined) return yjs
  let url: string
  try {
    url = import.meta.resolve('yjs')
  } catch {
    throw new TypeError("text() needs the package 'yjs', which is not installed: npm install yjs")
  }
  return (yjs = createRequire(import.meta.url)(fileURLToPath(url)) as typeof Yjs)
}

/** Text that several people write at the same time: what `text()` makes. */
export class Text extends Field<string, readonly Uint8Array[]> {
  readonly kind = KIND
  readonly #doc: Yjs.Doc
  #touched: Uint8Array[] = []
  /** The writer whose number the document has. */
  #writer: string | undefined
  /** Undefined: not known since the last update from elsewhere. */
  #hasEmbeds: boolean | undefined = false
  constructor() {
    super()
    this.#doc = new (load().Doc)()
    this.#doc.on('update', (update: Uint8Array, by: unknown) => {
      // also what Yjs changes by itself, as when it deletes needless formatting after an update
      if (by !== THEIRS && this[PEN].tells) this.#touched.push(update)
    })
  }
  get value(): string {
    return this.#doc.getText().toJSON()
  }
  /** Changes only what is different, so that what others write elsewhere in it stays. */
  set value(given: string) {
    const [now, next] = [this.value, this.#accepted(given)]
    if (now === next) return
    const [start, end] = sameEnds(now, next)
    this.#replace(start, now.length - start - end, next.slice(start, next.length - end))
  }
  /** Half of a surrogate pair becomes U+FFFD, as in any UTF-8. */
  insert(at: number, text: string): void {
    this.#check(at)
    if (text !== '') this.#replace(at, 0, this.#accepted(text))
  }
  delete(at: number, length: number): void {
    this.#check(at)
    this.#check(at + length)
    if (length > 0) this.#replace(at, length, '')
  }
  /** Yjs sends UTF-8, so the other replicas would get another text than one that is not well formed. */
  #accepted(text: string): string {
    if (typeof text !== 'string')
      throw new TypeError(`a text takes a string, not ${text === null ? 'null' : typeof text}`)
    return this[PEN].values.accept(text).toWellFormed()
  }
  #check(at: number): void {
    const length = this.#mixed ? this.value.length : this.#doc.getText().length
    if (!(Number.isInteger(at) && at >= 0 && at <= length))
      throw new RangeError(`there is no place ${at} in a text of ${length} characters`)
  }
  /** Whether there are embeds between its characters. */
  get #mixed(): boolean {
    return (this.#hasEmbeds ??= this.#doc.getText().length !== this.value.length)
  }
  /** Embeds stay, also between characters that are deleted. */
  #replace(at: number, length: number, inserted: string): void {
    const spans: readonly Span[] = this.#mixed ? spansOf(this.#doc.getText(), at, length) : [[at, length]]
    this.#change(text => {
      for (const span of spans.toReversed()) text.delete(...span)
      text.insert(spans[0]![0], inserted)
    })
  }
  /**
   * For an editor with a document of Yjs: the update that it lacks. `vector` is its `encodeStateVector(doc)`; without
   * it, the update has everything. The text is the document's `getText()`.
   */
  since(vector?: Uint8Array): Uint8Array {
    return load().encodeStateAsUpdate(this.#doc, vector)
  }
  /** Takes in an update of such an editor. Throws if it is none. */
  apply(given: Uint8Array): void {
    if (typeof given !== 'object' || given === null) throw new TypeError('an update of a text is a Uint8Array')
    const update = new Uint8Array(this[PEN].values.accept(given))
    checkUpdate(update)
    this.#begin()
    this.#hasEmbeds = undefined
    load().applyUpdate(this.#doc, update, OURS)
    // what builds on something that has not come changes nothing here yet, and may do so on another copy
    const { pendingStructs, pendingDs } = this.#doc.store
    if ((pendingStructs ?? pendingDs) !== null && this[PEN].tells) this.#touched.push(update)
  }
  plain(): string {
    return this.value
  }
  clear(): void {
    if (this[ISSET]) this.#change(text => text.delete(0, text.length))
  }
  #change(change: (text: Yjs.Text) => void): void {
    this.#begin()
    this.#doc.transact(() => change(this.#doc.getText()), OURS)
  }
  #begin(): void {
    const event = this[PEN].event()
    // what state() has written has the same number on all replicas, so none may go on with it
    if (this.#writer !== event[0]) this.#doc.clientID = murmur3OfText(encodeURIComponent(event.join(' ')), 0) >>> 0
    this.#writer = event[0]
  }

  get [ISSET](): boolean {
    return this.#doc.getText().length > 0
  }
  /** Yjs keeps a little of all that was ever deleted. */
  get [ISEMPTY](): boolean {
    const { clients, pendingStructs, pendingDs } = this.#doc.store
    return clients.size === 0 && pendingStructs === null && pendingDs === null
  }
  [FILL](text: string): void {
    this.value = text
  }
  [GIVE](what: 'all' | 'touched'): readonly Uint8Array[] | undefined {
    if (what === 'all') return [this.since()]
    const touched = this.#touched
    this.#touched = []
    return touched.length === 0 ? undefined : [load().mergeUpdates(touched)]
  }
  [TAKE]({ data }: Theirs): void {
    for (const update of (data ?? []) as readonly Uint8Array[]) {
      this.#hasEmbeds = undefined
      try {
        load().applyUpdate(this.#doc, update, THEIRS)
      } catch (error) {
        this[PEN].values.warn('an update of a text could not be merged', error)
      }
    }
  }
  [SWEEP](): boolean {
    return false
  }
}

/** Text that several people write at the same time: `body.insert(0, 'Dear ')`, `body.value`. It needs the package `yjs`. */
export function text(): Text {
  return new Text()
}
kindOfField(KIND, text)

/**
 * Yjs trusts an update. It would apply half of one that is cut off; and after one with an empty piece, or with a piece
 * that builds on itself, it could not encode the document any more.
 */
function checkUpdate(update: Uint8Array): void {
  const { decodeUpdate, ID, Item } = load()
  const { structs, ds } = decodeUpdate(update)
  const isSound = (struct: (typeof structs)[number]): boolean => {
    const { client, clock } = struct.id
    const bases: unknown[] = struct instanceof Item ? [struct.origin, struct.rightOrigin, struct.parent] : []
    return struct.length > 0 && !bases.some(id => id instanceof ID && id.client === client && id.clock >= clock)
  }
  if (!structs.every(isSound) || [...ds.clients.values()].flat().some(({ len }) => len === 0))
    throw new TypeError('this update of a text is damaged')
}

/** A position as Yjs counts, and a length. */
type Span = readonly [at: number, length: number]

/** Where so many characters of `value` lie between the embeds, in order. For a length of 0: where to insert. */
function spansOf(text: Yjs.Text, at: number, length: number): Span[] {
  const spans: Span[] = []
  let [characters, embeds] = [0, 0]
  for (const { insert } of text.toDelta() as readonly { readonly insert: unknown }[]) {
    if (typeof insert !== 'string') {
      embeds++
      continue
    }
    const [from, to] = [Math.max(at, characters), Math.min(at + length, characters + insert.length)]
    if (from < to || (length === 0 && from === to)) spans.push([from + embeds, to - from])
    characters += insert.length
  }
  return spans.length === 0 ? [[0, 0]] : spans
}

/** How many characters are the same at the start and at the end, without half of a pair. */
function sameEnds(a: string, b: string): [start: number, end: number] {
  const most = Math.min(a.length, b.length)
  let start = 0
  while (start < most && a[start] === b[start]) start++
  if (isFirstHalf(a, start - 1)) start--
  let end = 0
  while (end < most - start && a.at(-1 - end) === b.at(-1 - end)) end++
  if (isFirstHalf(a, a.length - end - 1) || isFirstHalf(b, b.length - end - 1)) end--
  return [start, Math.max(0, end)]
}
function isFirstHalf(text: string, at: number): boolean {
  const unit = text.charCodeAt(at)
  return unit >= 0xd800 && unit < 0xdc00
}
