// Defines which values are sendable, and lets users register codecs for their classes.
//
// An object is sendable if it is plain data, a supported built-in type (natives.ts), or has a Serializer on its
// prototype. Refs, deferred replies and channel ends have one, and `codec(Class, …)` adds one.
//
// Invariants:
// - A Serializer is found through the prototype, so a received object cannot forge one.
// - A codec name belongs to one class for the lifetime of the process.

import { checkOptions } from '../../client/check-options.ts'
import { InvalidCall } from '../errors.ts'
import { mayBeCopies, uniteCopies } from '../class-copies.ts'
import type { WireSchema } from './wire-schema.ts'

/** The key under which a prototype stores the Serializer of its instances. */
export const serializerKey: unique symbol = Symbol('troupe.travel')

/**
 * Copies and serializes the instances of one class. `to` is the receiver, to which a ref is bound. `pack` may return
 * any sendable value that does not contain the instance itself.
 */
export interface Serializer<T> {
  /**
   * The name that identifies this serializer in encoded messages. Empty if instances cannot leave their thread; `pack`
   * then throws.
   */
  readonly tag: string
  /** The schema for translating the packed value between processes. Only the system's own serializers have one. */
  readonly wire?: WireSchema
  /** Set by `ownCodec`. The store refuses the values of these serializers. */
  readonly isOwn?: true
  /** Lets a serializer that is passed to a codec take over objects of other classes, for that codec only. */
  matches?(value: object): boolean
  /** Copies an instance within a thread. If it is absent, the instance is packed, copied and unpacked. */
  copy?(value: T, to: unknown): unknown
  /**
   * Converts an instance to plain data. `from` is the sending thread's runtime, or undefined for a copy within a
   * thread.
   */
  pack(value: T, from: unknown): unknown
  unpack(plain: unknown, to: unknown): T
}

/** Describes how to serialize the instances of a class. This is the second argument of `codec`. */
export interface CodecOptions<T> {
  /** Names the class on all threads and nodes. Keep the name when you rename the class. */
  name: string
  /** Turns an instance into plain data. */
  pack(value: T): unknown
  /** Rebuilds the instance from the data that `pack` returned. */
  // `any`, so that the codec's author can declare the type that `pack` returns.
  // oxlint-disable-next-line no-explicit-any
  unpack(plain: any): T
}

// oxlint-disable-next-line no-explicit-any
type AnyClass<T> = abstract new (...args: any[]) => T

interface UserSerializer extends Serializer<unknown> {
  readonly Class: AnyClass<unknown>
}

// The users' codecs by name. Like the behavior registry, it holds only definitions, never the state of a system.
const codecs = new Map<string, UserSerializer>()

/**
 * Makes instances of a class sendable in messages. Call it at module level, so that it runs on each thread:
 * `codec(Money, { name: 'money', pack: money => money.cents, unpack: (cents: number) => new Money(cents) })`. Throws
 * InvalidCall if the name or the class has a codec already, unless its module is evaluated again.
 */
export function codec<T>(Class: AnyClass<T>, how: CodecOptions<T>): void {
  checkOptions('codec', how, { name: 'string', pack: 'function', unpack: 'function' })
  const known = codecs.get(how.name)
  if (known !== undefined && !mayBeCopies(known.Class, Class)) {
    throw new InvalidCall(
      `codec '${how.name}' belongs to the class ${known.Class.name} already; give the codec of ${Class.name} another name`,
    )
  }
  // A user's codec replaces one of `ownCodec`.
  const prototype = Class.prototype as object
  if (Object.hasOwn(prototype, serializerKey) && !serializerOf(prototype)!.isOwn && known === undefined) {
    throw new InvalidCall(`${Class.name} has a codec already; call codec() once for each class`)
  }
  const kind: UserSerializer = {
    Class,
    tag: how.name,
    pack: how.pack,
    unpack: how.unpack,
  }
  if (known !== undefined) uniteCopies(known.Class, Class)
  codecs.set(how.name, kind)
  Object.defineProperty(prototype, serializerKey, { value: kind, configurable: true })
}

