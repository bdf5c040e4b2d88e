// Tells a field that `state()` has gained from one that a handler has deleted. A stored state lacks both.
//
// Invariants:
// - A turn that removes a field of `state()` writes a row `~absent["the","path"]` in the same commit. So a state that
//   has all its fields costs no row and no read.
// - The text of a state ends with a space if its writer keeps those rows. Any other writer drops the space: an earlier
//   release, an import, an operator's SQL. Why such a state lacks a field is unknown, unless a row says so.
// - The rows and the space are a stored format.
import { type FieldPath, type Fields, missingFields } from '../../core/values/fields.ts'
import type { JsonText } from '../../store/contract.ts'
import { isName } from '../../store/names.ts'
import type { Changes } from '../changes.ts'

export const TRACKED_SUFFIX = ' '
/** The values of a row. */
const DELETED: JsonText = '"deleted"'
const UNKNOWN: JsonText = '"unknown"'

interface Absence {
  readonly path: FieldPath
  /** Null if the field is new to the key. */
  readonly why: JsonText | null
  readonly hasRow: boolean
}

const rowOf = (path: FieldPath): string => `~absent${JSON.stringify(path)}`

export class AbsentFields {
  readonly #fields: Fields
  /** By the row's name: what the state lacked after the last ended transaction. Undefined if it had all fields. */
  #absent: Map<string, Absence> | undefined = undefined

  constructor(fields: Fields) {
    this.#fields = fields
  }

  missingIn(plain: unknown): FieldPath[] {
    return missingFields(this.#fields, plain) ?? []
  }
  /** The missing fields that may be either new or deleted. */
  get unexplained(): FieldPath[] {
    return [...(this.#absent?.values() ?? [])].filter(({ why }) => why === UNKNOWN).map(({ path }) => path)
  }

  /** Finds out why a stored state lacks these fields, and resolves with those that `state()` has gained. */
  async load(
    missing: readonly FieldPath[],
    isTracked: boolean,
    computed: readonly FieldPath[],
    readRow: (name: string) => Promise<JsonText | null>,
  ): Promise<FieldPath[]> {
    const explain = async (path: FieldPath): Promise<Absence> => {
      if (computed.includes(path)) return { path, why: DELETED, hasRow: false }
      const row = isName(rowOf(path)) ? await readRow(rowOf(path)) : UNKNOWN
      return { path, why: row ?? (isTracked ? null : UNKNOWN), hasRow: row !== null }
    }
    const all = await Promise.all(missing.map(explain))
    this.#absent = new Map(all.map(absence => [rowOf(absence.path), absence]))
    return all.filter(({ why }) => why === null).map(({ path }) => path)
  }

  /** Adds the rows that explain this state to the changes that store it. */
  save(plain: unknown, changes: Changes): void {
    const missing = missingFields(this.#fields, plain)
    const earlier = this.#absent
    if (missing === undefined && earlier === undefined) return
    const absent = new Map<string, Absence>()
    for (const path of missing ?? []) {
      const name = rowOf(path)
      const absence = earlier?.get(name) ?? { path, why: DELETED, hasRow: false }
      if (!absence.hasRow && isName(name)) changes.setRow(name, absence.why ?? DELETED)
      absent.set(name, { ...absence, hasRow: true })
    }
    for (const [name, { hasRow }] of earlier ?? [])
      if (hasRow && !absent.has(name) && isName(name)) changes.setRow(name, null)
    this.#absent = missing && absent
  }
}
