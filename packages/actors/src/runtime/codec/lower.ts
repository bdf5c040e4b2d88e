// The way of a value into a frame: one walk turns anything that may travel into tokens (`tokens.ts`) of a plain tree
// with marks (`marks.ts`).
//
// Refuses exactly what the copy within a thread refuses, with the same path, because both are a Walk. Each getter runs
// once. msgpackr meets nothing but primitives and bytes: no class of the user's, no toJSON, and none of its own
// extensions, which are global to the module and could be somebody else's.
//
// Invariant: objects are numbered in the order of `enter`, which is the order in which `raise.ts` meets them again.

import type { Native } from '../../core/values/natives.ts'
import { Sealed } from '../../core/values/sealed.ts'
import { codecNamed, describe, type TravelKind } from '../../core/values/sendable.ts'
import { isPlainText } from '../../core/values/texts.ts'
import { Walk } from '../../core/values/walk.ts'
import { toWire, type WireNames } from '../../core/values/wire-form.ts'
import { type Fields, fieldsOf, isPlainKey } from './fields.ts'
import { AGAIN, BIG, ENTRIES, ESCAPED, isMark, KIND, MINUS_ZERO, NATIVE, ODD_STRING } from './marks.ts'
import type { RecordShapes } from './record-shapes.ts'
import { Tokens } from './tokens.ts'

/** What the tokens are for: the threads of this process, which share shapes, or another process. */
export type Dialect = { readonly shapes: RecordShapes } | { readonly names: WireNames }

/** Stands between two walks, so that no value is kept alive. */
const NO_TOKENS = new Tokens()

export class Lowering extends Walk {
  readonly #kinds: readonly TravelKind<unknown>[]
  readonly #from: unknown
  readonly #dialect: Dialect
  readonly #shapes: RecordShapes | undefined
  readonly #names: WireNames | undefined
  #tokens = NO_TOKENS
  /**
   * How many sealed values are within each other in what was lowered last, at most; or in what that was lowered within.
   */
  sealed = 0
  /** Whether it has what another node's scan bounds by more than its bytes: patterns, large bigints. */
  delicate = false

  /** `from` is handed to each kind's `pack`: whose values these are. */
  constructor(kinds: readonly TravelKind<unknown>[], from: unknown, dialect: Dialect) {
    super()
    this.#kinds = kinds
    this.#from = from
    this.#dialect = dialect
    this.#shapes = 'shapes' in dialect ? dialect.shapes : undefined
    this.#names = 'names' in dialect ? dialect.names : undefined
  }

  /** The tokens of `value`. `fields`: it is a plain object, and has been read already. Throws NotSendable. */
  lower(value: unknown, fields?: Fields): Tokens {
    if (this.#tokens !== NO_TOKENS) return this.#lowerWithin(value, fields)
    const tokens = (this.#tokens = new Tokens())
    this.sealed = 0
    this.delicate = false
    this.depth = 0
    try {
      if (fields === undefined) this.visit(value)
      else this.plain(value as object, fields)
      return tokens
    } finally {
      this.forget(0)
      this.#tokens = NO_TOKENS
    }
  }

  /** A getter or a codec of the user's packs another value, as it sends something. */
  #lowerWithin(value: unknown, fields: Fields | undefined): Tokens {
    const within = new Lowering(this.#kinds, this.#from, this.#dialect)
    const tokens = within.lower(value, fields)
    this.sealed = Math.max(this.sealed, within.sealed)
    this.delicate ||= within.delicate
    return tokens
  }

  protected override visit(value: unknown): void {
    if (isLeaf(value)) this.#tokens.leaf(value)
    else this.#other(value)
  }
  /** The same one step down. A leaf cannot be refused, so it needs no path. */
  #child(depth: number, at: string | number, value: unknown): void {
    if (isLeaf(value)) return this.#tokens.leaf(value)
    this.step(depth, at)
    this.#other(value)
  }

  #other(value: unknown): void {
    if (typeof value === 'object') return this.#object(value!)
    if (typeof value === 'number') return this.#tokens.mark(MINUS_ZERO, 0)
    if (typeof value === 'string') return this.#mark(ODD_STRING, JSON.stringify(value))
    if (typeof value === 'bigint') return this.#bigint(value)
    throw this.refusal(describe(value))
  }

