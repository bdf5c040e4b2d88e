// Encodes stored values as JSON text, with the tags that doors use (client/tags.ts). Stores add $text and $object for
// strings that a database cannot hold, $codec for users' classes, $native for the other built-in types, and $ref.
//
// Invariants:
// - A value is read back as a message would deliver it, with its keys in order, except that an object which occurs
//   twice becomes two. Anything else is refused with its path.
// - The text has no NUL and no half of a surrogate pair, not even escaped, so PostgreSQL can cast it to `jsonb`.
// - This is a stored format: only add to it.
import { decoderOf, decodeTree, type TagDecoder, TAGS, typeOf } from '../client/tags.ts'
import { InvalidCall } from '../core/errors.ts'
import { nameOn, partsOf } from '../core/values/names.ts'
import { localPrototypeOf, type Native, nativeOf, nativeTagged } from '../core/values/natives.ts'
import { isMarkedPlain, ownProperties } from '../core/values/plain.ts'
import { codecNamed, describe, serializerOf, formatKey } from '../core/values/sendable.ts'
import { MAX_HOLES } from '../core/values/walk.ts'
import type { JsonText } from './contract.ts'
import { NotStorable } from './errors.ts'
import { isText } from './names.ts'
import { parseJson } from '../client/parse-json.ts'

/** The maximum length of one stored value's JSON text. */
export const MAX_VALUE_CHARS: number = 16 * 2 ** 20
/** The maximum nesting of a value. One level takes up to three in JSON, and SQLite's JSON functions accept 1,000. */
const MAX_DEPTH = 256
/** The maximum number of steps that a NotStorable error shows of the path to the offending part. */
const MAX_SHOWN_STEPS = 24

/**
 * How deep, and through how many parts, the check for plain JSON goes. A string counts once for each 256 characters. So
 * a cycle, or a small graph that expands to a huge text, is left to the encoder, which stops at its limits.
 */
const MAX_PLAIN_DEPTH = 16
const MAX_PLAIN_VALUES = 200_000
/** What `JSON.stringify` writes for a NUL and for half a surrogate pair. */
const ESCAPED_NON_TEXT = /\\u(?:0000|d[89a-f])/
/** Short text that JSON need not escape. This test takes a fraction of the time of `JSON.stringify`. */
const TEXT_NEEDING_NO_JSON_ESCAPE = /^[\w $.:@/-]{0,64}$/

/** Lets values hold refs to persistent actors and their groups. */
export interface RefHooks {
  /** Returns the permanent name of a ref to a persistent actor or group, such as `[group, key]`, or else undefined. */
  nameOf(value: object): readonly string[] | undefined
  /** Rebuilds a ref from the name that `nameOf` has returned. */
  refTo(name: readonly string[]): unknown
}

/** Encodes a value for storage. Throws NotStorable, whose message calls the value `root`, such as `state`. */
export function encode(value: unknown, refs?: RefHooks, root = 'value'): JsonText {
  if (isPlainJson(value, { left: MAX_PLAIN_VALUES }, 0)) {
    const text = JSON.stringify(value)
    if (text.length <= MAX_VALUE_CHARS && !ESCAPED_NON_TEXT.test(text)) return text
  }
  const encoder = new Encoder(refs, root)
  encoder.write(value)
  return encoder.text
}

/** True if the value needs no tag, apart from its strings. `JSON.stringify` then writes it, several times as fast. */
function isPlainJson(value: unknown, budget: { left: number }, depth: number): boolean {
  if (typeof value === 'string') return (budget.left -= value.length >> 8) >= 0
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0)
  if (typeof value !== 'object') return typeof value === 'boolean'
  if (value === null) return true
  const isArray = Array.isArray(value)
  if (depth >= MAX_PLAIN_DEPTH || Object.getPrototypeOf(value) !== (isArray ? Array.prototype : Object.prototype))
    return false
  if (--budget.left < 0 || 'toJSON' in value) return false
  if (isArray) {
    // Rejects arrays with named properties; the loop rejects holes. `Object.keys` would make a string of each index.
    if ((budget.left -= value.length) < 0 || Object.values(value).length !== value.length) return false
    for (let at = 0; at < value.length; at++) if (!isPlainJson(value[at], budget, depth + 1)) return false
  } else {
    let isFirst = true
    for (const key in value) {
      // an object whose only key starts with `$` would be mistaken for one of the stored format's type tags
      if (isFirst && key.startsWith('$') && Object.keys(value).length === 1) return false
      isFirst = false
      budget.left -= 1 + (key.length >> 8)
      if (!isPlainJson((value as Record<string, unknown>)[key], budget, depth + 1)) return false
    }
  }
  return budget.left >= 0
}

