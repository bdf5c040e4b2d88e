// A field for collaborative text, backed by Yjs, for programs that install that package.
//
// Invariants:
// - Each Yjs update goes into exactly one delta.
// - Updates may arrive late, twice or in any order. An update whose dependencies are missing waits inside the document.
// - A document's client id derives from its first event on this replica, which is unique. So simulations can be
//   replayed.
// - Positions count the characters of `value`. Yjs also counts an editor's embeds, such as pictures, which `value`
//   omits.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import type * as Yjs from 'yjs'
import { murmur3OfText } from '../hashing/hash/murmur3.ts'
import { Field, FILL, EXPORT, ISEMPTY, ISSET, WRITER, MERGE, type RemoteField } from './field.ts'
import { registerFieldKind } from './mergeable.ts'

const KIND = 'text'
/** The Yjs transaction origin of a change made on this replica. */
const LOCAL_ORIGIN = 'ours'
/** The Yjs transaction origin of a change merged from another replica. */
const REMOTE_ORIGIN = 'theirs'

let yjs: typeof Yjs | undefined
/**
 * Loads the same Yjs instance that the program imports, since two instances would not recognize each other's objects.
 */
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

/** Text that several people write at the same time. `text()` makes one. */
export class Text extends Field<string, readonly Uint8Array[]> {
  readonly kind = KIND
  readonly #doc: Yjs.Doc
  #touched: Uint8Array[] = []
  /**
   * The writer id from which the Yjs client id was derived. When the writer changes, the document gets a new client id.
   */
  #writer: string | undefined
  /**
   * Caches whether the text has embeds (non-text items such as pictures). Reset to undefined by each external update.
   */
  #hasEmbeds: boolean | undefined = false
  constructor() {
    super()
    this.#doc = new (load().Doc)()
    this.#doc.on('update', (update: Uint8Array, by: unknown) => {
      // includes changes that Yjs makes by itself, as when it deletes redundant formatting after an update
      if (by !== REMOTE_ORIGIN && this[WRITER].isReplicated) this.#touched.push(update)
    })
  }
  get value(): string {
    return this.#doc.getText().toJSON()
  }
  /** Replaces only the part that differs, so that concurrent edits elsewhere in the text survive. */
  set value(given: string) {
    const [now, next] = [this.value, this.#accepted(given)]
    if (now === next) return
    const [start, end] = sameEnds(now, next)
    this.#replace(start, now.length - start - end, next.slice(start, next.length - end))
  }
  /** Inserts text at a position. Half of a surrogate pair becomes U+FFFD, as in any UTF-8. */
  insert(at: number, text: string): void {
    this.#check(at)
    if (text !== '') this.#replace(at, 0, this.#accepted(text))
  }
  delete(at: number, length: number): void {
    this.#check(at)
    this.#check(at + length)
    if (length > 0) this.#replace(at, length, '')
  }
  /**
   * Validates a string and makes it well formed. Yjs sends UTF-8, so other replicas would otherwise get a different
   * text.
   */
  #accepted(text: string): string {
    if (typeof text !== 'string')
      throw new TypeError(`a text takes a string, not ${text === null ? 'null' : typeof text}`)
    return this[WRITER].values.accept(text).toWellFormed()
  }
  #check(at: number): void {
    const length = this.#mixed ? this.value.length : this.#doc.getText().length
    if (!(Number.isInteger(at) && at >= 0 && at <= length))
      throw new RangeError(`there is no place ${at} in a text of ${length} characters`)
  }
  /** True if the text has embeds (non-text items such as pictures), so Yjs positions differ from those in `value`. */
  get #mixed(): boolean {
    return (this.#hasEmbeds ??= this.#doc.getText().length !== this.value.length)
  }
  /** Replaces `length` characters at `at`. Embeds remain, also between deleted characters. */
  #replace(at: number, length: number, inserted: string): void {
    const spans: readonly Span[] = this.#mixed ? spansOf(this.#doc.getText(), at, length) : [[at, length]]
    this.#change(text => {
      for (const span of spans.toReversed()) text.delete(...span)
      text.insert(spans[0]![0], inserted)
    })
  }
  /**
   * Returns the update that an editor's Yjs document lacks. `vector` is the editor's `encodeStateVector(doc)`; without
   * it, the update has everything. The text is the document's `getText()`.
   */
  since(vector?: Uint8Array): Uint8Array {
    return load().encodeStateAsUpdate(this.#doc, vector)
  }
  /** Applies an update from an editor's Yjs document. Throws if it is not a valid update. */
  apply(given: Uint8Array): void {
    if (typeof given !== 'object' || given === null) throw new TypeError('an update of a text is a Uint8Array')
    const update = new Uint8Array(this[WRITER].values.accept(given))
    checkUpdate(update)
    this.#begin()
    this.#hasEmbeds = undefined
    load().applyUpdate(this.#doc, update, LOCAL_ORIGIN)
    // Yjs emits no event for an update whose dependencies are missing, so add it to the delta here: other replicas may
    // be able to apply it
    const { pendingStructs, pendingDs } = this.#doc.store
    if ((pendingStructs ?? pendingDs) !== null && this[WRITER].isReplicated) this.#touched.push(update)
  }
  plain(): string {
    return this.value
  }
  clear(): void {
    if (this[ISSET]) this.#change(text => text.delete(0, text.length))
  }
  #change(change: (text: Yjs.Text) => void): void {
    this.#begin()
    this.#doc.transact(() => change(this.#doc.getText()), LOCAL_ORIGIN)
  }
  #begin(): void {
    const event = this[WRITER].event()
    // initial text has the same Yjs client id on all replicas, so each writer switches to its own id before it edits
    if (this.#writer !== event[0]) this.#doc.clientID = murmur3OfText(encodeURIComponent(event.join(' ')), 0) >>> 0
    this.#writer = event[0]
  }

  get [ISSET](): boolean {
    return this.#doc.getText().length > 0
  }
  /** True only for a text that was never written, because Yjs keeps a trace of everything deleted. */
  override get [ISEMPTY](): boolean {
    const { clients, pendingStructs, pendingDs } = this.#doc.store
    return clients.size === 0 && pendingStructs === null && pendingDs === null
  }
  [FILL](text: string): void {
    this.value = text
  }
  [EXPORT](what: 'all' | 'touched'): readonly Uint8Array[] | undefined {
    if (what === 'all') return [this.since()]
    const touched = this.#touched
    this.#touched = []
    return touched.length === 0 ? undefined : [load().mergeUpdates(touched)]
  }
  [MERGE]({ data }: RemoteField): void {
    for (const update of (data ?? []) as readonly Uint8Array[]) {
      this.#hasEmbeds = undefined
      try {
        load().applyUpdate(this.#doc, update, REMOTE_ORIGIN)
      } catch (error) {
        this[WRITER].values.warn('an update of a text could not be merged', error)
      }
    }
  }
}

/** Text that several people write at the same time: `body.insert(0, 'Dear ')`, `body.value`. It needs the package `yjs`. */
export function text(): Text {
  return new Text()
}
registerFieldKind(KIND, text)

/**
 * Throws for a malformed update, because Yjs does not validate. It would apply half of a truncated update, and could
 * not encode the document again after an empty or self-referencing struct.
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

/** A range of the text: a Yjs position, which counts embeds, and a length. */
type Span = readonly [at: number, length: number]

/**
 * Maps a range of `value` to the Yjs ranges between the embeds, in order. For a length of 0, returns the insertion
 * point.
 */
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

/** Returns the lengths of the common prefix and suffix of two strings, without splitting a surrogate pair. */
function sameEnds(a: string, b: string): [start: number, end: number] {
  const max = Math.min(a.length, b.length)
  let start = 0
  while (start < max && a[start] === b[start]) start++
  if (isFirstHalf(a, start - 1)) start--
  let end = 0
  while (end < max - start && a.at(-1 - end) === b.at(-1 - end)) end++
  if (isFirstHalf(a, a.length - end - 1) || isFirstHalf(b, b.length - end - 1)) end--
  return [start, Math.max(0, end)]
}
function isFirstHalf(text: string, at: number): boolean {
  const unit = text.charCodeAt(at)
  return unit >= 0xd800 && unit < 0xdc00
}
