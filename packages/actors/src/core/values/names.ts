// Named properties of objects that hold more than properties. `match` hangs groups, index and input on the array that
// it gives, and a reader of CSV its columns: on an array they travel. On a Map, a Set, a Date or a RegExp they are
// refused.
//
// Invariant: whoever has no names pays only for the look. Bytes are never looked at, as each of them is a key.

/** Up to so many items, their keys are listed faster than their values. */
const FEW = 6

/** An array, read. Each getter has run once. */
export interface ArrayParts {
  /** In a new array, with undefined for holes. */
  readonly items: unknown[]
  /** The keys and values of its named properties in turn, if it has any. */
  readonly named: unknown[] | undefined
}

/** Undefined if it has more than `maxHoles` holes. */
export function partsOf(array: unknown[], maxHoles: number): ArrayParts | undefined {
  const { length } = array
  if (length <= FEW) return readOneByOne(array)
  let holes = 0
  for (let i = 0; i < length; i++) if (!(i in array) && ++holes > maxHoles) return undefined
  const count = length - holes
  // Listing the values runs their getters, so these values are the ones to use.
  const values = Object.values(array)
  if (!startsWithItems(values, array, count)) return readOneByOne(array)
  const items: unknown[] = []
  for (let i = 0, next = 0; i < length; i++) items.push(holes === 0 || i in array ? values[next++] : undefined)
  const names = values.length === count ? undefined : namesIn(array, holes)
  return { items, named: names?.flatMap((key, i) => [key, values[count + i]]) }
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

/** Whether an array's first values are its `count` items. They are not if it has items that are not enumerable. */
function startsWithItems(values: unknown[], array: unknown[], count: number): boolean {
  if (values.length < count) return false
  let last = array.length - 1
  while (last > 0 && !(last in array)) last--
  const item = Object.getOwnPropertyDescriptor(array, last)
  return item?.enumerable === true && (item.get !== undefined || Object.is(item.value, values[count - 1]))
}

/** The keys of an array that are not indices, which come behind those that are; undefined where it has none. */
export function namesIn(array: unknown[], holes: number): string[] | undefined {
  const items = array.length - holes
  const keys = Object.keys(array)
  return keys.length <= items ? undefined : keys.slice(items)
}

/** Whether a key of an array is no index, nor the length. */
export function isName(key: string): boolean {
  if (key === 'length') return false
  const index = Number(key)
  return !(index < 2 ** 32 - 1 && String(index >>> 0) === key)
}

/** The first key of an object that holds no items; undefined where it has none. */
export function nameOn(value: object): string | undefined {
  for (const key in value) if (Object.hasOwn(value, key)) return key
  return undefined
}

/** Defined, never assigned: a key may be that of a setter. */
export function define(target: object, key: string, value: unknown): void {
  Object.defineProperty(target, key, { value, enumerable: true, writable: true, configurable: true })
}
