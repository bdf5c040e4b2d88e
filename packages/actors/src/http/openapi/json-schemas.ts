// The JSON Schemas of an OpenAPI document.
//
// Invariants:
// - A JSON Schema comes from the validator itself (Standard JSON Schema: zod, arktype), or from its vendor's converter
//   (valibot). A validator without either is described as any value.
// - Each `$ref` points into `components.schemas`, because `#` means the whole document, not the embedded schema.
import { createRequire } from 'node:module'
import type { Schema } from '../../api/takes.ts'

export type Json = Readonly<Record<string, unknown>>
type Side = 'input' | 'output'

const COMPONENTS = '#/components/schemas/'

export class JsonSchemas {
  /** The named and the recursive schemas, by their names in `components.schemas`. */
  readonly components = new Map<string, unknown>()

  /** Converts a validator into a JSON Schema. `name` is its component name if it refers to itself. */
  of(schema: Schema | undefined, side: Side, name: string): Json {
    const { $schema: _, $defs = {}, ...root } = convert(schema, side)
    const parts = new Map(Object.entries($defs as Json).map(([id, part]) => [`#/$defs/${id}`, { id, part }]))
    const isRecursive = JSON.stringify([root, $defs]).includes('"$ref":"#"')
    if (isRecursive) parts.set('#', { id: name, part: root })
    // Two schemas may share a name, as the input and the output of one do. The first suffix that is free or equal wins.
    for (let attempt = 1; ; attempt++) {
      const nameOf = (id: string): string => id.replaceAll(/[^\w.-]/g, '_') + (attempt === 1 ? '' : attempt)
      const resolve = (ref: string): string => {
        const target = parts.get(ref) ?? parts.get(unescaped(ref))
        return target === undefined ? ref : COMPONENTS + nameOf(target.id)
      }
      const named = Array.from(parts.values(), ({ id, part }) => [nameOf(id), withRefs(part, resolve)] as const)
      if (named.some(([id, part]) => this.#isOther(id, part))) continue
      for (const [id, part] of named) this.components.set(id, part)
      return isRecursive ? { $ref: resolve('#') } : (withRefs(root, resolve) as Json)
    }
  }
  #isOther(id: string, part: unknown): boolean {
    return this.components.has(id) && JSON.stringify(this.components.get(id)) !== JSON.stringify(part)
  }

  /** Returns the JSON Schemas that make up a union, an intersection or a `$ref`, or else the schema itself. */
  branchesOf(schema: unknown, followed: readonly unknown[] = []): Json[] {
    const { $ref, allOf, oneOf = allOf, anyOf = oneOf } = Object(schema) as Json
    if (followed.includes(schema)) return []
    const parts = typeof $ref === 'string' ? [this.components.get($ref.slice(COMPONENTS.length))] : anyOf
    if (!Array.isArray(parts)) return [Object(schema) as Json]
    return parts.flatMap(part => this.branchesOf(part, [...followed, schema]))
  }
  /** Returns true if no array can match the schema. Returns false if that is not obvious. */
  excludesArrays(schema: Json, followed: readonly unknown[] = []): boolean {
    const {
      type,
      $ref,
      anyOf = schema['oneOf'],
      allOf,
      enum: values = 'const' in schema ? [schema['const']] : undefined,
    } = schema
    if (type !== undefined) return ![type].flat().includes('array')
    if (Array.isArray(values)) return !values.some(value => Array.isArray(value))
    const excludes = (part: unknown): boolean => this.excludesArrays(Object(part) as Json, [...followed, $ref])
    if (Array.isArray(anyOf)) return anyOf.every(excludes)
    if (Array.isArray(allOf)) return allOf.some(excludes)
    if (typeof $ref !== 'string' || followed.includes($ref)) return false
    return excludes(this.components.get($ref.slice(COMPONENTS.length)))
  }
}

function withRefs(value: unknown, resolve: (ref: string) => string): unknown {
  if (Array.isArray(value)) return value.map(item => withRefs(item, resolve))
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, item]) => [
    key,
    key === '$ref' && typeof item === 'string' ? resolve(item) : withRefs(item, resolve),
  ])
  return Object.fromEntries(entries)
}
/** Removes the percent-encoding and the `~` escapes of a JSON pointer. */
const unescaped = (ref: string): string =>
  ref
    .replaceAll(/(%[\da-f]{2})+/gi, text => Buffer.from(text.replaceAll('%', ''), 'hex').toString())
    .replaceAll('~1', '/')
    .replaceAll('~0', '~')

/** Builds the schema of a tagged value, such as `{"$date": …}`. README.md lists the tags. */
const tagged = (tag: string, value: Json): Json => ({ type: 'object', properties: { [tag]: value }, required: [tag] })
const TAGGED: Readonly<Record<string, Json>> = {
  date: tagged('$date', { type: 'string', format: 'date-time' }),
  bigint: tagged('$bigint', { type: 'string' }),
  map: tagged('$map', { type: 'array', items: { type: 'array' } }),
  set: tagged('$set', { type: 'array' }),
}

/** The argument that zod passes to `override`. */
interface ZodPart {
  readonly zodSchema: { readonly _zod: { readonly def: { readonly type: string; readonly coerce?: boolean } } }
  readonly jsonSchema: object
}
const ZOD_OPTIONS = {
  unrepresentable: 'any',
  override({
    zodSchema: {
      _zod: { def },
    },
    jsonSchema,
  }: ZodPart): void {
    if (def.coerce !== true) Object.assign(jsonSchema, TAGGED[def.type])
  },
}

function convert(schema: Schema | undefined, side: Side): Json {
  const standard = schema?.['~standard'] as
    | { readonly vendor: string; readonly jsonSchema?: Record<string, (options: object) => Json> }
    | undefined
  // a type that cannot be described becomes "any" instead of an error
  const libraryOptions = standard?.vendor === 'zod' ? ZOD_OPTIONS : { unrepresentable: 'any' }
  try {
    const converted = standard?.jsonSchema?.[side]?.({ target: 'draft-2020-12', libraryOptions })
    return converted ?? (standard?.vendor === 'valibot' ? ofValibot(schema!, side) : {})
  } catch {
    return {}
  }
}
function ofValibot(schema: Schema, side: Side): Json {
  const { toJsonSchema } = createRequire(import.meta.url)('@valibot/to-json-schema') as {
    toJsonSchema(this: void, schema: Schema, options: object): Json
  }
  const overrideSchema = ({ valibotSchema }: { readonly valibotSchema: { readonly type: string } }) =>
    TAGGED[valibotSchema.type]
  return toJsonSchema(schema, { target: 'draft-2020-12', typeMode: side, errorMode: 'ignore', overrideSchema })
}