/** Decodes a stored value. Throws InvalidCall if it needs a codec, ref hooks or a tag that this program lacks. */
export function decode(text: JsonText, refs?: RefHooks): unknown {
  const value = parseJson(text)
  // skip the walk if there is no tag; match only `"$`, as an operator's `jsonb` functions may have changed the spacing
  return text.includes('"$') ? decodeTree(value, Infinity, tag => storedDecoderOf(tag, refs)) : value
}

/**
 * Decodes a value for an operator, without the user's code. `standIn` makes what is shown for a ref, for an instance of
 * a user's class, and for a form of a newer release.
 */
export function decodeForDisplay(text: JsonText, standIn: (name: string, content: unknown) => unknown): unknown {
  const refs = { nameOf: () => undefined, refTo: (name: readonly string[]) => standIn('Ref', name.join('/')) }
  return decodeTree(parseJson(text), Infinity, tag => (content: never) => {
    try {
      return tag === '$codec' ? standIn(content[0], content[1]) : storedDecoderOf(tag, refs)(content)
    } catch {
      return standIn(tag.slice(1), content)
    }
  })
}

/** One step of the path in an error message: a property, an index, or a function that formats the step on demand. */
type Step = string | number | (() => string)

class Encoder {
  text = ''
  readonly #refs: RefHooks | undefined
  readonly #root: string
  /** The stack of objects being encoded, outermost first. `#steps` has the path step from each to its current child. */
  readonly #holders: object[] = []
  readonly #steps: Step[] = []

  constructor(refs: RefHooks | undefined, root: string) {
    this.#refs = refs
    this.#root = root
  }

  write(value: unknown): void {
    switch (typeof value) {
      case 'string':
        this.text += stringText(value)
        break
      case 'number':
        this.text += Number.isFinite(value) && !Object.is(value, -0) ? String(value) : taggedText(value)
        break
      case 'boolean':
        this.text += String(value)
        break
      case 'undefined':
      case 'bigint':
        this.text += taggedText(value)
        break
      case 'object':
        if (value === null) this.text += 'null'
        else this.#object(value)
        break
      case 'function':
      case 'symbol':
        throw this.#refusal(describe(value))
    }
    if (this.text.length > MAX_VALUE_CHARS) {
      throw this.#cycle() ?? new NotStorable(this.#root, '', `longer than ${MAX_VALUE_CHARS} characters as JSON`)
    }
  }

  #object(value: object): void {
    const prototype = Object.getPrototypeOf(value) as object | null
    if (prototype === Object.prototype || prototype === null) return this.#record(value as Record<string, unknown>)
    if (prototype === Array.prototype && Array.isArray(value)) return this.#array(value)

    const name = this.#refs?.nameOf(value)
    if (name !== undefined) return this.#tagged('$ref', () => this.#list(value, name, () => ''))
    const kind = serializerOf(value)
    if (kind !== undefined) {
      // Every release that shares the store must be able to load the value.
      if (kind.isOwn) throw this.#refusal(`a ${kind.tag}`)
      // Troupe's own types (other refs, channels, deferred replies) end with their process, so they cannot be stored
      if (codecNamed(kind.tag) !== kind)
        throw this.#refusal(`${describe(value)} that lasts only as long as its process`)
      return this.#tagged('$codec', () => this.#list(value, [kind.tag, kind.pack(value, undefined)], () => ''))
    }
    const native = nativeOf(value, prototype)
    if (native !== undefined) return this.#native(value, native)

