// Tells a field of `state()` from an entry whose name it computes, as in `{ [month]: 100 }`. An older key lacks both,
// but must get only the first: the second would change its state although the code is the same.
//
// Invariant: a name counts as a field unless the code or the stored state shows otherwise.
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { type FieldPath, type Fields, valueAt } from '../../core/values/fields.ts'

/** `.name`, `name:`, `'name':` and the shorthand `name,`. */
const PROPERTY =
  /(?<!\.)\.([\p{ID_Continue}$]+)|(?<![\p{ID_Continue}$])([\p{ID_Continue}$]+)\s*[:,}]|['"]([^'"\n]*)['"]\s*:/gu
/** `{ [name]: … }`, `record[name] = …` and `Object.fromEntries`. */
const COMPUTED_PROPERTY = /\]\s*(:|=(?![=>]))|fromEntries/
/** A year, a timestamp, or an id. */
const LONG_NUMBER = /\d{4}/

const namesIn = (code: string): Set<string> =>
  new Set(code.matchAll(PROPERTY).map(match => match[1] ?? match[2] ?? match[3]!))

export class ComputedNames {
  readonly #fields: Fields
  readonly #written: ReadonlySet<string>
  readonly #computesNames: boolean

  /** `fields` are those of a new actor's state. */
  constructor({ state, handlers, started }: BehaviorValue, fields: Fields) {
    this.#fields = fields
    this.#written = namesIn([state, started, ...Object.values(handlers)].map(String).join('\n'))
    this.#computesNames = COMPUTED_PROPERTY.test(String(state))
  }

  /** True if what the stored state lacks at this path is no field of the code. `depth` counts the wrappers around it. */
  has(stored: unknown, path: FieldPath, depth: number): boolean {
    const [parent, name] = [path.slice(0, -1), path.at(-1)!]
    if (this.#written.has(name)) return false
    if (LONG_NUMBER.test(name)) return true
    const defaults = new Map(parent.reduce((fields, step) => new Map(fields).get(step)!, this.#fields))
    const names = Object.keys(valueAt(stored, parent) as object)
    // The key has the name that was computed when it was new, unless a handler has deleted that.
    const others = names.filter(other => !defaults.has(other)).length
    if (this.#computesNames && (others > 0 || names.length === 0)) return true
    return parent.length > depth && others > 0 && others === names.length
  }
}
