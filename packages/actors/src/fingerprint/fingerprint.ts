// Hashes a function or a schema together with all that it uses: constants, other functions, classes, and variables of the
// environment. README.md has the rules and their reasons.
//
// Invariants:
// - It calls no function of the program, apart from getters and the traps of proxies.
// - It never throws. What it cannot read is named in `gap`.
// - Its work is counted in steps, and not in time, so that a slow machine gets the same hash.
import { types } from 'node:util'
import { isCodec, serializerOf } from '../core/values/sendable.ts'
import { messageOf } from '../core/errors.ts'
import { isRecord } from '../core/values/fields.ts'
import { contentOf, isBuiltIn, isLoader, isObject, isService } from './built-ins.ts'
import { ALL, DataFlow, type Demand, demandAt, needsAll } from './data-flow.ts'
import { type FunctionSource, parseFunction, type Path } from './function-source.ts'
import { Internals } from './internals.ts'
import { type Package, packageOf } from './packages.ts'

/** Bounds the time for which a thread is blocked. A step is one value, one character of code, or one node that is followed. */
const MAX_STEPS = 1_000_000
/** What it costs to read a function's scopes through the inspector. */
const STEPS_PER_CLOSURE = 300
const [MAX_FOLLOWED_CALLS, MAX_CALL_DEPTH, MAX_VISITS] = [1_000, 8, 16]
const LOCAL_TIME = /^([gs]et(FullYear|Month|Date|Day|Hours|Minutes)|to(Locale)?(Date|Time)String|DateTimeFormat)$/
const HIDDEN_PARTS = /^(#|\[\[(TargetFunction|BoundThis|BoundArgs|PrimitiveValue)\]\])/

export interface Fingerprint {
  readonly hash: string
  /** What a function needs of its first argument. */
  readonly argument: Demand
  /** The names and strings in all the code. */
  readonly words: ReadonlySet<string>
  /** The outside variables that hold data, as the code names them. */
  readonly variables: ReadonlySet<string>
  /** The names of the codecs whose classes it covers. */
  readonly codecs: ReadonlySet<string>
  /** True if the result may depend on chance or on the time, as the code calls `Date.now()` or the like. */
  readonly varies: boolean
  /** Why an equal hash does not prove equal results, if that is known. */
  readonly gap: string | undefined
}

export interface FingerprintOptions {
  /** Leaves out what a generator of random values uses, such as a seed of its process. */
  readonly skipsRandom?: boolean
  readonly sortsKeys?: boolean
  /** The parts that count of a function's result, or of any other value. By default, all. */
  readonly demand?: Demand
  /** A function of the application, whose package is no border. By default, the root. */
  readonly home?: unknown
}

const sources = new WeakMap<object, FunctionSource | undefined>()
const textOf = (code: object): string => Function.prototype.toString.call(code)

function sourceOf(code: object): FunctionSource | undefined {
  if (!sources.has(code)) sources.set(code, parseFunction(textOf(code)))
  return sources.get(code)
}

export function fingerprintOf(root: unknown, options: FingerprintOptions = {}): Fingerprint {
  let internals: Internals | undefined
  const shared: Shared = {
    internals: () => (internals ??= new Internals()),
    written: new Map(),
    paid: new Set(),
    steps: 0,
  }
  try {
    // One function may read a cache before the walk has met the one that fills it.
    for (;;) {
      const walk = new Walk(root, options, shared)
      const fingerprint = walk.run()
      if (!walk.hasFoundWrite || shared.steps > MAX_STEPS) return fingerprint
    }
  } finally {
    internals?.close()
  }
}

/** What the walks of one fingerprint share. */
interface Shared {
  readonly internals: () => Internals
  /** The names that the code itself writes to: variables by the id of their script, and properties by their object. */
  readonly written: Map<unknown, Set<PropertyKey>>
  /** The functions and scopes that are counted in `steps`. */
  readonly paid: Set<object>
  steps: number
}
/** A value, and the object from which it was read, which is the `this` of a method. A path may end before its last step. */
type Found = readonly [value: unknown, holder?: unknown, isEndOfPath?: boolean]
/** The demand on a function is that on its result. */
type Visit = readonly [value: unknown, holder?: unknown, demand?: Demand]

class Walk {
  hasFoundWrite = false
  readonly #root: unknown
  readonly #options: FingerprintOptions
  readonly #shared: Shared
  readonly #written: Shared['written']
  readonly #internals: () => Internals
  readonly #queue: Visit[]
  readonly #texts: string[] = []
  /** Numbers the objects in the order of their first visit. */
  readonly #numbers = new Map<unknown, number>()
  /** For each function and each demand on its result: the receivers with which it was visited. */
  readonly #visits = new Map<object, Map<string, Set<unknown>>>()
  readonly #found = { words: new Set<string>(), variables: new Set<string>(), codecs: new Set<string>() }
  #gap: string | undefined = undefined
  #varies = false
  #argument = ALL
  #followedCalls = 0

  constructor(root: unknown, options: FingerprintOptions, shared: Shared) {
    this.#root = root
    this.#options = options
    this.#shared = shared
    this.#written = shared.written
    this.#internals = shared.internals
    this.#queue = [[root, undefined, options.demand ?? ALL]]
  }

  run(): Fingerprint {
    for (const [value, holder, demand = ALL] of this.#queue) {
      try {
        this.#visit(value, holder, demand)
      } catch (error) {
        this.#gap ??= `reading what it uses has failed (${messageOf(error)})`
      }
      if (this.#shared.steps > MAX_STEPS) {
        this.#gap = 'it reaches more than Troupe has time to read'
        break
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
    return { hash, argument: this.#argument, ...this.#found, varies: this.#varies, gap: this.#gap }
  }

  #spend(steps: number): void {
    if ((this.#shared.steps += steps) > MAX_STEPS) throw new RangeError('too many steps')
  }
  #spendOnce(subject: object, steps: () => number): void {
    if (!this.#shared.paid.has(subject)) this.#spend(steps())
    this.#shared.paid.add(subject)
  }
  #sourceOf(code: object): FunctionSource | undefined {
    this.#spendOnce(code, () => STEPS_PER_CLOSURE + textOf(code).length)
    return sourceOf(code)
  }
  /** A function that uses nothing from outside needs no border, and so no inspector. */
  #packageOf(code: unknown): Package | undefined {
    const { home = this.#root } = this.#options
    if (typeof code !== 'function' || code === home || this.#sourceOf(code)?.reads.size === 0) return undefined
    return packageOf(code, home, this.#internals())
  }

  #visit(value: unknown, holder: unknown, demand: Demand): void {
    if (!isObject(value)) return void this.#texts.push(`${typeof value} ${String(value)}`)
    if (canSelect(value, demand)) return this.#visitSelected(value, demand)
    if (isLoader(value)) return void (this.#gap ??= 'it uses `require` or a module as a whole')
    const isNew = !this.#numbers.has(value)
    if (isNew) this.#numbers.set(value, this.#numbers.size)
    this.#texts.push(`${Array.isArray(value) ? 'array' : 'object'} ${this.#numbers.get(value)}`)
    if (value === process.env || isService(value)) return
    if (value !== this.#root && isBuiltIn(value)) return void this.#texts.push(String(Reflect.get(value, 'name')))
    if (typeof value === 'function' && rulesOf(value) === undefined) this.#visitCode(value, holder, demand, isNew)
    const parts = isNew ? this.#partsOf(value) : []
    this.#spend(parts.length)
    for (const part of parts) this.#queue.push([part])
  }

  #visitSelected(value: object, demand: Demand): void {
    for (const name of new Set(demand.map(([first]) => first!))) {
      if (this.#written.get(value)?.has(name)) continue
      this.#texts.push(`${name} ${Object.hasOwn(value, name)}`)
      const part = propertyOf(value, name)
      this.#queue.push([part, undefined, typeof part === 'function' ? ALL : demandAt(demand, name)])
    }
  }

  #visitCode(code: object, receiver: unknown, demand: Demand, isNew: boolean): void {
    const source = this.#sourceOf(code)
    if (isNew) this.#texts.push(source?.syntax ?? textOf(code))
    if (source === undefined) return
    for (const word of source.words) this.#found.words.add(word)
    const owner = this.#packageOf(code)
    if (isNew && owner !== undefined) this.#texts.push(owner.id)
    const visits = this.#visits.get(code) ?? new Map<string, Set<unknown>>()
    const result = visits.size < MAX_VISITS ? demand : ALL
    const receivers = visits.get(JSON.stringify(result)) ?? new Set()
    if (receivers.has(receiver)) return
    const isDue = ([root]: Path): boolean => root === 'this' || receivers.size === 0
    const [writes, reads] = [source.writes.filter(isDue), [...source.reads].filter(([, path]) => isDue(path))]
    this.#visits.set(code, visits.set(JSON.stringify(result), receivers.add(receiver)))
    for (const path of writes) this.#noteWrite(code, receiver, path)
    if (this.#options.skipsRandom && code !== this.#root && isRandom(source))
      return void (this.#varies ||= result.length > 0)
    const isRoot = isNew && code === this.#root
    const flow = this.#flowOf(code, receiver, result, isRoot ? 0 : 1)
    if (isRoot) this.#argument = flow.ofParameter(0)
    for (const [node, path] of reads) {
      if (flow.of(node).length === 0) continue
      const [value, holder, isEndOfPath] = this.#resolve(code, receiver, path)
      const call = flow.callOf(node)
      const needed = flow.of(call ?? node)
      // A call without arguments, of code that the walk does not read, may return the time or a random value.
      const use = call ?? (path.join() === 'Date' ? source.parents.get(node)! : node)
      if (path[0] !== 'this' && 'arguments' in use && use.arguments.length === 0 && flow.of(use).length > 0)
        this.#varies ||= value === undefined ? owner === undefined : this.#isUnread(value)
      // The methods of a string, a number or a date only return a result.
      if (
        needed.length === 0 &&
        (!isObject(value) || types.isDate(value)) &&
        call?.arguments.every(({ type }) => type === 'Literal')
      )
        continue
      const isFunction = typeof value === 'function'
      if (value !== undefined && !isFunction) this.#found.variables.add(path.join('.'))
      this.#queue.push([value, holder, isEndOfPath && isFunction === (call !== undefined) ? needed : ALL])
    }
  }

  /** True for a function that the walk does not follow. */
  #isUnread(value: unknown): boolean {
    return (
      typeof value === 'function' &&
      (isBuiltIn(value) || !this.#sourceOf(value) || this.#packageOf(value) !== undefined)
    )
  }

  #flowOf(code: object, receiver: unknown, result: Demand, depth: number): DataFlow {
    const source = this.#sourceOf(code)!
    this.#spend(source.parents.size / 10)
    return new DataFlow(source, {
      result,
      spend: steps => this.#spend(steps),
      ownsArguments: depth === 0,
      argumentOf: (path, position, needed) => {
        if (depth >= MAX_CALL_DEPTH || path[0] === 'this' || ++this.#followedCalls > MAX_FOLLOWED_CALLS) return ALL
        const [callee, holder, isEndOfPath] = this.#resolve(code, receiver, path)
        if (!isEndOfPath || typeof callee !== 'function' || this.#isUnread(callee)) return ALL
        return this.#flowOf(callee, holder, needed, depth + 1).ofParameter(position)
      },
    })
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
      if (!isObject(holder) || rulesOf(holder) !== undefined) return found
      if (isLoader(holder) && name !== 'exports') return found
      if (this.#written.get(holder)?.has(name)) return [undefined]
      if (holder === process && name !== 'env' && name !== 'argv') return found
      const owner = ownerOf(holder, name)
      if (owner !== holder && isBuiltIn(owner)) return found
      const { get } = Reflect.getOwnPropertyDescriptor(owner, name) ?? {}
      if (get !== undefined && owner !== holder) return [get, holder]
      const value = name.startsWith('#') ? this.#internals().of(holder).get(name) : propertyOf(holder, name)
      if (name.startsWith('#') && value === undefined) return found
      if (typeof value === 'function' && (isService(holder) || isBuiltIn(holder))) return found
      found = [value, holder]
    }
    return [found[0], found[1], true]
  }

  #variable(code: object, name: string): unknown {
    const internals = this.#internals()
    if (this.#written.get(internals.scriptOf(code))?.has(name)) return undefined
    const scopes = internals.scopesOf(code)
    // The inspector copies all variables around a function, which are thousands in a bundle.
    for (const scope of scopes) this.#spendOnce(scope, () => Object.keys(scope).length)
    // Of a package's function, only those variables count that a call has given it.
    const owner = this.#packageOf(code)
    const readable = scopes.length - (owner?.moduleScopes ?? 0)
    const at = scopes.findIndex(variables => Object.hasOwn(variables, name))
    return at >= 0 && at >= readable ? undefined : propertyOf(scopes[at] ?? globalThis, name)
  }

  #partsOf(value: object): unknown[] {
    const serializer = serializerOf(value)
    // A ref or a channel leads to its whole system.
    if (serializer !== undefined && !isCodec(serializer)) return [serializer.tag]
    const content = contentOf(value) ?? rulesOf(value)
    if (content !== undefined) return content
    if (Array.isArray(value)) return value
    if (isRecord(value)) return this.#propertiesOf(value)
    // The application may have set an option of a package's class, such as `Decimal.rounding`.
    if (this.#packageOf(value))
      return [...this.#codecOf(value), ...this.#propertiesOf(value, name => !isObject(propertyOf(value, name)))]
    const prototype = Reflect.getPrototypeOf(value)
    if (typeof value !== 'function' && isBuiltIn(prototype)) return []
    const isPlainFunction = sources.get(value) !== undefined && !textOf(value).startsWith('class')
    const hidden = isPlainFunction ? [] : [...this.#internals().of(value)].filter(([name]) => HIDDEN_PARTS.test(name))
    const instances = prototypeIn(value)
    return [
      ...this.#propertiesOf(value),
      ...hidden.filter(([name]) => !this.#written.get(value)?.has(name)),
      ...(instances ? this.#propertiesOf(instances) : []),
      ...this.#codecOf(value),
      !isPlainFunction &&
        (typeof value === 'function' || !isClassPrototype(prototype) ? prototype : prototype.constructor),
    ]
  }

  #codecOf(value: object): unknown[] {
    const instances = prototypeIn(value)
    const codec = instances && serializerOf(instances)
    if (!codec || codec.isOwn) return []
    this.#found.codecs.add(codec.tag)
    return [propertyOf(codec, 'pack'), propertyOf(codec, 'unpack')]
  }

  #propertiesOf(value: object, counts: (name: string) => boolean = () => true): unknown[] {
    const names = Object.keys(value).filter(name => !this.#written.get(value)?.has(name) && counts(name))
    this.#spend(names.length)
    return (this.#options.sortsKeys ? names.toSorted() : names).flatMap(name => {
      propertyOf(value, name) // A lazy getter replaces itself when it is first read, which may have happened or not.
      const descriptor = Reflect.getOwnPropertyDescriptor(value, name)
      return [name, descriptor?.get ?? descriptor?.value]
    })
  }
}

/** True if the needed properties are data, and so do not depend on the others. */
function canSelect(value: object, demand: Demand): boolean {
  if (needsAll(demand) || typeof value === 'function' || types.isProxy(value)) return false
  if (value === process.env || value === globalThis || isService(value) || serializerOf(value) !== undefined)
    return false
  return demand.every(([name]) => {
    const descriptor = Reflect.getOwnPropertyDescriptor(value, name!)
    return descriptor === undefined ? isRecord(value) : 'value' in descriptor
  })
}

/** A shell sets `_` to the command. */
const isSetting = (name: string): boolean => name !== '_' && Object.hasOwn(process.env, name)

function isRandom({ words, buildsRecord }: FunctionSource): boolean {
  return !buildsRecord && words.values().some(word => /random/i.test(word))
}

function prototypeIn(constructor: object): object | undefined {
  return Reflect.getOwnPropertyDescriptor(constructor, 'prototype')?.value as object | undefined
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
