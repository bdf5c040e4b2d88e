// The schemas with which a door validates the arguments of a run's handlers, and filters their replies.
//
// Invariant: a door accepts only the signals that it names, and shows neither the results nor the errors of steps.
import type { Handler } from '../core/behaviors/definition.ts'
import { type DependentSchema, oneOf, type Schema, schemaFromValidator, takes, type Validated } from '../api/takes.ts'
import { isInternalRefusal } from '../core/values/declared-refusals.ts'
import type { RunInfo, TimelineEntry } from './status.ts'

const refuse = (message: string): Validated<never> => ({ issues: [{ message }] })

/** Accepts the options of `timeline`, except `values`: the results of steps stay inside. */
export const timelineSchema: Schema = schemaFromValidator(value => {
  if (value === undefined) return { value }
  if (typeof value !== 'object' || value === null) return refuse('this must be an object')
  const { after = 0, limit = 1, ...rest } = value as Record<string, unknown>
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return refuse(`there is no '${unknown}'; there are after, limit`)
  if (!isInteger(after, 0, 2 ** 32)) return refuse('after must be the index of an entry')
  return isInteger(limit, 1, Infinity) ? { value } : refuse('limit must be an integer, 1 or more')
})

const isInteger = (value: unknown, min: number, max: number): boolean =>
  Number.isInteger(value) && (value as number) >= min && (value as number) <= max

const REDACTED_REASON = 'the reason stays on the server'

/** Hides a run's error text from HTTP callers, except an application's refusal. Code `rejected` may wrap any error. */
function withoutInternalError<T extends Pick<RunInfo, 'error'>>(from: T): T {
  const { error } = from
  const isInternal = error !== undefined && (error.code === 'rejected' || isInternalRefusal(error))
  return isInternal ? { ...from, error: { code: error.code, message: REDACTED_REASON } } : from
}
/** Filters a workflow's `status` reply for HTTP callers, as its `why` may quote an internal error. */
export const publicStatusSchema: Schema = schemaFromValidator(reply => {
  const info = withoutInternalError(reply as RunInfo)
  return { value: info.why === undefined ? info : { ...info, why: info.error?.message ?? REDACTED_REASON } }
})
/** Filters a workflow's `timeline` reply for HTTP callers, who must not see the results and errors of steps. */
export const publicTimelineSchema: Schema = schemaFromValidator(reply => ({
  value: (reply as TimelineEntry[]).map(entry => ({
    ...withoutInternalError(entry),
    failures: entry.failures.map(failure => ({ ...failure, error: REDACTED_REASON })),
  })),
}))

/** Attaches the workflow's signal schemas to its `signal` handler. A door must then list the signals it accepts. */
export function withSignalSchemas(signals: Readonly<Record<string, Schema>> | undefined, handler: Handler): Handler {
  const names = Object.keys(signals ?? {})
  const value: DependentSchema = {
    ...schemaFromValidator(given => ({ value: given })),
    '~choose': ([chosen]) => signals![chosen as string],
  }
  return Object.assign(signals ? (takes([oneOf(names), value], handler) as Handler) : handler, { '~signals': names })
}
