// Finds the objects in a state.

/**
 * Returns a value and all objects that its plain objects, arrays, maps and sets hold. `contentOf` opens an instance of a
 * class. Without it, no user code runs.
 */
export function objectsIn(root: unknown, contentOf?: (instance: object) => unknown): Set<unknown> {
  const objects = new Set<unknown>([root])
  for (const object of objects)
    for (const child of childrenOf(object, contentOf)) if (typeof child === 'object') objects.add(child)
  return objects
}
function childrenOf(value: unknown, contentOf?: (instance: object) => unknown): Iterable<unknown> {
  if (typeof value !== 'object' || value === null) return []
  if (Array.isArray(value) || value instanceof Set) return value
  if (value instanceof Map) return [...value.keys(), ...value.values()]
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype !== Object.prototype && prototype !== null) return [contentOf?.(value)]
  return Object.values(Object.getOwnPropertyDescriptors(value)).map(property => property.value as unknown)
}
