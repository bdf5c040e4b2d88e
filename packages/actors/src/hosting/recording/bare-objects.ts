// Finds the objects without a prototype in a replicated state. Their copies are ordinary objects, on which
// `dictionary[name]` finds `constructor` and `valueOf`, so a replica that restores a snapshot would answer differently.
//
// Invariant: a snapshot lists these objects beside the state. Serialization keeps shared references, so the restored
// list points at the restored objects, whose prototypes are then removed.

/** Lists the null-prototype objects in a value, searching objects, arrays, maps and sets, but not class instances. */
export function bareObjectsIn(root: unknown): object[] {
  const bare: object[] = []
  const seen = new Set<object>()
  const visit = (value: unknown): void => {
    if (typeof value === 'object' && value !== null) seen.add(value)
  }
  visit(root)
  // A set's iterator also visits the values that are added during the loop.
  for (const value of seen) {
    const prototype: unknown = Object.getPrototypeOf(value)
    if (prototype === null) bare.push(value)
    if (prototype === null || prototype === Object.prototype) Object.values(value).forEach(visit)
    else if (Array.isArray(value) || value instanceof Set) value.forEach(visit)
    else if (value instanceof Map) for (const entry of value) entry.forEach(visit)
  }
  return bare
}
