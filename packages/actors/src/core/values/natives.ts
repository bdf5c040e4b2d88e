// Describes how to take apart and rebuild each sendable built-in type. The local copy and the frame codec both use
// these descriptions, so they support the same types. A flat native consists of numbers, strings or bytes. A deep
// native holds other values: it is created empty, so that cycles can refer to it, and is filled afterwards.
//
// Invariants:
// - A native is recognized by its prototype in any realm (realms.ts), never by a property that could be forged.
// - The rebuilt object belongs to this realm.
// - Views that shared a buffer each get their own buffer, unless it comes from `shared` (shared-bytes.ts).

import { packError, unpackError, type PackedError, TroupeError } from '../errors.ts'
import { error } from './error-native.ts'
import { createPrototypeMapper } from './realms.ts'
import { patternText } from './texts.ts'

export interface FlatNative {
  readonly deep: false
  /** The short string that identifies this built-in type, such as Date, in serialized messages. */
  readonly tag: string
  readonly name: string
  copy(value: object): object
  /** Returns the parts to serialize. They may share memory with `value`. */
  parts(value: object): unknown[]
  /** Builds an instance, which takes ownership of the parts. */
  make(parts: unknown[]): object
  /** Set for typed arrays, DataView and Buffer. Returns an instance on the same memory as `bytes`. */
  view?(bytes: Uint8Array): object
  /** Set for byte containers. They are not checked for named properties, because each byte is a key (names.ts). */
  readonly whole?: true
}

export interface DeepNative {
  readonly deep: true
  readonly tag: string
  readonly name: string
  parts(value: object): unknown[]
  /**
   * Creates an empty instance. If it is absent, `fill` creates the instance, which then cannot contain itself. `textOf`
   * reads a string part, because the parts from a frame are not decoded yet.
   */
  empty?(parts: unknown[], textOf: (part: unknown) => string): object
  fill(target: object | undefined, parts: unknown[]): object
  /** Formats the accessor for part `at`, such as `.get("a")` in a Map, for the property path in a NotSendable error. */
  step(parts: unknown[], at: number): string
  /**
   * Set if `parts` also serializes the object's own properties. Otherwise an instance with extra properties, such as a
   * Map with a field, is not sendable (names.ts).
   */
  readonly whole?: true
  /** True if part `at` becomes undefined when it is not sendable, instead of failing the whole value. */
  optional?(at: number): boolean
}
export type Native = FlatNative | DeepNative

/** The key under which a wrapper of bytes, such as `moved(bytes)`, has its own description. */
export const nativeKey: unique symbol = Symbol('troupe.native')

const RealDate = Date
const { getTime } = Date.prototype
const date: FlatNative = {
  deep: false,
  tag: 'd',
  name: 'Date',
  copy: value => new Date(getTime.call(value)),
  parts: value => [getTime.call(value)],
  make: ([time]) => new Date(time as number),
}

const regexp: FlatNative = {
  deep: false,
  tag: 'x',
  name: 'RegExp',
  copy: value => new RegExp(patternText((value as RegExp).source), (value as RegExp).flags),
  parts: value => [patternText((value as RegExp).source), (value as RegExp).flags],
  make: ([source, flags]) => new RegExp(source as string, flags as string),
}

const map: DeepNative = {
  deep: true,
  tag: 'm',
  name: 'Map',
  parts(value) {
    const parts: unknown[] = []
    mapForEach.call(value as Map<unknown, unknown>, (item, key) => parts.push(key, item))
    return parts
  },
  empty: () => new Map(),
  fill(target, parts) {
    for (let i = 0; i < parts.length; i += 2) (target as Map<unknown, unknown>).set(parts[i], parts[i + 1])
    return target!
  },
  step: (parts, at) => (at % 2 === 1 ? `.get(${writtenMapKey(parts[at - 1])})` : `.keys()[${at / 2}]`),
}
const mapForEach = Map.prototype.forEach

function writtenMapKey(key: unknown): string {
  if (typeof key === 'string') return JSON.stringify(key)
  return key === null || (typeof key !== 'object' && typeof key !== 'function') ? String(key) : '…'
}

const set: DeepNative = {
  deep: true,
  tag: 's',
  name: 'Set',
  parts(value) {
    const parts: unknown[] = []
    setForEach.call(value as Set<unknown>, item => parts.push(item))
    return parts
  },
  empty: () => new Set(),
  fill(target, parts) {
    for (const part of parts) (target as Set<unknown>).add(part)
    return target!
  },
  step: (_, at) => `.values()[${at}]`,
}
const setForEach = Set.prototype.forEach

// ── errors ──────────────────────────────────────────────────────────────────────────────────────────────────────

const PACKED = ['kind', 'code', 'message', 'actor', 'method', 'ran', 'data', 'cause', 'stack'] as const
const CAUSE = PACKED.indexOf('cause')

