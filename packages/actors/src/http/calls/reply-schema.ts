// Passes a reply through the schema that `takes` has for it.
//
// Invariant: a schema does not uncover what `toJSON()` hides. A schema of an object copies an instance's fields into a
// plain object, which has no `toJSON()`. If it has copied a hidden one, it runs again on what `toJSON()` returns.
import { typeOf } from '../../client/tags.ts'
import { hasToJson, MAX_DEPTH, shownOf } from '../../client/value.ts'
import type { ActorRef } from '../../core/actors/ref.ts'
import { InvalidCall } from '../../core/errors.ts'
import type { ExposedHandler } from '../door.ts'

type Fields = Record<string, unknown>

/** Returns the output of the handler's reply schema, if it has one. Throws InvalidCall if the reply does not fit. */
export async function validateReply(
  { id }: ActorRef,
  { name, gives }: ExposedHandler,
  reply: unknown,
): Promise<unknown> {
  if (gives === undefined) return reply
  for (let input = reply, round = 0; round < MAX_DEPTH; round++) {
    const result = await gives['~standard'].validate(input)
    if (result.issues !== undefined) {
      const what = `the reply of ${id}.${name}${round === 0 ? '' : ', as toJSON() shows it,'}`
      throw new InvalidCall(`${what} does not fit its schema in takes(): ${result.issues[0]!.message}`)
    }
    const covered = cover(input, result.value, '')
    if (Object.is(covered, input)) return result.value
    input = covered
  }
  throw new InvalidCall(`the reply of ${id}.${name} is nested more than ${MAX_DEPTH} levels deep`)
}

/** Replaces each instance in `input` whose hidden fields are in `output` by its `toJSON()`. Copies only what changes. */
function cover(input: unknown, output: unknown, key: string): unknown {
  if (input === output || !isObject(input) || !isObject(output) || hasToJson(output)) return input
  if (hasToJson(input)) {
    const shown = shownOf(input, key)
    if (uncovers(input, Object(shown) as Fields, output)) return shown
  }
  if ((input instanceof Map && output instanceof Map) || (input instanceof Set && output instanceof Set)) {
    const items = [...input]
    const covered = cover(items, [...output], key) as [unknown, unknown][]
    if (covered === items) return input
    return input instanceof Map ? new Map(covered) : new Set(covered)
  }
  if (!Array.isArray(input) && typeOf(input) !== 'Object') return input
  let copy: Fields | undefined
  for (const field of Object.keys(output)) {
    const item = input[field]
    const covered = cover(item, output[field], field)
    if (Object.is(covered, item)) continue
    if (hasToJson(input)) return shownOf(input, key)
    copy ??= Object.assign(Array.isArray(input) ? [] : {}, input)
    copy[field] = covered
  }
  return copy ?? input
}

/** True if `output` has a field of the instance that `shown` lacks or changes. A date as text hides nothing. */
function uncovers(instance: Fields, shown: Fields, output: Fields): boolean {
  return Object.keys(output).some(field => {
    const value = instance[field]
    if (value === undefined || Object.is(shown[field], value)) return false
    return !(value instanceof Date && shown[field] === value.toJSON())
  })
}

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null
