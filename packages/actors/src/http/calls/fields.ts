// The fields of a form or a query, which may repeat a name. The JSON Schema of the handler's schema says which are lists.
//
// Invariants:
// - A schema gets a list only where its JSON Schema has one, so it cannot join the values or fall back to a default.
// - A list that the JSON Schema does not show is refused, and not read as its fallback.
// - No value is dropped, except a duplicate, and the hidden field that stands before a ticked checkbox.
import { isDeepStrictEqual } from 'node:util'
import { keysOfIssue, type Schema, type Validated } from '../../api/takes.ts'
import { setField } from '../../core/values/fields.ts'
import { type Json, JsonSchemas } from '../openapi/json-schemas.ts'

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

  /** Validates the fields. A name with different values is an issue, unless the schema takes a list or ignores it. */
  async validate(schema: Schema): Promise<Validated<unknown>> {
    const typesOf = fieldTypesOf(schema)
    const repeated: string[] = []
    const fields = this.#objectOf((values, name) => {
      const types = typesOf(name)
      if (types.includes('array')) return values.length > 1 || types.every(type => type === 'array' || type === 'null')
      if (!hasOneMeaning(values) && types.length > 0) repeated.push(name)
      return !hasOneMeaning(values)
    })
    const isUntyped = (name: string): boolean => typesOf(name).includes('any')
    if (repeated.length > 0)
      return rejectFields(
        repeated,
        repeated.some(isUntyped) ? `${REPEATED_FIELD_MESSAGE}. ${UNTYPED_FIELD_MESSAGE}` : REPEATED_FIELD_MESSAGE,
      )
    const result = await schema['~standard'].validate(fields)
    const mayBeList = (name: string): boolean =>
      isUntyped(name) && (hasIssueForField(result, name) || Array.isArray(fieldOf(result, name)))
    const suspects = Object.keys(fields).filter(mayBeList)
    if (suspects.length === 0) return result
    const lists = Object.fromEntries(suspects.map(name => [name, this.#values.get(name)]))
    try {
      const asLists = await schema['~standard'].validate({ ...fields, ...lists })
      const differs = (name: string): boolean => !isDeepStrictEqual(fieldOf(result, name), fieldOf(asLists, name))
      const misread = suspects.filter(
        name => !hasIssueForField(asLists, name) && (hasIssueForField(result, name) || differs(name)),
      )
      return misread.length === 0 ? result : rejectFields(misread, UNTYPED_FIELD_MESSAGE)
    } catch {
      return result // a transform that throws for a list takes a string
    }
  }
}

const REPEATED_FIELD_MESSAGE =
  'the name is repeated, but openapi.json has no list here. Send one value, or JSON as ?args='
const UNTYPED_FIELD_MESSAGE =
  'A list in a form or a query needs a JSON Schema: on the server, install @valibot/to-json-schema, or use zod 4.2 or later (not zod/mini)'
const rejectFields = (names: readonly string[], message: string): Validated<never> => ({
  issues: names.map(name => ({ message, path: [name] })),
})
const hasIssueForField = ({ issues }: Validated<unknown>, name: string): boolean =>
  issues?.some(issue => keysOfIssue(issue)[0] === name) === true
const fieldOf = (result: Validated<unknown>, name: string): unknown => Object(Object(result).value)[name]

/** True if the last value says all that the values say. */
const hasOneMeaning = (values: readonly string[]): boolean =>
  values.every(value => value === values[0]) || (values.length === 2 && UNTICKED.test(values[0]!))

/** Returns the JSON types that a field may have: `'any'` if they are unknown, and none if the schema lacks the field. */
type FieldTypes = (name: string) => readonly unknown[]
const fieldTypes = new WeakMap<Schema, FieldTypes>()

function fieldTypesOf(schema: Schema): FieldTypes {
  const known = fieldTypes.get(schema)
  if (known !== undefined) return known
  const schemas = new JsonSchemas()
  const objects = schemas.branchesOf(schemas.of(schema, 'input', 'fields')).filter(({ type }) => type !== 'null')
  const typesOf: FieldTypes = name =>
    objects.flatMap(({ properties, additionalProperties = properties === undefined }) => {
      const field = Object.hasOwn(Object(properties), name) ? (properties as Json)[name] : additionalProperties
      return field === false ? [] : schemas.branchesOf(field).flatMap(({ type = 'any' }) => type)
    })
  fieldTypes.set(schema, typesOf)
  return typesOf
}