    const home = localPrototypeOf(prototype)
    if (home === Object.prototype) return this.#record(value as Record<string, unknown>)
    if (home === Array.prototype && Array.isArray(value)) return this.#array(value)
    if ((isMarkedPlain(value) || this.#holders.some(isMarkedPlain)) && ownProperties(value, prototype) !== undefined)
      return Array.isArray(value) ? this.#array(value) : this.#record(value as Record<string, unknown>)
    throw this.#refusal(`${describe(value)} without a codec`)
  }

  #record(record: Record<string, unknown>): void {
    const keys = Object.keys(record)
    if (!keys.every(isText)) {
      const parts = keys.flatMap(key => [key, record[key]])
      return this.#tagged('$object', () => this.#pairs(record, parts, at => formatKey(keys[at >> 1]!)))
    }
    this.text += '{'
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at]!
      // a sole key that starts with $ is escaped with another $, so that it is not mistaken for a tag
      const written = keys.length === 1 && key.startsWith('$') ? `$${key}` : key
      this.text += `${at === 0 ? '' : ','}${stringText(written)}:`
      this.#child(record, key, record[key])
    }
    this.text += '}'
  }

  #array(array: unknown[]): void {
    const parts = partsOf(array, MAX_HOLES)
    if (parts === undefined) throw this.#refusal(`a sparse array of length ${array.length}`)
    if (parts.named !== undefined) {
      throw this.#refusal('a named property of an array', formatKey(parts.named[0] as string))
    }
    this.#list(array, parts.items)
  }

  #native(value: object, native: Native): void {
    const extra = native.whole ? undefined : nameOn(value)
    if (extra !== undefined) throw this.#refusal(`a named property of a ${native.name}`, formatKey(extra))
    let parts: unknown[]
    try {
      parts = native.parts(value)
    } catch (error) {
      throw error instanceof TypeError ? this.#refusal(`no usable ${native.name}`) : error
    }
    const stepTo = (at: number): string => (native.deep ? native.step(parts, at) : '')
    switch (native.name) {
      case 'Date':
        this.text += `{"$date":"${Number.isNaN(parts[0]) ? '' : new Date(parts[0] as number).toISOString()}"}`
        break
      case 'Uint8Array': {
        const { buffer, byteOffset, length } = parts[0] as Uint8Array
        // more bytes than these would only delay the refusal for size
        const bytes = Buffer.from(buffer, byteOffset, Math.min(length, MAX_VALUE_CHARS))
        this.text += `{"$bytes":"${bytes.toString('base64')}"}`
        break
      }
      case 'Map':
        return this.#tagged(TAGS.get('Map')![0], () => this.#pairs(value, parts, stepTo))
      case 'Set':
        return this.#tagged(TAGS.get('Set')![0], () => this.#list(value, parts, stepTo))
      default:
        this.text += `{"$native":["${native.tag}"`
        for (const [at, part] of parts.entries()) {
          this.text += ','
          if (native.deep && native.optional?.(at) === true) this.#optionalChild(value, part)
          else this.#child(value, () => stepTo(at), part)
        }
        this.text += ']}'
    }
  }

  #tagged(tag: string, writeContent: () => void): void {
    this.text += `{"${tag}":`
    writeContent()
    this.text += '}'
  }

  #list(holder: object, items: readonly unknown[], stepTo?: (at: number) => string): void {
    this.text += '['
    for (let at = 0; at < items.length; at++) {
      if (at > 0) this.text += ','
      this.#child(holder, stepTo === undefined ? at : () => stepTo(at), items[at])
    }
    this.text += ']'
  }

  /** Writes keys and values, which alternate in `parts`, as a list of pairs. */
  #pairs(holder: object, parts: readonly unknown[], stepTo: (at: number) => string): void {
    this.text += '['
    for (let at = 0; at < parts.length; at += 2) {
      if (at > 0) this.text += ','
      this.#list(holder, [parts[at], parts[at + 1]], half => stepTo(at + half))
    }
    this.text += ']'
  }

  #child(holder: object, step: Step, value: unknown): void {
    this.#holders.push(holder)
    this.#steps.push(step)
    if (this.#steps.length > MAX_DEPTH)
      throw this.#cycle() ?? this.#refusal(`nested more than ${MAX_DEPTH} levels deep`)
    this.write(value)
    this.#holders.pop()
    this.#steps.pop()
  }

  /** Writes a property of an Error. As in a message, one that cannot be stored, such as a socket, becomes undefined. */
  #optionalChild(holder: object, value: unknown): void {
    const { text } = this
    const depth = this.#steps.length
    try {
      const leadsBack = value === holder || this.#holders.includes(value as object) || this.#holders.includes(holder)
      this.#child(holder, '', leadsBack && typeof value === 'object' ? undefined : value)
    } catch (error) {
      if (!(error instanceof NotStorable)) throw error
      this.#holders.length = this.#steps.length = depth
      this.text = text
      this.write(undefined)
    }
  }

  /**
   * Returns the error for a circular reference, if there is one. It is called only once the depth or size limit is hit,
   * which every cycle does, so other values pay nothing for the check.
   */
  #cycle(): NotStorable | undefined {
    const depth = this.#holders.findIndex((holder, at) => this.#holders.indexOf(holder) < at)
    if (depth < 0) return undefined
    this.#steps.length = depth
    return this.#refusal('a reference to an object that holds it')
  }

  #refusal(what: string, lastStep = ''): NotStorable {
    const steps = this.#steps.slice(0, MAX_SHOWN_STEPS).map(step => {
      if (typeof step === 'function') return step()
      return typeof step === 'number' ? `[${step}]` : formatKey(step)
    })
    return new NotStorable(this.#root, steps.join('') + (this.#steps.length > MAX_SHOWN_STEPS ? '…' : lastStep), what)
  }
}

