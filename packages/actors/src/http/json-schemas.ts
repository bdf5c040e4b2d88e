// The JSON Schemas of an OpenAPI document.
//
// Invariants: they come out of the schemas themselves (Standard JSON Schema: zod, arktype), or out of their maker's own
// package (valibot). What has none is any value. Each `$ref` leads into `components.schemas`, because in a document `#`
// is the document, and not the schema that was put into it.
import { createRequire } from 'node:module'
import type { Schema } from '../api/takes.ts'

export type Json = Readonly<Record<string, unknown>>
type Side = 'input' | 'output'

const COMPONENTS = '#/components/schemas/'

export class JsonSchemas {
  /** Named and recursive schemas. */
  readonly components = new Map<string, unknown>()

  /** `name` is for a schema that refers to itself. */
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

  /** Whether no array fits the schema. If that is not plain to see, one may. */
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
/** A JSON pointer as plain text. */
const unescaped = (ref: string): string =>
  ref
    .replaceAll(/(%[\da-f]{2})+/gi, text => Buffer.from(text.replaceAll('%', ''), 'hex').toString())
    .replaceAll('~1', '/')
    .replaceAll('~0', '~')

/** The forms that README.md gives to values which JSON does not have. */
const tagged = (tag: string, value: Json): Json => ({ type: 'object', properties: { [tag]: value }, required: [tag] })
const TAGGED: Readonly<Record<string, Json>> = {
  date: tagged('$date', { type: 'string', format: 'date-time' }),
  bigint: tagged('$bigint', { type: 'string' }),
  map: tagged('$map', { type: 'array', items: { type: 'array' } }),
  set: tagged('$set', { type: 'array' }),
}

/** What zod passes to `override`. */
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
  // what cannot be described becomes "anything", and is no error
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
