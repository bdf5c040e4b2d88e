// Writes a user's value as JavaScript text of a limited length, and removes passwords from error messages.
//
// Invariants:
// - The work is bounded by the limit, and not by the size of the value.
// - No getter, `toJSON` or custom inspector of the user's runs.
import { ActorRef } from '../core/actors/ref.ts'
import { decodeForDisplay } from '../store/values.ts'
import type { ValueText } from './views.ts'

/** The text of a value that may not be shown. */
export const HIDDEN: ValueText = { text: null, truncated: false }

const MAX_DEPTH = 32
/** A list or object that fits into this many characters is written on one line. */
const MAX_LINE_CHARS = 72
const MAX_SHOWN_BYTES = 32

/** Writes `value` in at most `maxChars` characters. With 0, it is hidden. */
export function valueText(value: unknown, maxChars: number): ValueText {
  if (maxChars <= 0) return HIDDEN
  const writer = new ValueWriter(maxChars)
  const text = writer.write(value, '')
  return { text: text.slice(0, maxChars).toWellFormed(), truncated: text.length > maxChars || writer.isCut }
}

/** A placeholder for a stored value that only the user's program can decode. It is displayed as `name(content)`. */
class StoredValuePlaceholder {
  readonly name: string
  readonly content: unknown

  constructor(name: string, content: unknown) {
    this.name = name
    this.content = content
  }
}
/** Decodes stored JSON for display, so that an operator sees values and not the store's type tags. */
export const decodeStoredJson = (json: string): unknown =>
  decodeForDisplay(json, (name, content) => new StoredValuePlaceholder(name, content))

/** Cuts a user's text at `maxChars`, with a mark. */
export function clip(text: string, maxChars: number): string {
  return text.length <= maxChars ? text : `${text.slice(0, maxChars).toWellFormed()}…`
}

/** Removes the logins from the URLs in a text. Drivers put them into their errors. */
export function withoutLogins(text: string): string {
  return text
    .replaceAll(/:\/\/[^\s/]{1,500}@/g, '://…@')
    .replaceAll(/(password|(?<!fencing)token|secret)=[^\s&]+/gi, '$1=…')
}

/** Prepares a log text or an error for operators. It removes logins first, as a cut could hide the end of one. */
export function shownText(text: string, maxChars: number): string {
  return clip(withoutLogins(text.slice(0, 2 * maxChars)), maxChars)
}

class ValueWriter {
  #left: number
  readonly #parents = new Set<object>()
  isCut = false

  constructor(maxChars: number) {
    this.#left = maxChars
  }

  write(value: unknown, indent: string): string {
    if (typeof value === 'string') return this.#spend(JSON.stringify(value.slice(0, Math.max(0, this.#left) + 1)))
    if (typeof value === 'bigint') return this.#spend(`${value}n`)
    if (typeof value === 'function') return this.#spend('[function]')
    if (typeof value !== 'object' || value === null) return this.#spend(String(value))
    if (this.#parents.has(value)) return this.#spend('[circular]')
    if (this.#parents.size >= MAX_DEPTH) return this.#cut()
    this.#parents.add(value)
    try {
      return this.#writeObject(value, indent)
    } catch {
      return this.#spend('[unreadable]') // a proxy, or an object that only looks like a Map
    } finally {
      this.#parents.delete(value)
    }
  }

  #writeObject(value: object, indent: string): string {
    const inner = `${indent}  `
    const item = (one: unknown): string => this.write(one, inner)
    if (value instanceof ActorRef) return this.#spend(`Ref(${JSON.stringify(value.id)})`)
    if (value instanceof StoredValuePlaceholder)
      return `${this.#spend(value.name)}(${this.write(value.content, indent)})`
    if (value instanceof URL) return `URL(${item(value.href)})`
    if (Array.isArray(value)) return this.#list('[', value as unknown[], item, ']', indent)
    if (ArrayBuffer.isView(value)) return this.#spend(bytesText(value))
    switch (Object.prototype.toString.call(value).slice(8, -1)) {
      case 'Date':
        return this.#spend(`Date(${(value as Date).toJSON()})`)
      case 'RegExp':
        return this.#spend(`/${(value as RegExp).source}/`)
      case 'Error':
        return `${this.#spend((value as Error).name)}(${item((value as Error).message)})`
      case 'Set':
        return this.#list(`Set(${(value as Set<unknown>).size}) {`, value as Set<unknown>, item, '}', indent)
      case 'Map': {
        const map = value as Map<unknown, unknown>
        return this.#list(`Map(${map.size}) {`, map, ([key, one]) => `${item(key)} => ${item(one)}`, '}', indent)
      }
      default: {
        const field = (key: string): string => {
          const name = /^[a-z_$][\w$]{0,99}$/i.test(key) ? this.#spend(key) : item(key)
          const { value: one, get } = Object.getOwnPropertyDescriptor(value, key) as { value: unknown; get: unknown }
          return `${name}: ${get === undefined ? item(one) : '[getter]'}`
        }
        return this.#list(`${classOf(value)}{`, Object.keys(value), field, '}', indent)
      }
    }
  }

  #list<T>(open: string, items: Iterable<T>, write: (item: T) => string, close: string, indent: string): string {
    const texts: string[] = []
    for (const item of items) {
      if (this.#left <= 0) {
        texts.push(this.#cut())
        break
      }
      this.#left -= 2
      texts.push(write(item))
    }
    if (texts.length === 0) return open + close
    const line = close === ']' ? `[${texts.join(', ')}]` : `${open} ${texts.join(', ')} }`
    if (line.length <= MAX_LINE_CHARS && !line.includes('\n')) return line
    return `${open}\n${texts.map(text => `${indent}  ${text}`).join(',\n')}\n${indent}${close}`
  }
  #spend(text: string): string {
    this.#left -= text.length
    return text
  }
  #cut(): string {
    this.isCut = true
    return '…'
  }
}

function classOf(value: object): string {
  const name: unknown = (Object.getPrototypeOf(value) as object | null)?.constructor?.name
  return typeof name === 'string' && name !== 'Object' && name !== '' ? `${name} ` : ''
}
function bytesText({ buffer, byteOffset, byteLength, constructor }: ArrayBufferView): string {
  const shown = new Uint8Array(buffer, byteOffset, Math.min(byteLength, MAX_SHOWN_BYTES))
  const hex = Array.from(shown, byte => byte.toString(16).padStart(2, '0')).join(' ')
  return `${constructor.name}(${byteLength} bytes: ${hex}${byteLength > MAX_SHOWN_BYTES ? ' …' : ''})`
}