/** Registers a serializer for values of Troupe's own packages, under its tag. */
export function ownSerializer<T>(
  how: Pick<Serializer<T>, 'tag' | 'pack' | 'copy'> & Pick<CodecOptions<T>, 'unpack'>,
): Serializer<T> {
  // It belongs to no class of a user, so `codec` refuses its name.
  const kind = { Class: class Handle {}, isOwn: true as const, ...how }
  codecs.set(how.tag, kind)
  return kind
}

/** The key of the function that returns the arguments from which a copy of one of Troupe's own values is made. */
const argumentsKey = Symbol('troupe.arguments')

/**
 * Makes values of Troupe's own packages sendable, although they hold functions or private fields. A copy is made by
 * calling `make`, or within a thread by `copy`. Returns a function that marks a class or one plain object, and takes how
 * to get the arguments of `make` from a value.
 */
export function ownCodec<Args extends unknown[]>(
  name: string,
  make: (...args: Args) => object,
  copy?: (value: never, to: unknown) => object,
): <T extends object>(target: T, argumentsOf: (value: T extends AnyClass<infer V> ? V : T) => Args) => T {
  class Handle {}
  const kind = ownSerializer<object>({
    tag: name,
    pack: (value: { [argumentsKey]: (value: unknown) => Args }) => value[argumentsKey](value),
    unpack: (args: Args) => make(...args),
    ...(copy && { copy }),
  })
  return (target, argumentsOf) => {
    // The serializer of an object with the prototype of plain data would not be looked for.
    const marked: unknown =
      typeof target === 'function' ? Reflect.get(target, 'prototype') : Object.setPrototypeOf(target, Handle.prototype)
    Object.defineProperty(marked, serializerKey, { value: kind, configurable: true })
    Object.defineProperty(marked, argumentsKey, { value: argumentsOf })
    return target
  }
}

/** Returns the serializer that `codec` registered under this name on this thread. */
export function codecNamed(tag: string): Serializer<unknown> | undefined {
  return codecs.get(tag)
}

/** True for a serializer that `codec` has registered, also if a later evaluation of its module has replaced it. */
export const isCodec = (serializer: Serializer<unknown>): boolean => 'Class' in serializer

/** Returns the serializer of an instance's class or of a base class, if there is one. */
export function serializerOf(value: object): Serializer<unknown> | undefined {
  return (value as { [serializerKey]?: Serializer<unknown> })[serializerKey]
}

const NAMED = new Map<unknown, string>([
  [Promise.prototype, 'a promise'],
  [WeakMap.prototype, 'a WeakMap'],
  [WeakSet.prototype, 'a WeakSet'],
  [WeakRef.prototype, 'a WeakRef'],
  [SharedArrayBuffer.prototype, 'a SharedArrayBuffer'],
  [Number.prototype, 'a boxed number'],
  [String.prototype, 'a boxed string'],
  [Boolean.prototype, 'a boxed boolean'],
  [BigInt.prototype, 'a boxed bigint'],
  [Symbol.prototype, 'a boxed symbol'],
])

/** Describes a value that is not sendable, for an error message. */
export function describe(value: unknown): string {
  if (typeof value === 'function') return 'a function'
  if (typeof value === 'symbol') return 'a symbol'
  const prototype: unknown = Object.getPrototypeOf(value)
  const known = NAMED.get(prototype)
  if (known !== undefined) return known
  const make: unknown = (prototype as { constructor?: unknown }).constructor
  const name = typeof make === 'function' ? make.name : ''
  if (name === 'Object') return 'an object with a prototype of its own'
  return name === '' ? 'an instance of an unnamed class' : `an instance of ${name}`
}

const PLAIN_NAME = /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u

/** Formats a property as a step of a path: `.name`, or `["odd name"]`. */
export function formatKey(key: string): string {
  return PLAIN_NAME.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`
}
