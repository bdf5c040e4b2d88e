// Makes the copies of a class, which come from several evaluations of its module, count as one class.

interface AnyClass {
  readonly name: string
  readonly prototype: unknown
}

/** For the prototype of each copy: an identity that all copies share. */
const families = new WeakMap<object, object>()
const MAX_MINIFIED_NAME_LENGTH = 2

export const seemsMinified = ({ name }: { readonly name: string }): boolean => name.length <= MAX_MINIFIED_NAME_LENGTH

/** True if two classes have the same name, or a bundler may have renamed both. */
export function mayBeCopies(a: AnyClass, b: AnyClass): boolean {
  return a.name === b.name || [a, b].every(seemsMinified)
}

/** Lets `instanceof` of either class accept the instances of both. */
export function uniteCopies(earlier: AnyClass, later: AnyClass): void {
  if (earlier === later) return
  const family = families.get(earlier.prototype as object) ?? {}
  for (const Class of [earlier, later]) {
    families.set(Class.prototype as object, family)
    if (!Object.hasOwn(Class, Symbol.hasInstance))
      Reflect.defineProperty(Class, Symbol.hasInstance, { value: hasInstance })
  }
}

/** Subclasses inherit this function, and may have no copies. */
function hasInstance(this: AnyClass, value: unknown): boolean {
  const family = families.get(this.prototype as object)
  return prototypesOf(value).some(
    one => one === this.prototype || (family !== undefined && families.get(one) === family),
  )
}

/** Returns the prototypes of an object, the nearest first. */
function prototypesOf(value: unknown): object[] {
  const prototype = typeof value === 'object' && value !== null ? (Object.getPrototypeOf(value) as object | null) : null
  return prototype === null ? [] : [prototype, ...prototypesOf(prototype)]
}
