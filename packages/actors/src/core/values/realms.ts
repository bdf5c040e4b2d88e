// Recognizes built-in objects from other realms. A vm context has its own Array, Date and Object, so `instanceof` and
// prototype comparisons fail. Jest and vitest's vm pools run code in such a context, but Node.js modules do not.
//
// Invariant: a prototype matches only if it is a class's own prototype, and that class has the same native source text
// as ours ("function Array() { [native code] }"). A program's subclass never matches.
const { toString } = Function.prototype

/** Returns the source text of a prototype's class, or undefined for a hand-made prototype. */
function sourceOf(prototype: object): string | undefined {
  const make = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value as unknown
  return typeof make === 'function' && make.prototype === prototype ? toString.call(make) : undefined
}

/** Returns a function that maps a prototype of any realm to its equivalent among `prototypes`, or to undefined. */
export function createPrototypeMapper(prototypes: readonly object[]): (prototype: object | null) => object | undefined {
  const bySource = new Map(prototypes.map(local => [sourceOf(local), local]))
  bySource.delete(undefined)
  const known = new WeakMap<object, object | null>(prototypes.map(local => [local, local]))
  return prototype => {
    if (prototype === null) return undefined
    let local = known.get(prototype)
    if (local === undefined) known.set(prototype, (local = bySource.get(sourceOf(prototype)) ?? null))
    return local ?? undefined
  }
}
