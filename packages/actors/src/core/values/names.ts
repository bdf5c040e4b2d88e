// Handles named properties on arrays and built-in objects, such as `index` on the result of `match`. They are sent on
// an array, and refused on a Map, Set, Date or RegExp.
//
// Invariant: a value without named properties pays only for the check. Byte arrays are never checked, because each byte
// is a key.

/** Up to this length, listing an array's keys is faster than listing its values. */
const MAX_SHORT_ARRAY_LENGTH = 6
/** From this length on, the fast paths for long arrays are worth their fixed cost. */
export const MIN_LONG_ARRAY_LENGTH = 256

/** A fast test that an array has no named properties. It may answer false in doubt. */
export type IsBare = (array: unknown[]) => boolean

/** The contents of an array. Each getter has run exactly once. */
export interface ArrayParts {
  /** A new array with the items. Holes are undefined. */
  readonly items: unknown[]
  /** The named properties as alternating keys and values, if there are any. */
  readonly named: unknown[] | undefined
}

/** Reads an array's items and named properties. Returns undefined if it has more than `maxHoles` holes. */
export function partsOf(array: unknown[], maxHoles: number, isBare?: IsBare): ArrayParts | undefined {
  const { length } = array
  if (length <= MAX_SHORT_ARRAY_LENGTH) return readOneByOne(array)
  const holes = countHoles(array, maxHoles)
  if (holes > maxHoles) return undefined
  if (holes === 0 && length >= MIN_LONG_ARRAY_LENGTH && isBare?.(array) === true)
    return { items: Array.prototype.slice.call(array) as unknown[], named: undefined }
  const count = length - holes
  // Object.values runs the getters, so these results must be the ones that are used.
  const values = Object.values(array)
  if (!startsWithItems(values, array, count)) return readOneByOne(array)
  if (holes === 0 && values.length === length) return { items: values, named: undefined }
  const items: unknown[] = []
  for (let i = 0, next = 0; i < length; i++) items.push(holes === 0 || i in array ? values[next++] : undefined)
  const names = values.length === count ? undefined : namesIn(array, holes)
  return { items, named: names?.flatMap((key, i) => [key, values[count + i]]) }
}

/** Counts no further than one above `max`. */
function countHoles(array: unknown[], max: number): number {
  const { length } = array
  let holes = 0
  for (let i = 0; i < length; i++) if (!(i in array) && ++holes > max) break
  return holes
}

/** True for a long array that holds only numbers, and no -0, which msgpack lacks. */
export function isLongAndNumeric(items: unknown[]): boolean {
  if (items.length < MIN_LONG_ARRAY_LENGTH) return false
  for (let i = 0; i < items.length; i++) {
    // Optimized code that indexes arrays of several kinds converts them, and boxes each fraction. `at` does not.
    const item = items.at(i)
    if (typeof item !== 'number' || Object.is(item, -0)) return false
  }
  return true
}

function readOneByOne(array: unknown[]): ArrayParts {
  const items = new Array<unknown>(array.length)
  let holes = 0
  for (let i = 0; i < items.length; i++) {
    const item = (items[i] = array[i])
    if (item === undefined && !(i in array)) holes++
  }
  return { items, named: namesIn(array, holes)?.flatMap(key => [key, Reflect.get(array, key) as unknown]) }
}

/** True if the first `count` of `values` are the array's items. That fails if some items are not enumerable. */
function startsWithItems(values: unknown[], array: unknown[], count: number): boolean {
  if (values.length < count) return false
  let last = array.length - 1
  while (last > 0 && !(last in array)) last--
  const item = Object.getOwnPropertyDescriptor(array, last)
  return item?.enumerable === true && (item.get !== undefined || Object.is(item.value, values[count - 1]))
}

/** Returns the keys of an array that are not indexes, or undefined if there are none. */
export function namesIn(array: unknown[], holes: number): string[] | undefined {
  const items = array.length - holes
  const keys = Object.keys(array)
  return keys.length <= items ? undefined : keys.slice(items)
}

/** True if an array's key is neither an index nor `length`. */
export function isName(key: string): boolean {
  if (key === 'length') return false
  const index = Number(key)
  return !(index < 2 ** 32 - 1 && String(index >>> 0) === key)
}

/** Returns the first own enumerable key of an object, or undefined if it has none. */
export function nameOn(value: object): string | undefined {
  for (const key in value) if (Object.hasOwn(value, key)) return key
  return undefined
}
