// Applies a behavior's schema to a stored state.
//
// Invariant: a field that the schema does not know is kept. Most validators strip it, which would delete what newer code
// has stored as soon as a deployment is rolled back. Only a field that the schema converts, as in a rename, is dropped.
import { keysOfIssue, type Schema, type Validated } from '../../api/takes.ts'
import { messageOf } from '../../core/errors.ts'
import { isPromise } from '../../core/turns/turn.ts'
import { formatPath, isRecord, setField } from '../../core/values/fields.ts'
import type { JsonText } from '../../store/contract.ts'
import { decode, encode, type RefHooks } from '../../store/values.ts'

const MAX_SHOWN_ISSUES = 3

export function describeIssues(issues: NonNullable<Validated<unknown>['issues']>): string {
  const shown = issues.slice(0, MAX_SHOWN_ISSUES)
  return shown.map(issue => `${formatPath(keysOfIssue(issue))}: ${issue.message}`).join('; ')
}

/** Returns why the schema rejects a state, or undefined if it fits. The schema may change the value that it is given. */
export function misfitOf(schema: Schema, state: unknown): string | undefined | Promise<string | undefined> {
  const reasonsOf = ({ issues }: Validated<unknown>): string | undefined => issues && describeIssues(issues)
  const result = schema['~standard'].validate(state)
  return isPromise(result) ? Promise.resolve(result).then(reasonsOf, messageOf) : reasonsOf(result)
}

/** A field of `input` that its counterpart `output` lacks. */
interface DroppedField {
  readonly name: string
  readonly input: Record<string, unknown>
  readonly output: object
}

/** The state is text, as a schema may change the value that it is given. Rejects if the schema throws. */
export async function applySchema(schema: Schema, state: JsonText, refs: RefHooks): Promise<Validated<JsonText>> {
  const validate = async (input: unknown): Promise<Validated<JsonText>> => {
    const result = await schema['~standard'].validate(input)
    return result.issues === undefined ? { value: encode(result.value, refs, 'state') } : result
  }
  const result = await validate(decode(state, refs))
  if (result.issues !== undefined || result.value === state) return result
  const isSameFor = (input: unknown): Promise<boolean> =>
    validate(input).then(
      other => other.issues === undefined && other.value === result.value,
      () => false,
    )
  const output = decode(result.value, refs)
  for (const [name, fields] of Map.groupBy(droppedFields(decode(state, refs), output), field => field.name)) {
    // The schema converts a field if its result depends on that field, and not merely on chance or on the time.
    const without = decode(state, refs)
    for (const field of droppedFields(without, output)) if (field.name === name) delete field.input[name]
    const isConverted = !(await isSameFor(without)) && (await isSameFor(decode(state, refs)))
    if (!isConverted) for (const field of fields) setField(field.output, name, field.input[name])
  }
  return { value: encode(output, refs, 'state') }
}

function* droppedFields(input: unknown, output: unknown): Generator<DroppedField> {
  if (isRecord(input) && isRecord(output)) {
    for (const name of Object.keys(input)) {
      if (Object.hasOwn(output, name)) yield* droppedFields(input[name], output[name])
      else yield { name, input, output }
    }
  } else if (input instanceof Map && output instanceof Map) {
    for (const [key, value] of input) yield* droppedFields(value, output.get(key))
  } else if (input instanceof Set && output instanceof Set) {
    yield* droppedFields([...input], [...output])
  } else if (Array.isArray(input) && Array.isArray(output)) {
    for (const [old, item] of pairItems(input, output)) yield* droppedFields(old, item)
  }
}

/** Finds the origin of each item by its content, as a schema may sort, filter or extend a list. Ties keep their order. */
function* pairItems(input: readonly unknown[], output: readonly unknown[]): Generator<[unknown, unknown]> {
  const unpaired = new Set(input.filter(isObject))
  const converted: object[] = []
  for (const item of output.filter(isObject)) {
    const same = unpaired.values().find(old => countDifferences(old, item) === 0)
    if (same === undefined) converted.push(item)
    else if (unpaired.delete(same)) yield [same, item]
  }
  for (const item of converted.slice(0, unpaired.size)) {
    const closest = unpaired.values().reduce((a, b) => (countDifferences(b, item) < countDifferences(a, item) ? b : a))
    unpaired.delete(closest)
    yield [closest, item]
  }
}

/** Counts the unequal values among the fields that both have. */
function countDifferences(a: unknown, b: unknown): number {
  if (a instanceof Date && b instanceof Date) return countDifferences(a.getTime(), b.getTime())
  if (!isObject(a) || !isObject(b)) return Object.is(a, b) ? 0 : 1
  const [ofA, ofB] = [partsOf(a), partsOf(b)]
  const shared = Object.keys(ofA).filter(name => Object.hasOwn(ofB, name))
  return shared.reduce((sum, name) => sum + countDifferences(ofA[name], ofB[name]), 0)
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null
/** An instance, such as a ref, may lead to a cycle, so only its own primitive fields count. */
function partsOf(value: object): Record<string, unknown> {
  if (isRecord(value)) return value
  if (Symbol.iterator in value) return Object.fromEntries([...(value as Iterable<unknown>)].entries())
  return Object.fromEntries(Object.entries(value).filter(([, part]) => !isObject(part)))
}
