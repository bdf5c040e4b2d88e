// Describes a gateway as OpenAPI 3.1: each handler that a door exposes, with its arguments and its reply.
//
// Invariants:
// - The gateway reads a request that conforms to the document as the document describes it.
// - The same doors produce the same text, so its hash tells pages whether the API has changed.
import { rawIn, type Schema } from '../../api/takes.ts'
import type { OpenDoor, ExposedHandler } from '../door.ts'
import { type Json, JsonSchemas } from './json-schemas.ts'

const problem = { $ref: '#/components/responses/Problem' }
const json = (schema: Json): Json => ({ 'application/json': { schema } })
const BYTES = { 'application/octet-stream': {} }
const stream = { 'text/event-stream': { schema: { type: 'string' } } }

/** Builds the OpenAPI document. `base` is the path at which the gateway is mounted. */
export function openapi(doors: ReadonlyMap<string, OpenDoor>, base: string): object {
  const paths: Record<string, Json> = {}
  const schemas = new JsonSchemas()
  for (const [name, door] of doors) {
    const path = `${base}/${name}${door.isKeyed ? '/{key}' : ''}`
    const key = { name: 'key', in: 'path', required: true, schema: { type: 'string' } }
    const parameters = door.isKeyed ? { parameters: [key] } : {}
    for (const handler of door.handlers.values()) {
      const id = `${name}.${handler.name}`
      const responses = responsesOf(id, handler, schemas)
      const post = { operationId: id, ...requestBody(id, handler, schemas), responses }
      paths[`${path}/${handler.name}`] = {
        ...parameters,
        ...(handler.isRead && { get: getOperation(id, handler, responses) }),
        post,
      }
    }
    for (const event of door.events.keys())
      paths[`${path}/${event}`] = { ...parameters, get: followOperation(name, event) }
  }
  const info = { title: 'Actors', version: '1' }
  const detail = { type: 'object', required: ['status', 'code', 'detail', 'ran'], properties: PROBLEM }
  const Problem = { description: 'It has failed.', content: { 'application/problem+json': { schema: detail } } }
  const named = schemas.components.size > 0 && { schemas: Object.fromEntries(schemas.components) }
  return { openapi: '3.1.0', info, paths, components: { ...named, responses: { Problem } } }
}
const PROBLEM = {
  status: { type: 'integer' },
  code: { type: 'string' },
  detail: { type: 'string' },
  ran: { enum: ['no', 'yes', 'unknown'] },
  data: {},
  refused: { const: true },
  retryAfter: { type: 'number' },
  issues: {
    type: 'array',
    items: {
      type: 'object',
      required: ['message', 'path'],
      properties: { message: { type: 'string' }, path: { type: 'string' } },
    },
  },
}

function requestBody(id: string, { schemas: takes }: ExposedHandler, schemas: JsonSchemas): Json {
  if (takes === undefined) return { requestBody: { description: 'The arguments.', content: json({ type: 'array' }) } }
  if (takes.length === 0) return {}
  if (rawIn(takes[0]) !== undefined) return { requestBody: { required: true, content: BYTES } }
  const items = takes.map((schema, at) => schemas.of(schema, 'input', `${id}.argument${at + 1}`))
  const minItems = takes.findLastIndex(schema => !isOptional(schema)) + 1
  // an array in the body is the argument list, so an argument that may be an array must be wrapped in one
  const isBare = items.length === 1 && schemas.excludesArrays(items[0]!)
  const schema = isBare ? items[0]! : argumentList(items, minItems)
  return { requestBody: { required: minItems > 0, content: json(schema) } }
}
/**
 * The schema of an argument list. It has a variant for each length, as generators treat all `prefixItems` as required.
 */
function argumentList(items: readonly Json[], minItems: number): Json {
  const listOf = (length: number): Json => ({
    type: 'array',
    prefixItems: items.slice(0, length),
    minItems: length,
    maxItems: length,
  })
  const shortest = Math.max(1, minItems)
  if (shortest === items.length) return listOf(shortest)
  const lists = Array.from({ length: items.length - shortest + 1 }, (_, more) => listOf(shortest + more))
  return { type: 'array', prefixItems: items, anyOf: lists }
}
function isOptional(schema: Schema): boolean {
  try {
    const result = schema['~standard'].validate(undefined)
    if (!(result instanceof Promise)) return result.issues === undefined
    result.catch(() => {})
  } catch {
    // a schema that throws on undefined is not optional
  }
  return false
}
function getOperation(id: string, { schemas }: ExposedHandler, responses: Json): Json {
  const description = 'The arguments, as a JSON array.'
  const required = schemas?.some(schema => !isOptional(schema)) === true
  const args = { name: 'args', in: 'query', description, required, schema: { type: 'string' } }
  return { operationId: `${id}.get`, ...(schemas?.length !== 0 && { parameters: [args] }), responses }
}
function responsesOf(id: string, { gives }: ExposedHandler, schemas: JsonSchemas): Json {
  const content = rawIn(gives) === undefined ? json(schemas.of(gives, 'output', `${id}.reply`)) : BYTES
  const reply = { description: 'The reply.', content }
  const mayBeEmpty = gives === undefined || isOptional(gives)
  return { 200: reply, ...(mayBeEmpty && { 204: { description: 'There is no reply.' } }), default: problem }
}
function followOperation(door: string, event: string): Json {
  const past = { name: 'past', in: 'query', schema: { type: 'integer', minimum: 0 } }
  const events = { description: 'Each event, from now on.', content: stream }
  return { operationId: `${door}.${event}.follow`, parameters: [past], responses: { 200: events, default: problem } }
}
