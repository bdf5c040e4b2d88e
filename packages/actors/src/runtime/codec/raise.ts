// The way of a value out of a frame: from a plain tree with marks (`marks.ts`) back to what was sent.
//
// Works in place: the tree was made by decoding, so nobody else holds it, and plain parts of it are already the value.
// Not so bytes, which are views of what was decoded, until they are copied here; they stand behind a mark always.
// Invariants: objects are numbered in the order in which `lower.ts` entered them, each before what it holds, so a mark
// that refers to one always finds it; a property is defined, never assigned, where its key could reach a prototype. The
// tree is trusted, as it comes from this process or was scanned (wire-scan.ts): a mark that makes no sense is a bug
// here, not an attack. With `names`, it is of the wire dialect, and the system's kinds stand in it in words
// (core/values/wire-form.ts).

import { BehaviorUnavailable } from '../../core/errors.ts'
import { define, isName } from '../../core/values/names.ts'
import { type Native, nativeTagged } from '../../core/values/natives.ts'
import { sealedTravel } from '../../core/values/sealed.ts'
import { codecNamed, type TravelKind } from '../../core/values/sendable.ts'
import { fromWire, type WireNames } from '../../core/values/wire-form.ts'
import {
  AGAIN,
  BIG,
  ENTRIES,
  ESCAPED,
  isMark,
  isNamedArray,
  KIND,
  MARKED,
  MINUS_ZERO,
  NATIVE,
  ODD_STRING,
} from './marks.ts'

const BYTES = `${NATIVE}u8`

type Kinds = readonly TravelKind<unknown>[]

/** Whether a tree needs raising. Any other is the value itself. */
export function hasMarks(tree: unknown): tree is [mark: string, root: unknown] {
  return Array.isArray(tree) && tree[0] === MARKED
}

/** Raises one tree; `to` gets the value. */
export class Raising {
  /** How many instances of classes it has made. */
  instances = 0
  readonly #kinds: Kinds
  readonly #to: unknown
  readonly #names: WireNames | undefined
  /** By number: what each object of the value has become. */
  readonly #made: unknown[] = []

  constructor(kinds: Kinds, to: unknown, names: WireNames | undefined) {
    this.#kinds = kinds
    this.#to = to
    this.#names = names
  }

  value(node: unknown): unknown {
    if (typeof node !== 'object' || node === null) return node
    if (Array.isArray(node)) return isMark(node[0]) ? this.#marked(node as [string, ...unknown[]]) : this.#items(node)
    this.#made.push(node)
    const object = node as Record<string, unknown>
    for (const key in object) {
      const value = object[key]
      if (typeof value === 'object' && value !== null) object[key] = this.value(value)
    }
    return object
  }

  #items(items: unknown[]): unknown[] {
    this.#made.push(items)
    return this.#each(items)
  }

  #each(items: unknown[]): unknown[] {
    for (let i = 0; i < items.length; i++) {
      const item = items[i]
      if (typeof item === 'object' && item !== null) items[i] = this.value(item)
    }
    return items
  }

  #marked(node: [string, ...unknown[]]): unknown {
    const [mark, first] = node
    switch (mark) {
      case ESCAPED:
        node.shift()
        return this.#items(node)
      case AGAIN:
        return this.#made[first as number]
      case KIND:
        return this.#kind(first as number | string, node[2])
      case ENTRIES:
        return this.#entries(node)
      case MINUS_ZERO:
        return -0
      case ODD_STRING:
        return JSON.parse(first as string)
      case BIG:
        return bigOf(first as string)
      default:
        node.shift()
        return this.#native(known(mark.slice(NATIVE.length)), node)
    }
  }

  #kind(name: number | string, packed: unknown): unknown {
    const kind = typeof name === 'number' ? this.#kinds[name] : codecNamed(name)
    if (kind === undefined) {
      throw new BehaviorUnavailable(
        `the codec '${name}' is not known on this thread; call codec() at the top level of a module that the behavior's module imports`,
      )
    }
    this.instances++
    const number = this.#made.push(undefined) - 1
    if (kind === sealedTravel && (packed as unknown[])[0] === BYTES) {
      const sealed = sealedTravel.unpack((packed as unknown[])[1], this.#to) // a copy
      this.#made.push(sealed.bytes)
      return (this.#made[number] = sealed)
    }
    let plain = this.value(packed)
    if (this.#names !== undefined && kind.wire !== undefined) plain = fromWire(kind.wire, plain, this.#names)
    return (this.#made[number] = kind.unpack(plain, this.#to))
  }

  #entries(node: unknown[]): object {
    if (isNamedArray(node)) return this.#named(node)
    const object = {}
    this.#made.push(object)
    for (let i = 1; i < node.length; i += 2) define(object, this.value(node[i]) as string, this.value(node[i + 1]))
    return object
  }

  /** Another process may have written what no array is: no index makes it longer than it has items. */
  #named(node: unknown[]): unknown[] {
    const items: unknown[] = []
    this.#made.push(items)
    for (let i = 3; i < node.length - 2; i += 2) {
      const key = this.value(node[i]) as string
      const value = this.value(node[i + 1])
      if (key === String(items.length)) items.push(value)
      else if (isName(key)) define(items, key, value)
    }
    return items
  }

  #native(native: Native, parts: unknown[]): object {
    const number = this.#made.push(undefined) - 1
    if (!native.deep) {
      const [first] = parts
      if (ArrayBuffer.isView(first)) parts[0] = new Uint8Array(first as Uint8Array)
      return (this.#made[number] = native.make(parts))
    }
    const empty = native.empty?.(parts, textOf)
    this.#made[number] = empty
    return (this.#made[number] = native.fill(empty, this.#each(parts)))
  }
}

/** A text among parts that have not been raised. */
function textOf(part: unknown): string {
  if (Array.isArray(part) && part[0] === ODD_STRING) return JSON.parse(part[1] as string) as string
  return typeof part === 'string' ? part : ''
}

function known(tag: string): Native {
  const native = nativeTagged(tag)
  if (native !== undefined) return native
  throw new BehaviorUnavailable(`this Node.js has no kind of value that is sent as '${tag}': a newer one has sent it`)
}

function bigOf(digits: string): bigint {
  return digits.startsWith('-') ? -BigInt(`0x${digits.slice(1)}`) : BigInt(`0x${digits}`)
}