// Serializes a Troupe error as the values of the PACKED keys. The data of a Refusal (an application's rejection) must
// be sendable, but a `cause` that is not is dropped.
const troupeError: DeepNative = {
  deep: true,
  tag: 't',
  name: 'TroupeError',
  whole: true,
  parts(value) {
    const packed = packError(value)
    return PACKED.map(key => packed[key])
  },
  fill: (_, parts) =>
    unpackError(Object.fromEntries(PACKED.map((key, i) => [key, parts[i]])) as unknown as PackedError) as object,
  step: (_, at) => `.${PACKED[at]}`,
  optional: at => at === CAUSE,
}

// ── bytes ───────────────────────────────────────────────────────────────────────────────────────────────────────

// Uint8Array's `slice` copies and keeps the class. Buffer's own `slice` would share the memory.
const slice = Uint8Array.prototype.slice

const buffer: FlatNative = {
  deep: false,
  tag: 'ab',
  name: 'ArrayBuffer',
  whole: true,
  copy: value => slice.call(new Uint8Array(value as ArrayBuffer)).buffer,
  parts: value => [new Uint8Array(value as ArrayBuffer)],
  make: ([bytes]) => (bytes as Uint8Array).buffer,
}

interface ViewClass {
  readonly name: string
  readonly prototype: object
  readonly BYTES_PER_ELEMENT?: number
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): ArrayBufferView
}

function view(tag: string, Class: ViewClass): FlatNative {
  return {
    deep: false,
    tag,
    name: Class.name,
    whole: true,
    copy: value => new Class(slice.call(bytesOf(value as ArrayBufferView)).buffer),
    parts: value => [bytesOf(value as ArrayBufferView)],
    make: ([bytes]) => new Class((bytes as Uint8Array).buffer),
    view: bytes => new Class(bytes.buffer, bytes.byteOffset, bytes.length / (Class.BYTES_PER_ELEMENT ?? 1)),
  }
}

export function bytesOf({ buffer: memory, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(memory, byteOffset, byteLength)
}

const views: [string, ViewClass][] = [
  ['i8', Int8Array],
  ['u8', Uint8Array],
  ['uc', Uint8ClampedArray],
  ['i16', Int16Array],
  ['u16', Uint16Array],
  ['i32', Int32Array],
  ['u32', Uint32Array],
  // Node.js 22 has no Float16Array.
  ...(typeof Float16Array === 'function' ? [['f16', Float16Array] satisfies [string, ViewClass]] : []),
  ['f32', Float32Array],
  ['f64', Float64Array],
  ['i64', BigInt64Array],
  ['u64', BigUint64Array],
  ['dv', DataView],
]

/** Node's Buffer: a Uint8Array with a different prototype. It is registered only where Buffer exists. */
const nodeBuffer: FlatNative = {
  deep: false,
  tag: 'b',
  name: 'Buffer',
  whole: true,
  copy: value => Buffer.from(slice.call(bytesOf(value as Buffer)).buffer),
  parts: value => [bytesOf(value as Buffer)],
  make: ([bytes]) => Buffer.from((bytes as Uint8Array).buffer as ArrayBuffer),
  view: bytes => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
}

// ── the tables ──────────────────────────────────────────────────────────────────────────────────────────────────

const byPrototype = new Map<unknown, Native>([
  [Date.prototype, date],
  [Map.prototype, map],
  [Set.prototype, set],
  [RegExp.prototype, regexp],
  [ArrayBuffer.prototype, buffer],
  ...views.map(([tag, Class]): [unknown, Native] => [Class.prototype, view(tag, Class)]),
])
if (typeof Buffer === 'function') byPrototype.set(Buffer.prototype, nodeBuffer)

const byTag = new Map<string, Native>([...byPrototype.values(), error, troupeError].map(native => [native.tag, native]))

/** Maps a prototype of any realm to this realm's prototype of a plain object, an array or a supported built-in type. */
export const localPrototypeOf = createPrototypeMapper([
  Object.prototype,
  Array.prototype,
  ...(byPrototype.keys() as Iterable<object>),
])

/** True for an error of any realm. Node.js 22 lacks Error.isError, so the fallback uses the object's tag. */
const isError: (value: object) => boolean =
  Error.isError ?? (value => Object.prototype.toString.call(value) === '[object Error]')

/**
 * Returns the functions that copy and serialize a value of a built-in type, such as Map or Date; undefined if
 * unsupported.
 */
export function nativeOf(value: object, prototype: object | null): Native | undefined {
  const native = byPrototype.get(prototype)
  if (native !== undefined) return native
  if (value instanceof TroupeError) return troupeError
  if (value instanceof Error || isError(value)) return error
  if (nativeKey in value) return value[nativeKey] as Native
  return byPrototype.get(localPrototypeOf(prototype)) ?? (isFakeDate(value) ? date : undefined)
}
/** Recognizes a date from fake timers. They replace the Date class, but its instances name the real constructor. */
function isFakeDate(value: object): boolean {
  return Object.hasOwn(value, 'constructor') && value.constructor === RealDate
}

export function nativeTagged(tag: string): Native | undefined {
  return byTag.get(tag)
}
