// Validates the arguments of an operator's call with the handler's schemas, as a door does. No compiler has seen them.
//
// Invariant: a handler without schemas gets the arguments as they are.
import { chosenSchema, type Issue, keysOfIssue, schemasOf } from '../../api/takes.ts'
import type { BehaviorValue } from '../../core/behaviors/definition.ts'
import { InspectError } from '../api.ts'

/** Returns the output of the schemas. Rejects with InspectError. */
export async function validArguments({ handlers }: BehaviorValue, name: string, args: unknown[]): Promise<unknown[]> {
  const schemas = Object.hasOwn(handlers, name) ? schemasOf(handlers[name]!).takes : undefined
  if (schemas === undefined) return args
  if (args.length > schemas.length)
    throw new InspectError('bad-request', `${name} gets ${args.length} arguments, and takes ${schemas.length} at most`)
  const values: unknown[] = []
  for (const [at, schema] of schemas.entries()) {
    const result = await chosenSchema(schema, values)['~standard'].validate(args[at])
    if (result.issues !== undefined) {
      const issues = result.issues.map(issue => `${pathOf(at, issue)}: ${issue.message}`)
      throw new InspectError('bad-request', `${name} refuses its ${issues.join('; ')}`)
    }
    values.push(result.value)
  }
  while (values.length > args.length && values.at(-1) === undefined) values.pop()
  return values
}

const pathOf = (at: number, issue: Issue): string => [`argument ${at + 1}`, ...keysOfIssue(issue)].join('.')
