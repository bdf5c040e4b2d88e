// Recognizes what belongs to the language or to Node.js. A fingerprint ends there, as their insides differ by process.
import { EventEmitter } from 'node:events'
import { types } from 'node:util'

/** The modules that synchronous code has a use for. */
const MODULES = 'assert async_hooks buffer console crypto events fs net os path perf_hooks querystring url util v8 zlib'

let builtIns: Set<unknown> | undefined

export const isObject = (value: unknown): value is object => Object(value) === value

/** True for a module, what it exports, a standard global, and the prototypes of their classes. */
export function isBuiltIn(value: unknown): boolean {
  return (builtIns ??= listBuiltIns()).has(value)
}

function listBuiltIns(): Set<unknown> {
  const modules = MODULES.split(' ').map(name => process.getBuiltinModule(name)!)
  // What a program assigns to `globalThis` is enumerable.
  const globals = [globalThis, Intl].flatMap(holder =>
    Object.values(Object.getOwnPropertyDescriptors(holder)).map(({ enumerable, value }) => enumerable || value),
  )
  const values: unknown[] = [structuredClone, ...modules, ...modules.flatMap(Object.values), ...globals]
  return new Set(values.filter(isObject).flatMap(value => [value, Reflect.get(value, 'prototype') ?? value]))
}

/** True for a logger, a connection or the like, which has a life of its own. */
export function isService(value: object): boolean {
  return value instanceof EventEmitter || types.isPromise(value)
}

/** True for `require` and a module's object, which lead to all that the process has loaded. */
export function isLoader(value: object): boolean {
  if (typeof value === 'function') return Object.hasOwn(value, 'resolve') && Object.hasOwn(value, 'cache')
  return Object.hasOwn(value, 'exports') && Object.hasOwn(value, 'children')
}

/** Returns what an instance of a built-in class holds, or undefined for any other object. */
export function contentOf(value: object): unknown[] | undefined {
  if (types.isMap(value) || types.isSet(value)) return [...value]
  if (types.isDate(value)) return [value.getTime()]
  if (types.isTypedArray(value)) return [process.getBuiltinModule('node:crypto').hash('sha256', value)]
  const tag = String(Reflect.get(value, Symbol.toStringTag))
  if (tag.startsWith('Intl.') && 'resolvedOptions' in value) return [(value as Intl.Collator).resolvedOptions()]
  if (types.isRegExp(value) || /^(URL|Temporal\.|Intl\.)/.test(tag)) return [(value as URL).toString()]
  return undefined
}
