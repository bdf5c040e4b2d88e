// The fields of a form or a query, which may repeat a name. The handler's schema decides which of them are lists.
//
// Invariant: no value is dropped, except a duplicate, and the hidden field that stands before a ticked checkbox.
import { isDeepStrictEqual } from 'node:util'
import { type Issue, keysOfIssue, type Schema, type Validated } from '../../api/takes.ts'
import { setField } from '../../core/values/fields.ts'

/** The usual values of the hidden field that says "not ticked". */
const UNTICKED = /^(|0|false|off|no?)$/i

export class Fields {
  readonly #values = new Map<string, string[]>()

  constructor(entries: Iterable<readonly [name: string, value: string]>) {
    for (const [name, value] of entries) {
      const values = this.#values.get(name)
      if (values === undefined) this.#values.set(name, [value])
      else values.push(value)
    }
  }

  /** Returns the fields for a handler without schemas: a list only where one string would drop a value. */
  toObject(): Record<string, unknown> {
    return this.#objectOf(values => !hasOneMeaning(values))
  }
  #objectOf(isList: (values: readonly string[], name: string) => boolean): Record<string, unknown> {
    const fields = {}
    for (const [name, values] of this.#values) setField(fields, name, isList(values, name) ? values : values.at(-1))
    return fields
  }

  /** Validates repeated names as lists, and others as strings. Where that drops no value, it also tries the other form. */
  async validate(schema: Schema): Promise<Validated<unknown>> {
    const switched = new Set<string>()
    const input = (): Record<string, unknown> =>
      this.#objectOf((values, name) => values.length > 1 !== switched.has(name))
    const run = async (): Promise<Validated<unknown>> => await schema['~standard'].validate(input())
    const first = await run()
    let result = first
    /** The lists that the schema has accepted, but whose result is no list. */
    const accepted = new Set<string>()
    // only a result without issues shows what the schema makes of a list, and it may then refuse the string
    for (let round = 0; round < 3; round++) {
      const before = [...switched]
      const refused = new Set(result.issues?.map(fieldOf))
      for (const [name, values] of this.#values) {
        const isRepeated = values.length > 1
        const isMisread = isRepeated && result.issues === undefined && !isListIn(result.value, name)
        const isRefused = refused.has(name) || (isRepeated && refused.has(''))
        if (accepted.has(name)) {
          if (isRefused) switched.delete(name)
        } else if (hasOneMeaning(values) && (isMisread || isRefused)) {
          if (isMisread && !switched.has(name)) accepted.add(name)
          switched.add(name)
        }
      }
      if (isDeepStrictEqual([...switched], before)) break
      result = await run()
    }
    if (result.issues === undefined) return await this.#refuseJoined(schema, input(), result.value)
    if (result === first) return result
    // a string that fails in both forms is reported as the caller has sent it
    const asSent = new Map(first.issues?.map(issue => [fieldOf(issue), issue]))
    const isSingle = (name = ''): boolean => this.#values.get(name)?.length === 1
    return { issues: result.issues.map(issue => (isSingle(fieldOf(issue)) && asSent.get(fieldOf(issue))) || issue) }
  }

  /** Refuses the lists that the schema reads as their joined text, as `z.coerce.string()` reads a and b as "a,b". */
  async #refuseJoined(schema: Schema, input: Record<string, unknown>, value: unknown): Promise<Validated<unknown>> {
    const isList = (name: string): boolean => Array.isArray(input[name]) && this.#values.get(name)!.length > 1
    let names = Object.keys(input).filter(name => isList(name) && !isListIn(value, name))
    const readAs = async (textOf: (values: string[]) => string): Promise<Validated<unknown>> => {
      const texts = Object.fromEntries(names.map(name => [name, textOf(this.#values.get(name)!)]))
      return await schema['~standard'].validate({ ...input, ...texts })
    }
    if (names.length === 0) return { value }
    let joined = await readAs(String)
    if (joined.issues !== undefined) {
      const takeOnlyLists = new Set(joined.issues.map(fieldOf))
      names = names.filter(name => !takeOnlyLists.has(name))
      joined = await readAs(String)
    }
    if (joined.issues !== undefined) return { value }
    // a field that the schema ignores reads the same in every form
    const last = await readAs(values => values.at(-1)!)
    const [asJoined, asLast] = [joined.value, last.issues === undefined ? last.value : undefined]
    const isWholeMisread = isDeepStrictEqual(asJoined, value) && !isDeepStrictEqual(asLast, value)
    const isKept = (name: string): boolean => Object.hasOwn(Object(value) as object, name)
    const isSame = (other: unknown, name: string): boolean =>
      isDeepStrictEqual(fieldIn(other, name), fieldIn(value, name))
    const kept = names.filter(name => isKept(name) && isSame(asJoined, name) && !isSame(asLast, name))
    const misread = kept.length === 0 && isWholeMisread ? names : kept
    const message = 'this takes one value, but the name is repeated'
    return misread.length === 0 ? { value } : { issues: misread.map(name => ({ message, path: [name] })) }
  }
}

/** True if the last value says all that the values say. */
const hasOneMeaning = (values: readonly string[]): boolean =>
  values.every(value => value === values[0]) || (values.length === 2 && UNTICKED.test(values[0]!))

/** Returns the field that an issue refuses as a whole, `''` for the whole object, or undefined for a part of a field. */
function fieldOf(issue: Issue): string | undefined {
  const [name = '', part] = keysOfIssue(issue)
  return part === undefined ? name : undefined
}
const fieldIn = (output: unknown, name: string): unknown => Reflect.get(Object(output), name)
function isListIn(output: unknown, name: string): boolean {
  const value = fieldIn(output, name)
  return Array.isArray(value) || value instanceof Set
}
