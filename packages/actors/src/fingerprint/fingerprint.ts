// Hashes a function or a schema together with all that it uses: constants, other functions, classes, and variables of the
// environment. README.md has the rules and their reasons.
//
// Invariants:
// - It calls no function of the program, apart from getters and the traps of proxies.
// - It never throws. What it cannot read is named in `gap`.
import { isCodec, serializerOf } from '../core/values/sendable.ts'
import { messageOf } from '../core/errors.ts'
import { isRecord } from '../core/values/fields.ts'
import { contentOf, isBuiltIn, isObject, isService } from './built-ins.ts'
import { type FunctionSource, parseFunction, type Path } from './function-source.ts'
import { Internals } from './internals.ts'

/** Bound the time for which a thread is blocked. */
const [MAX_FUNCTIONS, MAX_VALUES] = [2_000, 1_000_000]
const LOCAL_TIME = /^([gs]et(FullYear|Month|Date|Day|Hours|Minutes)|to(Locale)?(Date|Time)String|DateTimeFormat)$/
const HIDDEN_PARTS = /^(#|\[\[(TargetFunction|BoundThis|BoundArgs|PrimitiveValue)\]\])/

export interface Fingerprint {
  readonly hash: string
  /** The names and strings in all the code. */
  readonly words: ReadonlySet<string>
  /** The outside variables that hold data, as the code names them. */
  readonly variables: ReadonlySet<string>
  /** The names of the codecs whose classes it covers. */
  readonly codecs: ReadonlySet<string>
  /** Why an equal hash does not prove equal results, if that is known. */
  readonly gap: string | undefined
}

export interface FingerprintOptions {
  /** Leaves out what a generator of random values uses, such as a seed of its process. */
  readonly skipsRandom?: boolean
  readonly sortsKeys?: boolean
}

const sources = new WeakMap<object, FunctionSource | undefined>()
const textOf = (code: object): string => Function.prototype.toString.call(code)

export function fingerprintOf(root: unknown, options: FingerprintOptions = {}): Fingerprint {
  let internals: Internals | undefined
  const written: Written = new Map()
  try {
    // One function may read a cache before the walk has met the one that fills it.
    for (;;) {
      const walk = new Walk(root, options, written, () => (internals ??= new Internals()))
      const fingerprint = walk.run()
      if (!walk.hasFoundWrite) return fingerprint
    }
  } finally {
    internals?.close()
  }
}

/** The names that the code itself writes to: variables by the id of their script, and properties by their object. */
type Written = Map<unknown, Set<PropertyKey>>
/** A value, and the object from which it was read, which is the `this` of a method. */
type Found = readonly [value: unknown, holder?: unknown]

class Walk {
  hasFoundWrite = false
  readonly #root: unknown
  readonly #options: FingerprintOptions
  readonly #written: Written
  readonly #internals: () => Internals
  readonly #queue: Found[]
  readonly #texts: string[] = []
  /** Numbers the objects in the order of their first visit. */
  readonly #numbers = new Map<unknown, number>()
  readonly #receivers = new Map<object, Set<unknown>>()
  readonly #found = { words: new Set<string>(), variables: new Set<string>(), codecs: new Set<string>() }
  #gap: string | undefined = undefined

  constructor(root: unknown, options: FingerprintOptions, written: Written, internals: () => Internals) {
    this.#root = root
    this.#options = options
    this.#written = written
    this.#internals = internals
    this.#queue = [[root]]
  }

  run(): Fingerprint {
    for (const [value, holder] of this.#queue) {
      if (this.#queue.length > MAX_VALUES || this.#receivers.size > MAX_FUNCTIONS) {
        this.#gap = `it reaches more than ${MAX_FUNCTIONS} functions or ${MAX_VALUES} values`
        break
      }
      try {
        this.#visit(value, holder)
      } catch (error) {
        this.#gap ??= `reading what it uses has failed (${messageOf(error)})`
      }
      this.#texts.push(String(this.#queue.length)) // tells whose parts the later values are
    }
    const words = [...this.#found.words]
    const settings = this.#numbers.has(process.env)
      ? words.filter(isSetting).map(name => [name, process.env[name]])
      : []
    const zone = words.some(word => LOCAL_TIME.test(word)) && new Intl.DateTimeFormat().resolvedOptions().timeZone
    if (words.includes('readFileSync')) this.#gap ??= 'it reads a file'
    const hash = process.getBuiltinModule('node:crypto').hash('sha256', JSON.stringify([this.#texts, settings, zone]))
    return { hash, ...this.#found, gap: this.#gap }
  }

  #visit(value: unknown, holder: unknown): void {
    if (!isObject(value)) return void this.#texts.push(`${typeof value} ${String(value)}`)
    const isNew = !this.#numbers.has(value)
    if (isNew) this.#numbers.set(value, this.#numbers.size)
    this.#texts.push(`${Array.isArray(value) ? 'array' : 'object'} ${this.#numbers.get(value)}`)
    if (value === process.env || isService(value)) return
    if (value !== this.#root && isBuiltIn(value)) return void this.#texts.push(String(Reflect.get(value, 'name')))
    if (typeof value === 'function' && rulesOf(value) === undefined) this.#visitCode(value, holder, isNew)
    if (isNew) for (const part of this.#partsOf(value)) this.#queue.push([part])
  }

  #visitCode(code: object, receiver: unknown, isNew: boolean): void {
    if (!sources.has(code)) sources.set(code, parseFunction(textOf(code)))
    const source = sources.get(code)
    const receivers = this.#receivers.get(code) ?? new Set()
    if (isNew) this.#texts.push(source?.syntax ?? textOf(code))
    if (source === undefined) return
    for (const word of source.words) this.#found.words.add(word)
    const isDue = ([root]: Path): boolean => (root === 'this' ? !receivers.has(receiver) : isNew)
    const [writes, reads] = [source.writes.filter(isDue), source.reads.filter(isDue)]
    this.#receivers.set(code, receivers.add(receiver))
    for (const path of writes) this.#noteWrite(code, receiver, path)
    if (this.#options.skipsRandom && code !== this.#root && isRandom(source)) return
    for (const path of reads) {
      const found = this.#resolve(code, receiver, path)
      if (found[0] !== undefined && typeof found[0] !== 'function') this.#found.variables.add(path.join('.'))
      this.#queue.push(found)
    }
  }

  #noteWrite(code: object, receiver: unknown, [root, ...properties]: Path): void {
    const name = properties.pop()
    const owner =
      name === undefined ? this.#internals().scriptOf(code) : this.#resolve(code, receiver, [root, ...properties])[0]
    const names = this.#written.get(owner) ?? new Set()
    if (owner === undefined || names.has(name ?? root)) return
    this.#written.set(owner, names.add(name ?? root))
    this.hasFoundWrite = true
  }

  /** Follows a path for as long as each step narrows what the code can read. */
  #resolve(code: object, receiver: unknown, [root, ...properties]: Path): Found {
    let found: Found = [root === 'this' ? receiver : this.#variable(code, root)]
    for (const name of properties) {
      const [holder] = found
      if (!isObject(holder) || rulesOf(holder) !== undefined) break
      if (this.#written.get(holder)?.has(name)) return [undefined]
      if (holder === process && name !== 'env' && name !== 'argv') break
      const owner = ownerOf(holder, name)
      if (owner !== holder && isBuiltIn(owner)) break
      const { get } = Reflect.getOwnPropertyDescriptor(owner, name) ?? {}
      if (get !== undefined && owner !== holder) return [get, holder]
      const value = name.startsWith('#') ? this.#internals().of(holder).get(name) : propertyOf(holder, name)
      if (name.startsWith('#') && value === undefined) break
      if (typeof value === 'function' && (isService(holder) || isBuiltIn(holder))) break
      found = [value, holder]
    }
    return found
  }

  #variable(code: object, name: string): unknown {
    const internals = this.#internals()
    if (this.#written.get(internals.scriptOf(code))?.has(name)) return undefined
    return propertyOf(internals.scopeWith(code, name) ?? globalThis, name)
  }

  #partsOf(value: object): unknown[] {
    const serializer = serializerOf(value)
    // A ref or a channel leads to its whole system.
    if (serializer !== undefined && !isCodec(serializer)) return [serializer.tag]
    const content = contentOf(value) ?? rulesOf(value)
    if (content !== undefined) return content
    if (Array.isArray(value)) return value
    if (isRecord(value)) return this.#propertiesOf(value)
    const prototype = Reflect.getPrototypeOf(value)
    if (typeof value !== 'function' && isBuiltIn(prototype)) return []
    const isPlainFunction = sources.get(value) !== undefined && !textOf(value).startsWith('class')
    const hidden = isPlainFunction ? [] : [...this.#internals().of(value)].filter(([name]) => HIDDEN_PARTS.test(name))
    const instances = Reflect.getOwnPropertyDescriptor(value, 'prototype')?.value as object | undefined
    const codec = instances && serializerOf(instances)
    if (codec) this.#found.codecs.add(codec.tag)
    return [
      ...this.#propertiesOf(value),
      ...hidden.filter(([name]) => !this.#written.get(value)?.has(name)),
      ...(instances ? this.#propertiesOf(instances) : []),
      ...(codec ? [propertyOf(codec, 'pack'), propertyOf(codec, 'unpack')] : []),
      !isPlainFunction &&
        (typeof value === 'function' || !isClassPrototype(prototype) ? prototype : prototype.constructor),
    ]
  }

  #propertiesOf(value: object): unknown[] {
    const names = Object.keys(value).filter(name => !this.#written.get(value)?.has(name))
    return (this.#options.sortsKeys ? names.toSorted() : names).flatMap(name => {
      propertyOf(value, name) // A lazy getter replaces itself when it is first read, which may have happened or not.
      const descriptor = Reflect.getOwnPropertyDescriptor(value, name)
      return [name, descriptor?.get ?? descriptor?.value]
    })
  }
}

/** A shell sets `_` to the command. */
const isSetting = (name: string): boolean => name !== '_' && Object.hasOwn(process.env, name)

function isRandom({ words, buildsRecord }: FunctionSource): boolean {
  return !buildsRecord && words.values().some(word => /random/i.test(word))
}

function isClassPrototype(prototype: object | null): prototype is object {
  return prototype !== null && Object.hasOwn(prototype, 'constructor')
}

/** Zod keeps the rules of a schema apart from its methods and caches. */
function rulesOf(value: object): unknown[] | undefined {
  if (typeof value === 'function') return /^\$?Zod[A-Z]/.test(value.name) ? [value.name] : undefined
  const zod = Reflect.getOwnPropertyDescriptor(value, '_zod')?.value as {
    def: Record<string, unknown>
    check?: unknown
  }
  if (zod?.def !== undefined) return [zod.def['getter'] ?? zod.def, zod.def['check'] === 'custom' && zod.check]
  return Object.hasOwn(value, '_def') && '~standard' in value ? [Reflect.get(value, '_def')] : undefined
}

/** Returns the object or the prototype that has the property, or the object if none has. */
function ownerOf(holder: object, name: string): object {
  for (let owner: object | null = holder; owner !== null; owner = Reflect.getPrototypeOf(owner))
    if (Object.hasOwn(owner, name)) return owner
  return holder
}

/** Undefined if reading throws, and for a global that is no data, as tests replace clocks and the like. */
function propertyOf(holder: object, name: string): unknown {
  try {
    const value: unknown = Reflect.get(holder, name)
    if (holder !== globalThis || !isObject(value) || value === process || value === globalThis) return value
    const isData = Array.isArray(value) || isRecord(value)
    return isData && Object.prototype.propertyIsEnumerable.call(holder, name) && name !== 'console' ? value : undefined
  } catch {
    return undefined
  }
}
