// The definition of a workflow as users write it, its validation, and the way back to it from the behavior that
// `workflow` has made of it.
//
// Invariant: the registry holds only definitions, never the state of a system.
import type { IndexFields } from '../api/behavior.ts'
import type { Schema } from '../api/takes.ts'
import { checkOptions } from '../client/check-options.ts'
import { InvalidCall, describeValue } from '../core/errors.ts'
import type { Limit, WorkflowContext } from './context.ts'
import { checkDuration, checkFunction, checkLabel, checkLimit } from './options.ts'

export const DEFAULT_KEEP_MS: number = 30 * 86_400_000

/** The parts of a workflow: the second argument of `workflow`. */
export interface WorkflowDefinition<Input, Result, Signals, Fields = IndexFields> {
  /** The workflow's identity, and the default name of its group. @default required */
  readonly name: string
  /** The version with which new runs start. A run keeps its own, and reads it as `ctx.version`. @default 1 */
  readonly version?: number
  /** How long a run stays in the store after it has ended, in ms. It may be `Infinity`. @default 30 days */
  readonly keep?: number
  /** The same for a run that has failed. @default `keep` if that is set, or else until it is retried or deleted */
  readonly keepFailed?: number
  /**
   * Limits the runs, from their first step to their end. Others wait with the status `'queued'`. A function chooses the
   * limit by the input.
   * @default none
   */
  readonly limit?: Limit | ((input: NoInfer<Input>) => Limit | undefined)
  /**
   * Up to 8 fields by which `findKeys` and operators find runs. `progress` is the last value of `ctx.progress`.
   * @default only the runs that have a `why` are found
   */
  readonly index?: (input: Input, progress: unknown) => Fields & { readonly [F in keyof Fields]: IndexFields[string] }
  /** The schema of the input. A door needs it for `start` and `run`. It also gives the input its type. @default none */
  readonly input?: Schema<unknown, Input>
  /**
   * The schema of each signal's value. A door needs them for `signal`. They also give the signals their types.
   * @default none
   */
  readonly signals?: { readonly [Name in keyof Signals]: Schema<unknown, Signals[Name]> }
  /**
   * The workflow's function. It is called again from its top whenever the run wakes, so all work belongs in
   * `ctx.step`.
   * @default required
   */
  run(this: void, ctx: WorkflowContext<Signals>, input: Input): Promise<Result>
}

export type AnyDefinition = WorkflowDefinition<unknown, unknown, Record<string, unknown>>
export type WorkflowFunction = AnyDefinition['run']

const WORKFLOW_OPTION_RULES = {
  name: 'any',
  version: 'number',
  keep: 'any',
  keepFailed: 'any',
  limit: 'any',
  index: 'any',
  input: 'any',
  signals: 'object',
  run: 'any',
} as const

/** Validates a definition for JavaScript callers. `behavior` checks the name and the version. Throws InvalidCall. */
export function checkWorkflow(definition: AnyDefinition): void {
  checkOptions('workflow', definition, WORKFLOW_OPTION_RULES)
  const { name, keep, keepFailed, limit, index, input, signals = {}, run } = definition
  const what = `workflow '${checkLabel('the name of a workflow', name)}'`
  checkFunction(`${what}: run`, run)
  if (keep !== undefined) checkDuration(`${what}: keep`, keep)
  if (keepFailed !== undefined) checkDuration(`${what}: keepFailed`, keepFailed)
  if (limit !== undefined && typeof limit !== 'function') checkLimit(`${what}: limit`, limit)
  if (index !== undefined) checkFunction(`${what}: index`, index)
  if (input !== undefined) checkSchema(`${what}: input`, input)
  for (const [signal, schema] of Object.entries(signals)) checkSchema(`${what}: signals.${signal}`, schema)
}

function checkSchema(what: string, schema: Schema): void {
  if (typeof schema?.['~standard']?.validate === 'function') return
  throw new InvalidCall(
    `${what} is ${describeValue(schema)}; it must be a Standard Schema, as of zod, valibot or arktype`,
  )
}

const definitions = new WeakMap<object, AnyDefinition>()

export function registerWorkflow(behavior: object, definition: AnyDefinition): void {
  definitions.set(behavior, definition)
}

/** Returns the definition of what `workflow` has returned, or undefined for any other value. */
export function definitionOf(behavior: unknown): AnyDefinition | undefined {
  return definitions.get(behavior as object)
}