  /** A mark with one leaf. */
  #mark(name: string, part: unknown): void {
    this.#tokens.mark(name, 1)
    this.#tokens.leaf(part)
  }

  #bigint(value: bigint): void {
    if (BigInt.asIntN(64, value) === value || BigInt.asUintN(64, value) === value) return this.#tokens.leaf(value)
    this.delicate = true
    this.#mark(BIG, value.toString(16))
  }

  #object(value: object): void {
    const known = this.met(value)
    if (known !== undefined) return this.#mark(AGAIN, known)
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype === Object.prototype || prototype === null) this.plain(value)
    else if (prototype === Array.prototype && Array.isArray(value)) this.array(value)
    else this.special(value, prototype)
  }

  protected override plain(from: object, given?: Fields): void {
    this.enter(from, this.count)
    const { depth } = this
    const fields = given ?? fieldsOf(from)
    const tokens = this.#tokens
    const shape = this.#shapes?.assign(fields) ?? -1
    if (shape >= 0) tokens.record(shape)
    else if (hasPlainKeys(fields)) tokens.map(fields.length / 2)
    else {
      tokens.mark(ENTRIES, fields.length)
      return this.#entries(depth, fields)
    }
    for (let i = 0; i < fields.length; i += 2) {
      if (shape < 0) tokens.leaf(fields[i])
      this.#child(depth, fields[i] as string, fields[i + 1])
    }
  }

  /** Each key travels like any string. */
  #entries(depth: number, fields: Fields): void {
    for (let i = 0; i < fields.length; i += 2) {
      this.visit(fields[i])
      this.#child(depth, fields[i] as string, fields[i + 1])
    }
  }

  protected override array(from: unknown[]): void {
    this.enter(from, this.count)
    const { depth } = this
    const { items, named } = this.arrayParts(from)
    if (named !== undefined) return this.#named(depth, items, named)
    if (items.length > 0 && isMark(items[0])) this.#tokens.mark(ESCAPED, items.length)
    else if (areLeaves(items)) return this.#tokens.leaves(items)
    else this.#tokens.array(items.length)
    for (let i = 0; i < items.length; i++) this.#child(depth, i, items[i])
  }

  /** An array with names, as entries: an earlier release reads an object of them, which has all that the array has. */
  #named(depth: number, items: unknown[], named: Fields): void {
    const length = ['length', items.length]
    this.#tokens.mark(ENTRIES, 2 * length.length + 2 * items.length + named.length)
    this.#entries(depth, length)
    for (const [i, item] of items.entries()) {
      this.#tokens.leaf(String(i))
      this.#child(depth, i, item)
    }
    this.#entries(depth, named)
    this.#entries(depth, length)
  }

  protected override kind(value: object, kind: TravelKind<unknown>): void {
    const number = this.#kinds.indexOf(kind)
    // what no frame can carry says so itself
    if (number < 0 && kind.tag !== '' && codecNamed(kind.tag) !== kind) {
      throw this.refusal(`a ${kind.tag} (there is no system where this goes)`)
    }
    const ordinal = this.count
    this.enterPending(value)
    let plain: unknown
    try {
      plain = kind.pack(value, this.#from)
    } catch (error) {
      throw this.located(error)
    }
    if (value instanceof Sealed) this.sealed = Math.max(this.sealed, value.levels)
    if (this.#names !== undefined && kind.wire !== undefined) plain = toWire(kind.wire, plain, this.#names)
    this.#tokens.mark(KIND, 2)
    this.#tokens.leaf(number < 0 ? kind.tag : number)
    this.packed(plain)
    this.settle(value, ordinal)
  }

  protected override native(value: object, native: Native): void {
    const parts = this.apart(value, native.name, native.parts)
    if (native.name === 'RegExp') this.delicate = true
    const ordinal = this.count
    if (native.deep && native.empty === undefined) this.enterPending(value)
    else this.enter(value, ordinal)
    this.#tokens.mark(NATIVE + native.tag, parts.length)
    if (!native.deep) return parts.forEach(part => this.#tokens.leaf(part))
    this.parts(parts, native)
    if (native.empty === undefined) this.settle(value, ordinal)
  }

  protected override attempt(value: unknown): void {
    const tokens = this.#tokens
    const before = tokens.list.length
    super.attempt(value, () => {
      tokens.truncate(before)
      tokens.leaf(undefined)
    })
  }
}

/** Whether msgpack carries it as it is, with no mark. */
function isLeaf(value: unknown): boolean {
  if (typeof value === 'string') return isPlainText(value)
  if (typeof value === 'number') return value !== 0 || 1 / value > 0
  return typeof value === 'boolean' || value === null || value === undefined
}

function areLeaves(items: unknown[]): boolean {
  for (let i = 0; i < items.length; i++) if (!isLeaf(items[i])) return false
  return true
}

function hasPlainKeys(fields: Fields): boolean {
  for (let i = 0; i < fields.length; i += 2) if (!isPlainKey(fields[i] as string)) return false
  return true
}
