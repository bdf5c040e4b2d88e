// The values of indexed fields as text whose order is that of the values, so that all stores compare them alike.
//
// Invariants:
// - The first character gives the type, so a range of one type contains no value of another. Null comes first.
// - With its group, field and key, a value fits a PostgreSQL index entry (2,704 bytes).
// - This is a stored format.
import { describeValue, InvalidCall } from '../core/errors.ts'
import { isRecord } from '../core/values/fields.ts'
import type { FieldRange, StoredFields } from './index-contract.ts'
import { checkName, compareNames } from './names.ts'

export const MAX_FIELDS = 16
const FIELD_NAME = /^[a-z]\w{0,63}$/i
const SIGN_BIT = 1n << 63n
const ALL_BITS = (1n << 64n) - 1n

const TYPES = { 0: 'null', b: 'boolean', d: 'date', i: 'bigint', n: 'number', s: 'string' } as const
export type ValueType = (typeof TYPES)[keyof typeof TYPES]
/** The bounds of all encoded values. */
export const ALL_VALUES = { from: '', to: '~' } as const
/** The least encoded value. */
export const NULL_VALUE = '0'

type Decoded = string | number | bigint | boolean | Date | null

const scratch = new DataView(new ArrayBuffer(8))
const hex = (bits: bigint): string => bits.toString(16).padStart(16, '0')

/** The bits of a float sort as its value does once the sign bit is flipped, and all bits of a negative one. */
function encodeNumber(number: number): string {
  scratch.setFloat64(0, number + 0) // -0 becomes 0
  return hex(scratch.getBigUint64(0) ^ (number < 0 ? ALL_BITS : SIGN_BIT))
}

function decodeNumber(digits: string): number {
  const bits = BigInt(`0x${digits}`)
  scratch.setBigUint64(0, bits ^ (bits < SIGN_BIT ? ALL_BITS : SIGN_BIT))
  return scratch.getFloat64(0)
}

const isDate = (value: unknown): value is Date => Object.prototype.toString.call(value) === '[object Date]'

/** Undefined counts as null. Throws InvalidCall. */
export function encodeValue(field: string, value: unknown): string {
  if (value === null || value === undefined) return NULL_VALUE
  if (typeof value === 'string') return `s${checkName(`the value of '${field}'`, value)}`
  if (typeof value === 'boolean') return `b${Number(value)}`
  if (typeof value === 'number' && !Number.isNaN(value)) return `n${encodeNumber(value)}`
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return `i${hex(value + SIGN_BIT)}`
  if (isDate(value) && !Number.isNaN(value.getTime())) return `d${encodeNumber(value.getTime())}`
  throw new InvalidCall(
    `the value of '${field}' is ${describeValue(value)}; it must be a string, a number, a bigint of 64 bits, a boolean, a valid Date or null`,
  )
}

export const typeOf = (encoded: string): ValueType => TYPES[encoded[0] as keyof typeof TYPES]

const DECODERS: Readonly<Record<ValueType, (text: string) => Decoded>> = {
  null: () => null,
  boolean: text => text === '1',
  date: text => new Date(decodeNumber(text)),
  bigint: text => BigInt(`0x${text}`) - SIGN_BIT,
  number: decodeNumber,
  string: text => text,
}

export function checkFieldName(name: unknown): string {
  if (typeof name === 'string' && FIELD_NAME.test(name)) return name
  const shown = describeValue(typeof name === 'string' ? name.slice(0, 80) : name)
  throw new InvalidCall(`${shown} cannot name a field: write a letter, and up to 63 more letters, digits or _`)
}

/** Encodes what an `index` function has returned, ordered by name. Throws InvalidCall. */
export function encodeFields(fields: unknown): StoredFields {
  if (fields === undefined || fields === null) return null
  if (!isRecord(fields)) throw new InvalidCall(`it must return a plain object, not ${describeValue(fields)}`)
  const names = Object.keys(fields).toSorted()
  if (names.length > MAX_FIELDS) throw new InvalidCall(`it has ${names.length} fields, and may have ${MAX_FIELDS}`)
  return Object.fromEntries(names.map(name => [checkFieldName(name), encodeValue(name, fields[name])]))
}

export function decodeFields(fields: NonNullable<StoredFields>): Record<string, Decoded> {
  return Object.fromEntries(Object.entries(fields).map(([name, text]) => [name, DECODERS[typeOf(text)](text.slice(1))]))
}

/** A field that a key lacks counts as null. */
export function valueIn(fields: NonNullable<StoredFields>, field: string): string {
  return Object.hasOwn(fields, field) ? fields[field]! : NULL_VALUE
}

export function isWithin({ from, to }: FieldRange, value: unknown): boolean {
  return typeof value === 'string' && compareNames(value, from) >= 0 && compareNames(value, to) < 0
}
