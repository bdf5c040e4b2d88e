// Objects without a prototype in a replicated state. A copy of one is an ordinary object, on which `dictionary[name]`
// finds `constructor` and `valueOf`: a replica that restores a snapshot would answer differently from the others.
//
// Invariant: a snapshot lists these objects beside the state. Shared references survive sealing, so the list of the
// copy names the objects of the copy. Release 8 ignores the list.

/** The objects without a prototype, within plain objects, arrays, maps and sets. A class is left to its codec. */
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