function stringText(text: string): string {
  if (TEXT_NEEDING_NO_JSON_ESCAPE.test(text)) return `"${text}"`
  return isText(text) ? JSON.stringify(text) : `{"$text":${JSON.stringify(JSON.stringify(text))}}`
}

/** Writes a value that has a tag and no members. */
function taggedText(value: unknown): string {
  const [tag, , contentOf] = TAGS.get(typeOf(value))!
  return `{"${tag}":${JSON.stringify(contentOf!(value as never))}}`
}

const STORE_DECODERS = new Map<string, TagDecoder>([
  ['$bigint', BigInt], // without the limit on digits that protects a door
  ['$text', JSON.parse],
  ['$object', Object.fromEntries],
  ['$native', fromNative],
  ['$codec', fromCodec],
])

function storedDecoderOf(tag: string, refs: RefHooks | undefined): TagDecoder {
  const decoder = STORE_DECODERS.get(tag) ?? decoderOf(tag)
  if (decoder !== undefined) return decoder
  if (tag !== '$ref') throw unknownForm(tag)
  if (refs === undefined) throw new InvalidCall('a stored value holds a ref, which cannot be read here')
  return name => refs.refTo(name)
}

function fromCodec([name, packed]: [string, unknown]): unknown {
  const kind = codecNamed(name)
  if (kind !== undefined) return kind.unpack(packed, undefined)
  throw new InvalidCall(`a stored value needs the codec '${name}'; call codec() for its class before it is read`)
}

function fromNative([tag, ...parts]: [string, ...unknown[]]): object {
  const native = nativeTagged(tag)
  if (native === undefined) throw unknownForm(`$native ${tag}`)
  return native.deep ? native.fill(native.empty?.(parts, String), parts) : native.make(parts)
}

// The error for an unknown tag. Read as a plain object instead, the value would be stored again as one, and lost.
function unknownForm(form: string): InvalidCall {
  return new InvalidCall(`a stored value has the form ${JSON.stringify(form)}, which needs a newer Troupe or Node.js`)
}
